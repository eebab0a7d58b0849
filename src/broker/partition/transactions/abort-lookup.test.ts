import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { FakeRaftGroup } from '../../../../test/support/fake-raft-group.ts';
import { openTestPartition } from '../../../../test/support/open-test-partition.ts';
import { moveLogStartCommand, PartitionFixture } from '../../../../test/support/partition-fixture.ts';
import { encodeEndsBy } from '../../../../test/support/stored-commands.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { iterateBatches, RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { firstTermOf } from '../../../std/term-era.ts';
import type { TopicSettings } from '../../config/topic-settings.ts';
import { PartitionDamageError } from '../log/partition-damage-error.ts';
import { decodePartitionState } from '../partition-checkpoint.ts';
import { encodeCompactionCommand } from '../partition-command.ts';
import { ProducerStates } from '../producers/producer-states.ts';
import { blockIn } from './abort-block.ts';
import { PartitionTransactions } from './partition-transactions.ts';
import { type EndRules, encodeTransactionalHeader } from './transaction-command.ts';
import { TransactionScan } from './transaction-scan.ts';

/** Each record has a key of its own, so compaction keeps all that are committed. */
class Replica extends PartitionFixture {
  readonly committed: number[] = [];
  readonly #producers = [0, 1, 2].map(() => ({ number: 1, sequence: 0, open: [] as number[] }));
  rules: EndRules = { blockSize: 2 };
  term = 1;

  static async open() {
    const replica = new Replica({ settings: { segmentBytes: 1_000 } });
    await replica.start();
    return replica;
  }

  get partition() {
    return openTestPartition(this, {
      group: new FakeRaftGroup(this.stateMachine),
      settings: () => ({}) as TopicSettings,
    });
  }

  write(producerId: number) {
    const producer = this.#producers[producerId]!;
    const offset = this.stateMachine.log.endOffset;
    const options = { producerId, producerEpoch: 0, baseSequence: producer.sequence++, isTransactional: true };
    const batch = encodeRecordBatch([{ timestamp: 1, key: Buffer.from(`${offset}`), value: Buffer.of(1) }], options);
    this.apply(Buffer.concat([encodeTransactionalHeader(1, [producer.number], false), batch]), this.term);
    producer.open.push(offset);
  }

  end(producerId: number, isCommitted: boolean) {
    const producer = this.#producers[producerId]!;
    this.write(producerId);
    const end = { producerId, producerEpoch: 0, number: producer.number++, isCommitted, coordinatorTerm: 1 };
    this.apply(encodeEndsBy(1, 1, [end], this.rules), this.term);
    if (isCommitted) this.committed.push(...producer.open);
    producer.open = [];
  }

  alternate(aborts: number) {
    for (let count = 0; count < 2 * aborts; count++) this.end(0, count % 2 === 0);
  }

  /** Also removes the blocks that the previous compaction has kept. */
  async compactAll() {
    const { lastStableOffset: to, compaction } = this.stateMachine;
    this.apply(encodeCompactionCommand({ kind: 'compact', timeMs: 1, to, removeTo: compaction.to, rules: 2 }));
    expect(await this.compact()).toBe(true);
  }

  async restart() {
    const checkpoint = await this.checkpoint();
    await this.time.settle(this.stateMachine.close());
    this.platter.crash(new SeededRandom(1));
    await this.start(checkpoint);
  }

  read(offset: number, maxBytes: number) {
    return this.time.settle(Promise.resolve(this.partition.read(offset, maxBytes, true, 'committed')));
  }

  async expectCommitted(maxBytes: number, to = this.stateMachine.lastStableOffset) {
    const from = this.stateMachine.log.startOffset;
    const found: number[] = [];
    for (let offset = from; offset < to;) {
      const { errorCode, records } = await this.read(offset, maxBytes);
      expect(errorCode).toBe(ErrorCode.NONE);
      found.push(...offsetsIn(records));
      offset = batchesIn(records).at(-1)!.lastOffset + 1;
    }
    expect(found).toEqual(this.committed.filter((each) => each >= from && each < to).sort((a, b) => a - b));
  }

  async batches() {
    return (await this.readAll()).map(({ bytes }) => RecordBatch.at(bytes)!);
  }

  /** Every read that starts at the marker of the oldest link awaits `event` first. */
  beforeBlock(event: () => Promise<void>) {
    const { log, transactions } = this.stateMachine;
    const { markerOffset } = transactions.aborted.links[0]!;
    const read = log.read.bind(log);
    return vi.spyOn(log, 'read').mockImplementation((...given) => {
      if (given[0] !== markerOffset) return read(...given);
      return event().then(() => (markerOffset < log.startOffset ? undefined : read(...given)));
    });
  }
}

const batchesIn = (pieces: readonly Uint8Array[]) => pieces.flatMap((piece) => [...iterateBatches(piece)]);
const offsetsIn = (pieces: readonly Uint8Array[]) =>
  batchesIn(pieces).flatMap((batch) => (batch.isControl ? [] : batch.baseOffset));
const corrupt = () => Promise.reject(new PartitionDamageError('orders', 'a bit has flipped'));

