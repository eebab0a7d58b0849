/**
 * `npx tsx scripts/bench/validation.ts`: the CPU time that compression.validation.enable adds for each codec, with the
 * garbage collector's. The records are JSON, and gigabytes count their uncompressed size.
 */
import { Codec } from '../../src/kafka-protocol/compression.ts';
import { inspectBatch } from '../../src/kafka-protocol/inspect-batch.ts';
import { assert } from '../../src/std/assert.ts';
import { BATCH_BYTES_MAX } from '../../src/std/size-limits.ts';
import { jsonBatch, RECORD_BYTES } from './json-batch.ts';

const LARGE_BYTES = 64_000;
const ROUNDS = 5;
const LIMITS = {
  produceVersion: 9,
  batchBytesMax: BATCH_BYTES_MAX,
  decompressedBytesMax: BATCH_BYTES_MAX,
  logAppendTime: false,
};

/** For one inspection, as the median of the rounds. */
function cpuMicros(batch: Uint8Array, count: number, validatesCompressed: boolean): number {
  const limits = { ...LIMITS, validatesCompressed };
  const rounds = Float64Array.from({ length: ROUNDS }, () => {
    const before = process.cpuUsage();
    for (let done = 0; done < count; done++) assert(inspectBatch(batch, limits).kind === 'accepted', 'It is valid');
    const { user, system } = process.cpuUsage(before);
    return (user + system) / count;
  });
  return rounds.sort()[Math.floor(ROUNDS / 2)]!;
}

function addedMicros(batch: Uint8Array, count: number): number {
  return cpuMicros(batch, count, true) - cpuMicros(batch, count, false);
}

console.log('| Codec | Ratio | CPU time per uncompressed GB | For a batch of one record |\n|---|---|---|---|');
for (const name of ['gzip', 'snappy', 'lz4', 'zstd'] as const) {
  const large = jsonBatch(Codec[name], LARGE_BYTES);
  const secondsPerGb = (1000 * addedMicros(large, 1_000)) / LARGE_BYTES;
  const smallMicros = addedMicros(jsonBatch(Codec[name], RECORD_BYTES), 10_000);
  const ratio = LARGE_BYTES / large.length;
  console.log(`| ${name} | ${ratio.toFixed(1)} | ${secondsPerGb.toFixed(1)} s | ${smallMicros.toFixed(0)} µs |`);
}
