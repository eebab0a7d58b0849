import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { SimulatedThread } from '../../../../test/simulation/simulated-thread.ts';
import { compress } from '../../../kafka-protocol/compress.ts';
import { Codec } from '../../../kafka-protocol/compression.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { term } from '../../../std/brands.ts';
import { SILENT_LOG } from '../../../std/log.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import type { ProduceResult } from '../partition-log.ts';
import { ValidationLine } from '../validation-line.ts';
import { answerRecompression } from './recompression-calls.ts';
import { Recompressor } from './recompressor.ts';

const MIB = 2 ** 20;
const limits = { produceVersion: 9, batchBytesMax: 2 * MIB, decompressedBytesMax: 2 * MIB, logAppendTime: false };
const compression = { codec: Codec.gzip, compress: (bytes: Uint8Array) => compress(Codec.gzip, bytes, 1) };
const SMALL = encodeRecordBatch([{ timestamp: 1 }], { compression });
const EXPANDING = encodeRecordBatch([{ timestamp: 1, value: new Uint8Array(MIB) }], { compression });

function broker(answer = answerRecompression) {
  const time = new SimulatedTime();
  const thread = new SimulatedThread(answer, time, new SeededRandom(1));
  const recompressor = new Recompressor(thread, { clock: time, timers: time, log: SILENT_LOG });
  /** The error codes with which batches left. They get no response until `answerAll()`. */
  const partition = () => {
    const codes: number[] = [];
    const unanswered: ((result: ProduceResult) => void)[] = [];
    const line = new ValidationLine({
      recompressor,
      clock: time,
      timers: time,
      ledTerm: () => term(1),
      isStored: () => false,
      proceed({ done }, inspection) {
        codes.push(inspection.kind === 'accepted' ? ErrorCode.NONE : inspection.errorCode);
        unanswered.push(done);
      },
    });
    return {
      codes,
      add(records: Uint8Array, count = 1, timeoutMs = 60_000): void {
        const batch = { records, limits, options: { acks: -1, timeoutMs, apiVersion: 9 }, done() {} } as const;
        for (let left = count; left > 0; left--) line.add(batch, { type: 'uncompressed', level: 0 });
      },
      answerAll(): void {
        for (const done of unanswered.splice(0)) done({} as ProduceResult);
      },
    };
  };
  return { time, thread, recompressor, partition };
}

test('a partition that cannot commit stops expanding batches, and others go on', async () => {
  const { time, recompressor, partition } = broker();
  const [stuck, other] = [partition(), partition()];
  stuck.add(EXPANDING, 7);
  await time.runFor(1000);
  other.add(SMALL);
  await time.runFor(1000);
  expect([stuck.codes.length, other.codes.length]).toEqual([4, 1]);
  expect(recompressor.waitingBytes).toBe(3 * EXPANDING.length);
  stuck.answerAll();
  await time.runFor(1000);
  for (const each of [stuck, other]) each.answerAll();
  expect([stuck.codes.length, recompressor.pool.usedBytes]).toEqual([7, 0]);
});

test("the thread pauses while the broker's pool is full", async () => {
  const { time, recompressor, partition } = broker();
  const waiting = partition();
  recompressor.hold(recompressor.pool.limitBytes);
  waiting.add(SMALL);
  await time.runFor(1000);
  expect([waiting.codes, recompressor.behindMs]).toEqual([[], 1000]);
  recompressor.hold(-1);
  await time.runFor(1000);
  expect([waiting.codes, recompressor.behindMs]).toEqual([[ErrorCode.NONE], 0]);
});

test('partitions take turns', async () => {
  const { time, partition } = broker();
  const [busy, quiet] = [partition(), partition()];
  busy.add(SMALL, 1000);
  quiet.add(SMALL);
  await time.runUntilTrue(() => quiet.codes.length > 0, 10_000);
  expect(busy.codes.length).toBeLessThan(600);
});

test('a batch times out while the thread hangs, and its late result is dropped', async () => {
  const { time, thread, recompressor, partition } = broker();
  const resume = thread.stall();
  const { add, codes, answerAll } = partition();
  add(SMALL);
  add(SMALL, 1, 500);
  await time.runFor(501);
  expect(codes).toEqual([ErrorCode.REQUEST_TIMED_OUT]);
  resume();
  await time.runFor(1000);
  answerAll();
  expect([codes, recompressor.pool.usedBytes]).toEqual([[ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NONE], 0]);
});

test('a batch that kills the thread does not fail the batches of other partitions', async () => {
  const isFatal = ({ length }: Uint8Array): boolean => length === EXPANDING.length;
  const { time, recompressor, partition } = broker((message) =>
    message.bytes.some(isFatal) ? Promise.reject(new Error('Out of memory')) : answerRecompression(message),
  );
  const [guilty, innocent] = [partition(), partition()];
  guilty.add(EXPANDING);
  innocent.add(SMALL);
  await time.runFor(1000);
  expect([guilty.codes, innocent.codes]).toEqual([[ErrorCode.NOT_ENOUGH_REPLICAS], [ErrorCode.NONE]]);
  expect(recompressor.recentFailure).toBe('Out of memory');
  await time.runFor(60_000);
  expect(recompressor.recentFailure).toBeUndefined();
});
