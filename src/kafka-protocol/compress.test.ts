import { gunzipSync } from 'node:zlib';
import { decompress as zstdDecompress } from '@cloudpss/zstd';
import SnappyCodec from 'kafkajs-snappy';
import { decompressFrameSync } from 'lz4-napi';
import { expect, test } from 'vitest';
import { SeededRandom } from '../std/seeded-random.ts';
import { compress } from './compress.ts';
import { Codec, decompress } from './compression.ts';

/** Literals and matches whose lengths and distances lie around the limits of both formats. */
function sample(random: SeededRandom, sizeBytes: number): Buffer {
  const bytes = Buffer.alloc(sizeBytes);
  for (let at = 0; at < sizeBytes;) {
    const end = Math.min(sizeBytes, at + random.pick([1, 10, 14, 18, 59, 64, 255, 269, 273, 3000]) + random.below(3));
    const distance = random.pick([0, 0, 0, 1, 7, 2047, 2048, 30_000, 65_000]);
    for (; at < end; at++) bytes[at] = distance === 0 || distance > at ? random.below(256) : bytes[at - distance]!;
  }
  return bytes;
}

const random = new SeededRandom(1);
const SIZES = [1, 7, 12, 13, 14, 100, 127, 128, 1000, 16_384, 32_768, 32_769, 65_535, 65_536, 65_537, 200_000];
const NOISE = Buffer.from(Uint8Array.from({ length: 70_000 }, () => random.below(256)));
const INPUTS = [NOISE, ...SIZES.flatMap((size) => [sample(random, size), sample(random, size), Buffer.alloc(size)])];
const TEXT = Buffer.from(Array.from({ length: 3000 }, () => `{"customer":${random.below(500)},"paid":true}`).join());

test.each<[keyof typeof Codec, (packed: Buffer) => Uint8Array | Promise<Uint8Array>]>([
  ['gzip', gunzipSync],
  ['snappy', SnappyCodec().decompress],
  ['lz4', decompressFrameSync],
  ['zstd', zstdDecompress],
])("%s is read by the clients' libraries, and by brokers within its exact size", async (name, read) => {
  for (const input of [TEXT, ...INPUTS]) {
    const packed = compress(Codec[name], input, 3);
    expect(Buffer.compare(await read(Buffer.from(packed)), input), `${input.length} bytes`).toBe(0);
    expect(Buffer.compare(decompress(Codec[name], packed, input.length), input)).toBe(0);
  }
  expect(compress(Codec[name], TEXT, 3).length).toBeLessThan(TEXT.length / 3);
});

test.each([
  ['gzip', 1, 9],
  ['zstd', -131_072, 3],
] as const)('%s has levels', (name, fast, small) => {
  expect(compress(Codec[name], TEXT, small).length).toBeLessThan(compress(Codec[name], TEXT, fast).length);
});
