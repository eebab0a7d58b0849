/** Measures the native libraries, because another build of the same source can be several times slower. */
import { compress } from '../../src/kafka-protocol/compress.ts';
import { Codec, decompress } from '../../src/kafka-protocol/compression.ts';
import { crc32c } from '../../src/std/crc32c.ts';
import { number } from './number-format.ts';

const INPUT_BYTES = 64 * 1024;
const DURATION_MS = 150;
const LEVELS = [
  ['gzip', 6],
  ['zstd', 3],
] as const;

export function describeNativeRates(): string {
  const orders = Array.from({ length: 3_000 }, (_, id) => ({ id, cents: (id * id) % 9_973 }));
  const input = Buffer.alloc(INPUT_BYTES, JSON.stringify(orders));
  const codecs = LEVELS.flatMap(([name, level]) => {
    const compressed = compress(Codec[name], input, level);
    return [
      `${name} compression ${rateOf(() => compress(Codec[name], input, level))}`,
      `${name} decompression ${rateOf(() => decompress(Codec[name], compressed, 2 * INPUT_BYTES))}`,
    ];
  });
  return `MB per CPU second, in pieces of 64 KiB: ${[`CRC-32C ${rateOf(() => crc32c(input))}`, ...codecs].join('; ')}`;
}

function rateOf(work: () => unknown): string {
  const before = process.cpuUsage();
  const endMs = performance.now() + DURATION_MS;
  let bytes = 0;
  for (; performance.now() < endMs; bytes += INPUT_BYTES) work();
  const { user, system } = process.cpuUsage(before);
  return number(bytes / (user + system));
}
