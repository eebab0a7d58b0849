import { beforeEach, describe, expect, it } from 'vitest';
import { FakeRaftGroup } from '../../../../test/support/fake-raft-group.ts';
import { openTestPartition } from '../../../../test/support/open-test-partition.ts';
import {
  batchesCommand,
  PartitionFixture,
  splitBatches,
  testBatch,
} from '../../../../test/support/partition-fixture.ts';
import { encodeEndsBy } from '../../../../test/support/stored-commands.ts';
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import type { TopicSettings } from '../../config/topic-settings.ts';
import type { Partition } from '../partition.ts';
import type { Isolation } from '../partition-log.ts';
import type { BatchResult } from '../partition-state-machine.ts';
import { encodeTransactionalHeader } from './transaction-command.ts';

let fixture: PartitionFixture;
let partition: Partition;

/** A small `tailBytesMax` forces reads from files. */
async function open(tailBytesMax?: number): Promise<void> {
  fixture = new PartitionFixture({ settings: { segmentBytes: 2_000 }, ...(tailBytesMax && { tailBytesMax }) });
  await fixture.start();
  partition = openTestPartition(fixture, {
    group: new FakeRaftGroup(fixture.stateMachine),
    settings: () => ({}) as TopicSettings,
  });
}

beforeEach(() => open());

const sequences = new Map<number, number>();

/** Returns the offset of the first of `records`. */
function write(producerId: number, number: number, records = 1): number {
  const baseSequence = fixture.stateMachine.producers.has(producerId) ? sequences.get(producerId)! : 0;
  sequences.set(producerId, baseSequence + records);
  const options = { producerId, producerEpoch: 0, baseSequence, isTransactional: true };
  const header = encodeTransactionalHeader(1, [number], false);
  const [result] = fixture.apply(Buffer.concat([header, testBatch({ records, options })])) as [BatchResult];
  expect(result.errorCode).toBe(0);
  return result.baseOffset;
}

function end(producerId: number, number: number, isCommitted: boolean): void {
  fixture.apply(encodeEndsBy(1, 1, [{ producerId, producerEpoch: 0, number, isCommitted, coordinatorTerm: 1 }]));
}

interface Read {
  readonly stable: number;
  /** First and last offset of each batch, or of a filler in brackets. */
  readonly batches: readonly string[];
  /** The consumer's next fetch offset. */
  readonly next: number;
}

async function read(from: number, isolation: Isolation = 'committed', maxBytes = 1_000_000): Promise<Read> {
  const pending = partition.read(from, maxBytes, true, isolation);
  const { errorCode, records, sizeBytes, lastStableOffset } =
    pending instanceof Promise ? await fixture.time.settle(pending) : pending;
  expect(errorCode).toBe(0);
  const batches = splitBatches(records).map(({ bytes }) => RecordBatch.at(bytes)!);
  expect(batches.reduce((sum, batch) => sum + batch.sizeBytes, 0)).toBe(sizeBytes);
  expect(batches.every((batch) => batch.isCrcValid() && batch.leaderEpoch === 1)).toBe(true);
  return {
    stable: lastStableOffset,
    batches: batches.map((batch) => {
      const range = `${batch.baseOffset}-${batch.lastOffset}`;
      return batch.isControl && batch.producerId === -1 ? `(${range})` : range;
    }),
    next: (batches.at(-1)?.lastOffset ?? from - 1) + 1,
  };
}