it('hides exactly the aborted records, through restarts, retention and compaction', async () => {
  const kind = fc.oneof(
    { weight: 10, arbitrary: fc.constantFrom('write', 'commit', 'abort', 'abort') },
    { weight: 1, arbitrary: fc.constantFrom('restart', 'trim', 'compact', 'read') },
  );
  const steps = fc.array(fc.tuple(kind, fc.nat(2)), { minLength: 80, maxLength: 160 });
  await fc.assert(
    fc.property(steps, fc.constantFrom(1, 2, 9), fc.constantFrom(1, 500, 1e6), async (all, blockSize, maxBytes) => {
      const replica = await Replica.open();
      replica.rules = { blockSize };
      for (const [step, producerId] of all) {
        if (step === 'write') replica.write(producerId);
        else if (step === 'restart') await replica.restart();
        else if (step === 'trim') replica.apply(moveLogStartCommand(replica.stateMachine.lastStableOffset >> 2));
        else if (step === 'compact') await replica.compactAll();
        else if (step === 'read') await replica.expectCommitted(maxBytes);
        else replica.end(producerId, step === 'commit');
      }
      await replica.expectCommitted(maxBytes);
      expect(replica.damages).toEqual([]);
    }),
    { seed: 1, numRuns: 30 },
  );
});

it('moves the aborted transactions of a lower feature level into the log with later markers', async () => {
  const replica = await Replica.open();
  replica.settings = { ...replica.settings, segmentBytes: 1e6 };
  replica.rules = { keepsTerms: true };
  replica.alternate(3 * 256 + 1);
  expect((await replica.batches()).filter(blockIn)).toEqual([]);
  await replica.restart();
  replica.rules = { blockSize: 256 };
  for (let count = 0; count < 3; count++) replica.end(0, true);
  expect([...replica.stateMachine.transactions.aborted.recent()]).toHaveLength(1);
  await replica.expectCommitted(10_000);
});

it('keeps blocks through one compaction, and removes them with the tombstones', async () => {
  const replica = await Replica.open();
  replica.alternate(10);
  await replica.compactAll();
  expect((await replica.batches()).filter(blockIn)).toHaveLength(4);
  await replica.compactAll();
  expect((await replica.batches()).filter(blockIn)).toEqual([]);
  await replica.expectCommitted(1);
});

it.each(['compaction', 'retention'])(
  'serves no aborted record whose block %s removes during the read',
  async (cause) => {
    const replica = await Replica.open();
    replica.alternate(4);
    let resume = () => {};
    const paused = replica.beforeBlock(
      () =>
        new Promise((resolve) => {
          resume = resolve;
        }),
    );
    const reading = Promise.resolve(replica.partition.read(0, 1e6, true, 'committed'));
    await vi.waitFor(() => expect(paused).toHaveBeenCalledTimes(2), 30_000);
    paused.mockRestore();
    if (cause === 'retention') replica.apply(moveLogStartCommand(14));
    else for (let count = 0; count < 2; count++) await replica.compactAll();
    resume();
    const { errorCode, records } = await replica.time.settle(reading);
    expect([errorCode, offsetsIn(records)]).toEqual(
      cause === 'retention' ? [ErrorCode.OFFSET_OUT_OF_RANGE, []] : [ErrorCode.NONE, replica.committed],
    );
  },
);

it('reports a corrupt block, and decides the records before it by their own markers', async () => {
  const replica = await Replica.open();
  replica.write(1);
  replica.alternate(2);
  replica.end(1, false);
  replica.alternate(4);
  replica.beforeBlock(corrupt);
  await replica.expectCommitted(1, 20);
  expect(replica.damages).not.toEqual([]);
});

it('serves the records before a transaction that neither a corrupt block nor a marker of its era decides', async () => {
  const replica = await Replica.open();
  replica.end(0, true);
  replica.write(1);
  replica.term = firstTermOf(1);
  replica.end(1, false);
  replica.alternate(2);
  replica.beforeBlock(corrupt);
  expect(offsetsIn((await replica.read(0, 1e6)).records)).toEqual([0]);
  expect((await replica.read(2, 1e6)).errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR);
});

it('finds the start of an aborted transaction in a block', async () => {
  const replica = await Replica.open();
  replica.alternate(20);
  expect(await replica.time.settle(replica.partition.firstAbortedOffsetAt(3))).toBe(2);
});

it('lets a scan learn from a state with links only what their blocks have told it', async () => {
  const replica = await Replica.open();
  replica.alternate(3);
  const batches = (await replica.batches()).filter((batch) => !batch.isControl || blockIn(batch));
  const scanOf = (some: readonly RecordBatch[]) => {
    const scan = new TransactionScan('committed');
    for (const batch of some) scan.add(batch);
    scan.learnFrom(decodePartitionState(replica.capture().state), 'later');
    return scan;
  };
  expect(scanOf(batches).undecided()).toEqual([]);
  const { aborted } = PartitionTransactions.decode(scanOf(batches).finish(), new ProducerStates());
  expect([...aborted.recent()].map(({ firstOffset }) => firstOffset)).toEqual([2, 6, 10]);
  expect(
    scanOf(batches.slice(0, -1))
      .undecided()
      .map(({ firstOffset }) => firstOffset),
  ).toEqual([2, 4, 6]);
});