describe('a read_committed consumer', () => {
  it('stops at the first open transaction, and resumes when it ends', async () => {
    fixture.apply(batchesCommand([testBatch({ records: 2 })]));
    write(1, 5);
    fixture.apply(batchesCommand([testBatch()]));
    expect(await read(0)).toEqual({ stable: 2, batches: ['0-1'], next: 2 });
    expect(await read(2)).toEqual({ stable: 2, batches: [], next: 2 });
    expect((await read(0, 'uncommitted')).batches).toEqual(['0-1', '2-2', '3-3']);
    expect(partition.bytesAvailable(0, 1_000, 'committed')).toBe(testBatch({ records: 2 }).length);
    expect(partition.bytesAvailable(2, 1_000, 'committed')).toBe(0);
    expect(partition.bytesAvailable(2, 1_000)).toBeGreaterThan(0);
    end(1, 5, true);
    expect(await read(0)).toEqual({ stable: 5, batches: ['0-1', '2-2', '3-3', '4-4'], next: 5 });
    expect(partition.bytesAvailable(2, 1_000, 'committed')).toBe(partition.bytesAvailable(2, 1_000));
  });

  it('gets no aborted records, but advances past them', async () => {
    write(1, 5, 2);
    write(2, 6);
    write(1, 5);
    end(1, 5, false);
    end(2, 6, true);
    write(1, 7);
    end(1, 7, false);
    expect(await read(0)).toEqual({ stable: 8, batches: ['2-2', '5-5', '(7-7)'], next: 8 });
    expect(await read(1)).toEqual({ stable: 8, batches: ['2-2', '5-5', '(7-7)'], next: 8 });
    expect(await read(6)).toEqual({ stable: 8, batches: ['(7-7)'], next: 8 });
    expect((await read(0, 'committedWithoutGaps')).batches).toEqual(['(0-1)', '2-2', '(3-4)', '5-5', '(6-7)']);
  });

  it('gets each committed record once and in order, for any fetch size, from memory or files', async () => {
    for (const seed of [1, 2, 3]) {
      await open(4_096);
      const random = new SeededRandom(seed);
      const opened = new Map<number, { number: number; offsets: number[] }>();
      const committed = new Set<number>();
      for (let number = 1; number < 400; number++) {
        const producerId = random.below(4);
        const transaction = opened.get(producerId);
        if (transaction !== undefined && random.chance(0.4)) {
          const isCommitted = random.chance(0.5);
          end(producerId, transaction.number, isCommitted);
          if (isCommitted) for (const offset of transaction.offsets) committed.add(offset);
          opened.delete(producerId);
          continue;
        }
        const of = transaction ?? { number, offsets: [] };
        const records = 1 + random.below(3);
        const first = write(producerId, of.number, records);
        for (let i = 0; i < records; i++) of.offsets.push(first + i);
        opened.set(producerId, of);
        if (random.chance(0.1)) await fixture.time.runFor(1);
      }
      for (const [producerId, { number }] of opened) end(producerId, number, false);
      const found: number[] = [];
      for (let next = 0; next < partition.highWatermark;) {
        const pending = partition.read(next, 1 + random.below(1_500), true, 'committed');
        const { records } = pending instanceof Promise ? await fixture.time.settle(pending) : pending;
        const before = next;
        for (const { bytes, baseOffset, nextOffset } of splitBatches(records)) {
          if (!RecordBatch.at(bytes)!.isControl) {
            for (let offset = Math.max(next, baseOffset); offset < nextOffset; offset++) found.push(offset);
          }
          next = nextOffset;
        }
        expect(next).toBeGreaterThan(before);
      }
      expect(found).toEqual([...committed].sort((a, b) => a - b));
    }
  });

  it('gets no aborted records even if their transaction is forgotten during a file read', async () => {
    await open(4_096);
    write(1, 5);
    end(1, 5, false);
    for (let i = 0; i < 100; i++) fixture.apply(batchesCommand([testBatch({ valueBytes: 300 })]));
    await fixture.time.runFor(100);
    const pending = partition.read(0, 200, true, 'committed');
    expect(pending).toBeInstanceOf(Promise);
    fixture.stateMachine.transactions.aborted.forgetBelow(50);
    const { records } = await fixture.time.settle(pending as Promise<Awaited<typeof pending>>);
    expect(splitBatches(records).map(({ baseOffset }) => baseOffset)).toEqual([1]);
    expect(RecordBatch.at(records[0]!)!.isControl).toBe(true);
  });
});
