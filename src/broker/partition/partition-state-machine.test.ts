import { describe, expect, it, vi } from 'vitest';
import {
  batchesCommand,
  moveLogStartCommand,
  PartitionFixture,
  type StoredBatch,
  testBatch,
} from '../../../test/support/partition-fixture.ts';
import { encodeEndsBy, encodeExpireProducers } from '../../../test/support/stored-commands.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { CatchUpDataError } from '../../raft/catch-up-data-error.ts';
import { StateDamageError } from '../../raft/state-damage-error.ts';
import type { CatchUpStream, StateCheckpoint } from '../../raft/state-machine.ts';
import { logIndex, term } from '../../std/brands.ts';
import { SeededRandom } from '../../std/seeded-random.ts';
import { PartitionDamageError } from './log/partition-damage-error.ts';
import { storedLeaderEpoch } from './log/stored-batch.ts';
import { encodeProducers } from './partition-checkpoint.ts';
import { encodeBatchesHeader, encodeCompactionCommand } from './partition-command.ts';
import type { PartitionStateMachine } from './partition-state-machine.ts';
import { encodeTransactionalHeader } from './transactions/transaction-command.ts';

const DIRECTORY = 'topics/orders-3.7';

/** A seeded random command: batches, transactions, log start moves or producer expiry. */
function randomCommand(random: SeededRandom, step: number, endOffset: number): Uint8Array {
  const timeMs = 1_000 + step;
  if (step % 5 === 4) {
    const [producerId, number] = [10 + random.below(2), Math.max(1, Math.floor(step / 10) - random.below(2))];
    const identity = { producerId, producerEpoch: 0, number };
    if (random.chance(0.5)) {
      const end = { ...identity, isCommitted: random.chance(0.5), coordinatorTerm: 1 };
      return encodeEndsBy(timeMs, timeMs, [end]);
    }
    const options = { producerId, producerEpoch: 0, baseSequence: random.below(4), isTransactional: true };
    return Buffer.concat([encodeTransactionalHeader(timeMs, [number], random.chance(0.5)), testBatch({ options })]);
  }
  if (step % 23 === 22) return moveLogStartCommand(Math.floor(endOffset * 0.4));
  if (step % 31 === 30) return encodeExpireProducers(timeMs, timeMs - 40, 0);
  const batches = Array.from({ length: 1 + random.below(3) }, () => {
    const producerId = random.below(4) - 1;
    return testBatch({
      records: 1 + random.below(3),
      valueBytes: random.below(300),
      timestampMs: timeMs * 10 + random.below(50),
      options: producerId < 0 ? {} : { producerId, producerEpoch: 0, baseSequence: random.below(12) },
    });
  });
  return batchesCommand(batches, timeMs);
}

/** Applies a history without crashes or checkpoints, as the reference for every replica. */
async function history(commands: number, seed: number) {
  const fixture = new PartitionFixture({ seed });
  await fixture.start();
  const random = new SeededRandom(seed);
  const payloads: Uint8Array[] = [];
  const results: unknown[] = [];
  const terms: number[] = [];
  for (let step = 0; step < commands; step++) {
    const payload = randomCommand(random, step, fixture.stateMachine.log.endOffset);
    const term = 1 + Math.floor(step / 17);
    payloads.push(payload);
    terms.push(term);
    results.push(fixture.apply(payload, term));
  }
  return { fixture, payloads, results, terms, batches: await fixture.readAll() };
}

function stateOf({ producers, transactions }: PartitionStateMachine): Buffer {
  return Buffer.concat([encodeProducers(producers), transactions.encode()]);
}

function expectSameBatches(actual: readonly StoredBatch[], expected: readonly StoredBatch[]): void {
  expect(actual.map(({ baseOffset }) => baseOffset)).toEqual(expected.map(({ baseOffset }) => baseOffset));
  expect(
    Buffer.concat(actual.map(({ bytes }) => bytes)).equals(Buffer.concat(expected.map(({ bytes }) => bytes))),
  ).toBe(true);
}

describe('PartitionStateMachine', () => {
  it('applies a command identically whether it is whole or in pieces', async () => {
    const [whole, inPieces] = [new PartitionFixture(), new PartitionFixture()];
    await whole.start();
    await inPieces.start();
    const first = testBatch({ records: 2, options: { producerId: 5, producerEpoch: 0, baseSequence: 0 } });
    const batches = [first, testBatch({ records: 3 }), first];
    const expected = whole.apply(batchesCommand(batches, 7), 2);
    const results = inPieces.stateMachine.apply({
      index: logIndex(1),
      term: term(2),
      pieces: [encodeBatchesHeader(7, 3), ...batches],
      get payload(): Uint8Array {
        throw new Error('Joining would copy');
      },
    });
    expect(results).toEqual(expected);
    expect(inPieces.stateMachine.timeMs).toBe(7);
    expectSameBatches(await inPieces.readAll(), await whole.readAll());
  });

  it("assigns dense offsets, stamps the entry's term, and uses no offset for a rejected batch", async () => {
    const fixture = new PartitionFixture();
    await fixture.start();
    const idempotent = testBatch({ records: 2, options: { producerId: 5, producerEpoch: 0, baseSequence: 0 } });
    const gap = testBatch({ options: { producerId: 5, producerEpoch: 0, baseSequence: 9 } });
    expect(fixture.apply(batchesCommand([testBatch({ records: 3 }), idempotent, gap, idempotent]), 4)).toEqual([
      { errorCode: 0, baseOffset: 0, logAppendTimeMs: -1, isDuplicate: false },
      { errorCode: 0, baseOffset: 3, logAppendTimeMs: -1, isDuplicate: false },
      { errorCode: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, baseOffset: -1, logAppendTimeMs: -1, isDuplicate: false },
      { errorCode: 0, baseOffset: 3, logAppendTimeMs: -1, isDuplicate: true },
    ]);
    fixture.apply(batchesCommand([testBatch()]), 6);
    const batches = await fixture.readAll();
    expect(batches.map(({ baseOffset, nextOffset }) => [baseOffset, nextOffset])).toEqual([
      [0, 3],
      [3, 5],
      [5, 6],
    ]);
    expect(batches.map(({ bytes }) => storedLeaderEpoch(bytes, 0))).toEqual([4, 4, 6]);
  });

  it('never changes the bytes that were proposed', async () => {
    const fixture = new PartitionFixture();
    await fixture.start();
    const command = batchesCommand([testBatch(), testBatch({ records: 2 })]);
    const before = Buffer.from(command);
    fixture.apply(command);
    expect(before.equals(command)).toBe(true);
  });

  it('moves the log start forward only, and not beyond the end', async () => {
    const fixture = new PartitionFixture();
    await fixture.start();
    fixture.apply(batchesCommand([testBatch({ records: 4 }), testBatch()]));
    expect(fixture.apply(moveLogStartCommand(2))).toBe(ErrorCode.NONE);
    expect(fixture.apply(moveLogStartCommand(1))).toBe(ErrorCode.NONE);
    expect(fixture.stateMachine.log.startOffset).toBe(2);
    expect(fixture.apply(moveLogStartCommand(6))).toBe(ErrorCode.OFFSET_OUT_OF_RANGE);
    expect(fixture.apply(moveLogStartCommand(5))).toBe(ErrorCode.NONE);
    expect(fixture.stateMachine.log.segments).toEqual([]);
    fixture.apply(batchesCommand([testBatch()]), 2);
    expect((await fixture.readAll()).map(({ baseOffset }) => baseOffset)).toEqual([5]);
  });

  it('creates no file and only a small checkpoint while it is empty', async () => {
    const fixture = new PartitionFixture();
    await fixture.start();
    const empty = await fixture.checkpoint();
    expect(fixture.platter.paths()).toEqual([]);
    expect(empty.payload.length).toBeLessThan(100);
    fixture.apply(batchesCommand([testBatch()]));
    expect(fixture.platter.paths()).toEqual([]);
    const one = await fixture.checkpoint();
    expect(fixture.platter.paths()).toEqual([`${DIRECTORY}/00000000000000000000.log`]);
    expect(one.payload.length).toBeLessThan(200);
  });

  it('keeps working when all records were deleted before any was written', async () => {
    const fixture = new PartitionFixture();
    await fixture.start();
    fixture.apply(batchesCommand([testBatch({ records: 2 })]));
    fixture.apply(moveLogStartCommand(2));
    // The first checkpoint removes the segment's nonexistent files, and the second syncs the removal.
    for (let checkpoints = 0; checkpoints < 2; checkpoints++) {
      const { index } = await fixture.checkpoint();
      fixture.stateMachine.checkpointDurable(index);
      await fixture.time.runFor(100);
    }
    expect(fixture.platter.paths()).toEqual([]);
    expect(fixture.failures).toEqual([]);
    fixture.apply(batchesCommand([testBatch()]));
    await fixture.checkpoint();
    expect((await fixture.readAll()).map(({ baseOffset }) => baseOffset)).toEqual([2]);
  });

  it('replicas that flush, checkpoint and roll at different times have the same batches, results and state', async () => {
    const reference = await history(120, 3);
    const other = new PartitionFixture({
      seed: 9,
      settings: { segmentBytes: 3_000, indexIntervalBytes: 200 },
      tailBytesMax: 8_192,
    });
    await other.start();
    const random = new SeededRandom(5);
    for (const [step, payload] of reference.payloads.entries()) {
      expect(other.apply(payload, reference.terms[step])).toEqual(reference.results[step]);
      if (random.chance(0.1)) await other.checkpoint();
    }
    expectSameBatches(await other.readAll(), reference.batches);
    expect(other.stateMachine.log.epochs.rows).toEqual(reference.fixture.stateMachine.log.epochs.rows);
    expect(stateOf(other.stateMachine)).toEqual(stateOf(reference.fixture.stateMachine));
    expect(other.failures).toEqual([]);
  });

  it('recovers identical bytes from the last durable checkpoint after a crash at any disk operation', async () => {
    const reference = await history(60, 11);
    let crashes = 0;
    for (let seed = 0; seed < 150; seed++) {
      const random = new SeededRandom(seed);
      const fixture = new PartitionFixture({
        seed,
        settings: { segmentBytes: 2_500, indexIntervalBytes: 100 },
        tailBytesMax: 8_192,
      });
      let checkpoint: StateCheckpoint | undefined;
      let done = false;
      for (let life = 0; !done && life < 20; life++) {
        const crashAt = fixture.platter.operations + 1 + random.below(life < 5 ? 80 : 1_000);
        let crashed = false;
        fixture.platter.onOperation = (operation) => {
          if (operation.number !== crashAt) return undefined;
          crashed = true;
          return { halt: true };
        };
        await whileAlive(
          fixture,
          fixture.launch(checkpoint).then(() => true),
          () => crashed,
        );
        if (!crashed) expect(fixture.stateMachine.appliedIndex).toBe(checkpoint?.index ?? 0);
        let pending: StateCheckpoint | undefined;
        while (!crashed && fixture.stateMachine.appliedIndex < reference.payloads.length) {
          const step = fixture.stateMachine.appliedIndex;
          expect(fixture.apply(reference.payloads[step]!, reference.terms[step])).toEqual(reference.results[step]);
          if (random.chance(0.3)) await fixture.time.runFor(random.below(3));
          if (pending !== undefined && random.chance(0.4)) {
            checkpoint = pending;
            fixture.stateMachine.checkpointDurable(pending.index);
          }
          if (!random.chance(0.2) || crashed) continue;
          const made = await whileAlive(fixture, fixture.stateMachine.checkpoint(), () => crashed);
          if (made === undefined) break;
          // Files may be removed only after the frame is flushed, which happens later or never.
          pending = made;
        }
        fixture.platter.onOperation = () => undefined;
        if (!crashed) {
          expectSameBatches(await fixture.readAll(), reference.batches);
          expect(stateOf(fixture.stateMachine)).toEqual(stateOf(reference.fixture.stateMachine));
          done = true;
        } else {
          crashes++;
          // An unflushed frame may have survived as well.
          if (pending !== undefined && random.chance(0.5)) checkpoint = pending;
        }
        expect(fixture.failures).toEqual([]);
        if (random.chance(0.5)) fixture.platter.crash(random);
        else fixture.platter.kill(random);
      }
      expect(done).toBe(true);
    }
    expect(crashes).toBeGreaterThan(100);
  });

  it('writes a consistent checkpoint while entries are being applied', async () => {
    const reference = await history(80, 21);
    const fixture = new PartitionFixture({ settings: { segmentBytes: 14_000, indexIntervalBytes: 50 } });
    await fixture.start();
    const checkpoints: StateCheckpoint[] = [];
    const applyNext = (): void => {
      const step = fixture.stateMachine.appliedIndex;
      if (step < reference.payloads.length) fixture.apply(reference.payloads[step]!, reference.terms[step]);
    };
    while (fixture.stateMachine.appliedIndex < reference.payloads.length) {
      applyNext();
      const making = fixture.stateMachine.checkpoint();
      fixture.platter.onOperation = () => {
        applyNext();
        return undefined;
      };
      checkpoints.push(await fixture.time.settle(making));
      fixture.platter.onOperation = () => undefined;
    }
    expect(checkpoints.length).toBeGreaterThan(3);
    // No checkpoint was reported durable, so no file was removed and each can be restored.
    for (const checkpoint of checkpoints.reverse()) {
      const platter = fixture.platter.clone();
      platter.crash(new SeededRandom(1), 'lose');
      const again = new PartitionFixture({ platter, time: fixture.time, settings: { segmentBytes: 5_000 } });
      await again.start(checkpoint);
      for (let step = checkpoint.index as number; step < reference.payloads.length; step++) {
        expect(again.apply(reference.payloads[step]!, reference.terms[step])).toEqual(reference.results[step]);
      }
      expectSameBatches(await again.readAll(600), reference.batches);
      expect(again.stateMachine.log.segments.some(({ isIndexDamaged }) => isIndexDamaged)).toBe(false);
    }
  });

  it('checkpoints a whole segment even if the log start passes it during the write', async () => {
    const fixture = new PartitionFixture({ settings: { segmentBytes: 1_000 } });
    await fixture.start();
    for (let i = 0; i < 30; i++) fixture.apply(batchesCommand([testBatch()]));
    const expected = await fixture.readAll();
    const making = fixture.stateMachine.checkpoint();
    fixture.platter.onOperation = ({ kind }) => {
      if (kind === 'makeDirectory') fixture.apply(moveLogStartCommand(30));
      return undefined;
    };
    const checkpoint = await fixture.time.settle(making);
    expect(fixture.stateMachine.log.segments).toEqual([]);
    expect(fixture.resources.tail.usedBytes).toBe(0);
    fixture.platter.crash(new SeededRandom(1), 'lose');
    await fixture.start(checkpoint);
    expectSameBatches(await fixture.readAll(), expected);
  });

  it('stores a large state in a separate file and detects its corruption', async () => {
    const fixture = new PartitionFixture();
    await fixture.start();
    const batches = Array.from({ length: 100 }, (_, id) =>
      testBatch({ options: { producerId: id, producerEpoch: 0, baseSequence: 0 } }),
    );
    fixture.apply(batchesCommand(batches));
    const first = await fixture.checkpoint();
    expect(first.payload.length).toBeLessThan(100);
    const again = await fixture.checkpoint();
    const stateFiles = () => fixture.platter.paths().filter((path) => path.endsWith('.state'));
    // Both have the same index, and a crash now would still fall back to the first.
    fixture.stateMachine.checkpointDurable(first.index);
    await fixture.time.drain();
    expect(stateFiles()).toHaveLength(2);
    fixture.stateMachine.checkpointDurable(again.index);
    await fixture.time.drain();
    const state = stateFiles();
    expect(state).toHaveLength(1);
    fixture.platter.crash(new SeededRandom(1), 'lose');
    await fixture.start(again);
    expect(fixture.stateMachine.producers.count).toBe(100);
    fixture.platter.kill(new SeededRandom(1));
    fixture.platter.flipBit(state[0]!, 500, 3);
    await expect(fixture.start(again)).rejects.toThrow(PartitionDamageError);
  });

  it('keeps the state file of the last of many checkpoints of one index', async () => {
    const fixture = new PartitionFixture();
    await fixture.start();
    const batches = Array.from({ length: 100 }, (_, id) =>
      testBatch({ options: { producerId: id, producerEpoch: 0, baseSequence: 0 } }),
    );
    fixture.apply(batchesCommand(batches));
    const checkpoints = [await fixture.checkpoint(), await fixture.checkpoint(), await fixture.checkpoint()];
    for (const { index } of checkpoints) fixture.stateMachine.checkpointDurable(index);
    await fixture.time.drain();
    fixture.platter.kill(new SeededRandom(1));
    await fixture.start(checkpoints[2]);
    expect(fixture.stateMachine.producers.count).toBe(100);
  });

  it('reports a missing or short log file as corrupt, and tolerates a lost index', async () => {
    const fixture = new PartitionFixture({ settings: { indexIntervalBytes: 50 } });
    await fixture.start();
    for (let i = 0; i < 100; i++) fixture.apply(batchesCommand([testBatch()]));
    const checkpoint = await fixture.checkpoint();
    const expected = await fixture.readAll();
    const [indexPath, logPath] = fixture.platter.paths();
    expect(indexPath).toMatch(/\.index$/);
    fixture.platter.kill(new SeededRandom(1));
    fixture.platter.loseFile(indexPath!);
    await fixture.start(checkpoint);
    expectSameBatches(await fixture.readAll(300), expected);
    fixture.platter.kill(new SeededRandom(1));
    fixture.platter.loseFile(logPath!);
    await expect(fixture.start(checkpoint)).rejects.toThrow(/Corruption in .*\.log: the file is missing/);
    expect(fixture.damages).toHaveLength(1);
  });

  it('starts empty after a failed restore and removes the old files', async () => {
    for (const fault of ['log', 'state'] as const) {
      const fixture = new PartitionFixture();
      await fixture.start();
      const producers = Array.from({ length: 100 }, (_, id) =>
        testBatch({ options: { producerId: id, producerEpoch: 0, baseSequence: 0 } }),
      );
      fixture.apply(batchesCommand(producers));
      const checkpoint = await fixture.checkpoint();
      fixture.platter.crash(new SeededRandom(1), 'lose');
      fixture.platter.loseFile(fixture.platter.paths().find((path) => path.endsWith(fault))!);
      await expect(fixture.start(checkpoint)).rejects.toThrow(StateDamageError);
      await fixture.time.settle(fixture.stateMachine.restore(undefined));
      expect(fixture.platter.paths()).toEqual([]);
      expect([fixture.stateMachine.appliedIndex, fixture.stateMachine.producers.count]).toEqual([0, 0]);
      for (let i = 0; i < 10; i++) fixture.apply(batchesCommand([testBatch()]));
      const expected = await fixture.readAll();
      const again = await fixture.checkpoint();
      fixture.stateMachine.checkpointDurable(again.index);
      await fixture.time.drain();
      fixture.platter.crash(new SeededRandom(1), 'lose');
      await fixture.start(again);
      expectSameBatches(await fixture.readAll(), expected);
    }
  });

  it('removes the files of dropped segments only after a checkpoint without them is durable', async () => {
    const fixture = new PartitionFixture({ settings: { segmentBytes: 500 } });
    await fixture.start();
    for (let i = 0; i < 20; i++) fixture.apply(batchesCommand([testBatch()]));
    const before = await fixture.checkpoint();
    fixture.stateMachine.checkpointDurable(before.index);
    fixture.apply(moveLogStartCommand(12));
    const files = fixture.platter.paths().length;
    expect(fixture.stateMachine.bytesSinceCheckpoint()).toBe(Number.MAX_SAFE_INTEGER);
    const after = await fixture.checkpoint();
    expect(fixture.stateMachine.bytesSinceCheckpoint()).toBe(0);
    await fixture.time.drain();
    expect(fixture.platter.paths().length).toBe(files);
    // A crash now may still fall back to the checkpoint before.
    const platter = fixture.platter.clone();
    await new PartitionFixture({ platter, time: fixture.time, settings: { segmentBytes: 500 } }).start(before);
    // A checkpoint still references segments that are dropped after its cut.
    fixture.apply(moveLogStartCommand(18));
    fixture.stateMachine.checkpointDurable(after.index);
    await fixture.time.drain();
    const left = fixture.platter.paths().length;
    expect(left).toBeLessThan(files);
    const fallback = new PartitionFixture({ platter: fixture.platter.clone(), time: fixture.time });
    await fallback.start(after);
    expect((await fallback.readAll())[0]!.baseOffset).toBeLessThanOrEqual(12);
    fixture.stateMachine.checkpointDurable((await fixture.checkpoint()).index);
    await fixture.time.drain();
    expect(fixture.platter.paths().length).toBeLessThan(left);
    expect((await fixture.readAll())[0]!.baseOffset).toBeLessThanOrEqual(18);
  });

  it('can be destroyed after it found its whole volume empty', async () => {
    const [before, after] = [new PartitionFixture(), new PartitionFixture()];
    await before.start();
    before.apply(batchesCommand([testBatch()]));
    const checkpoint = await before.time.settle(before.stateMachine.checkpoint());
    await after.start();
    await expect(after.time.settle(after.stateMachine.restore(checkpoint))).rejects.toThrow('the file is missing');
    await expect(after.time.settle(after.stateMachine.destroy())).resolves.toBeUndefined();
  });

  it('removes all of its own files, and no others, when it is destroyed', async () => {
    const fixture = new PartitionFixture();
    await fixture.start();
    fixture.apply(batchesCommand([testBatch()]));
    await fixture.checkpoint();
    const other = await fixture.time.settle(fixture.resources.disk.openFile('topics/other', { create: true }));
    await fixture.time.settle(other.sync());
    await fixture.time.settle(fixture.stateMachine.destroy());
    expect(fixture.platter.paths()).toEqual(['topics/other']);
  });
});

describe('catch-up', () => {
  it('brings a follower from every position to the identical log and state', async () => {
    const reference = await history(50, 33);
    const leader = new PartitionFixture({
      settings: { segmentBytes: 3_000, indexIntervalBytes: 200 },
      tailBytesMax: 8_192,
    });
    await leader.start();
    for (const [step, payload] of reference.payloads.entries()) leader.apply(payload, reference.terms[step]);
    for (let position = 0; position <= reference.payloads.length; position += 3) {
      const follower = new PartitionFixture({ time: leader.time, seed: position, settings: { segmentBytes: 2_000 } });
      await follower.start();
      for (let step = 0; step < position; step++) follower.apply(reference.payloads[step]!, reference.terms[step]);
      if (position % 2 === 0) await follower.checkpoint();
      const checkpoint = await catchUp(leader, follower);
      expect(checkpoint.index).toBe(reference.payloads.length);
      expectSameBatches(await follower.readAll(), reference.batches);
      // The checkpoint alone is enough after power loss.
      follower.platter.crash(new SeededRandom(position), 'lose');
      await follower.start(checkpoint);
      expectSameBatches(await follower.readAll(), reference.batches);
      expect(stateOf(follower.stateMachine)).toEqual(stateOf(reference.fixture.stateMachine));
      expect(follower.stateMachine.log.epochs.rows).toEqual(reference.fixture.stateMachine.log.epochs.rows);
      const next = batchesCommand([testBatch({ records: 2 })]);
      expect(follower.apply(next, 99)).toEqual([
        expect.objectContaining({ baseOffset: reference.fixture.stateMachine.log.endOffset }),
      ]);
    }
  });

  it('covers every offset of a compacted log, including gaps', async () => {
    const leader = new PartitionFixture({ settings: { segmentBytes: 500 } });
    await leader.start();
    const version = (number: number) =>
      encodeRecordBatch([{ timestamp: number, key: Buffer.from('key'), value: Buffer.alloc(100) }]);
    for (let number = 0; number < 30; number++) leader.apply(batchesCommand([version(number)]));
    leader.apply(encodeCompactionCommand({ kind: 'compact', timeMs: -1, to: 25, removeTo: 0 }));
    await leader.compact();
    for (const known of [0, 7, 26]) {
      const follower = new PartitionFixture({ time: leader.time });
      await follower.start();
      for (let number = 0; number < known; number++) follower.apply(batchesCommand([version(number)]));
      const checkpoint = await catchUp(leader, follower);
      follower.platter.crash(new SeededRandom(known), 'lose');
      await follower.start(checkpoint);
      const { log } = follower.stateMachine;
      expect([log.localStartOffset, log.endOffset]).toEqual([0, 30]);
      for (const [offset, next] of [
        [known, Math.max(known, 24)],
        [24, 24],
        [25, 25],
      ] as const) {
        const read = await leader.time.settle(Promise.resolve(log.read(offset, 1, true)));
        expect(read?.nextOffset).toBe(next + 1);
      }
    }
  });

  it('gives up the received files when it applies entries again', async () => {
    const reference = await history(40, 35);
    const leader = new PartitionFixture();
    await leader.start();
    for (const [step, payload] of reference.payloads.entries()) leader.apply(payload, reference.terms[step]);
    const follower = new PartitionFixture({ time: leader.time });
    await follower.start();
    for (let step = 0; step < 20; step++) follower.apply(reference.payloads[step]!, reference.terms[step]);
    const before = await follower.readAll();
    const checkpoint = await follower.checkpoint();
    for (const pieces of [0, 1, 2]) {
      await expect(catchUp(leader, follower, pieces)).rejects.toThrow('link is down');
      expectSameBatches(await follower.readAll(), before);
    }
    for (let step = 20; step < 40; step++) {
      expect(follower.apply(reference.payloads[step]!, reference.terms[step])).toEqual(reference.results[step]);
    }
    expectSameBatches(await follower.readAll(), reference.batches);
    await follower.time.drain();
    expect(follower.platter.paths()).toEqual(follower.stateMachine.log.segments.map(({ logPath }) => logPath));
    follower.platter.kill(new SeededRandom(1));
    await follower.start(checkpoint);
    expectSameBatches(await follower.readAll(), before);
  });

  it('carries batches that are larger than a piece', async () => {
    const leader = new PartitionFixture();
    await leader.start();
    for (const valueBytes of [10, 3_000_000, 500, 1_500_000]) {
      leader.apply(batchesCommand([testBatch({ valueBytes })]));
    }
    const follower = new PartitionFixture({ time: leader.time });
    await follower.start();
    const { log, incoming: copy } = follower.stateMachine;
    const incoming: number[] = [];
    await catchUp(leader, follower, undefined, () => incoming.push(copy.sizeBytes));
    expectSameBatches(await follower.readAll(), await leader.readAll());
    // Progress is visible during the transfer.
    expect(incoming.at(-1)).toBe(log.sizeBytes);
    expect(incoming).toEqual(incoming.toSorted((some, other) => some - other));
    expect(copy.sizeBytes).toBe(0);
  });

  it('rejects a piece that was corrupted in transit', async () => {
    const leader = new PartitionFixture();
    await leader.start();
    leader.apply(batchesCommand([testBatch({ records: 20 })]));
    const follower = new PartitionFixture({ time: leader.time });
    await follower.start();
    await expect(
      catchUp(leader, follower, undefined, (piece) => {
        piece[piece.length - 1]! ^= 4;
      }),
    ).rejects.toThrow(CatchUpDataError);
    expect(follower.stateMachine.log.endOffset).toBe(0);
  });

  it('aborts cleanly if it would fill the disk, and succeeds once there is space', async () => {
    const leader = new PartitionFixture();
    await leader.start();
    for (let batches = 0; batches < 4; batches++) leader.apply(batchesCommand([testBatch({ valueBytes: 1_500_000 })]));
    const follower = new PartitionFixture({ time: leader.time, catchUpFreeBytesMin: 1_000_000 });
    await follower.start();
    follower.platter.capacityBytes = 5_000_000;
    await expect(catchUp(leader, follower)).rejects.toThrow('Not enough disk space');
    expect([follower.platter.paths(), follower.failures]).toEqual([[], []]);
    let writes = 0;
    follower.platter.onOperation = ({ kind }) => {
      if (kind === 'write') writes++;
      return undefined;
    };
    await expect(catchUp(leader, follower)).rejects.toThrow('Not enough disk space');
    expect(writes, 'writes of an attempt that cannot fit').toBe(0);
    follower.platter.capacityBytes = 20_000_000;
    await catchUp(leader, follower);
    expectSameBatches(await follower.readAll(), await leader.readAll());
  });

  it('rejects a follower whose last committed record has a different epoch', async () => {
    const leader = new PartitionFixture();
    await leader.start();
    leader.apply(batchesCommand([testBatch()]), 2);
    leader.apply(batchesCommand([testBatch()]), 3);
    const follower = new PartitionFixture({ time: leader.time });
    await follower.start();
    follower.apply(batchesCommand([testBatch()]), 1);
    await expect(catchUp(leader, follower)).rejects.toThrow('epoch 1 at the follower and 2 here');
  });

  it('sends nothing to a follower that has applied more than this replica', async () => {
    const leader = new PartitionFixture();
    const follower = new PartitionFixture({ time: leader.time });
    await leader.start();
    await follower.start();
    follower.apply(batchesCommand([testBatch()]));
    const opened = leader.stateMachine.openCatchUp(follower.stateMachine.catchUpPosition());
    expect(await leader.time.settle(opened)).toBeUndefined();
  });

  it('yields to producers only while it outpaces them', async () => {
    const [leader, follower] = [new PartitionFixture(), new PartitionFixture()];
    await leader.start();
    await follower.start();
    const write = (count: number): void => {
      for (let i = 0; i < count; i++) leader.apply(batchesCommand([testBatch({ valueBytes: 10_000 })]));
      const nowMs = leader.resources.clock.monotonicMs();
      leader.resources.catchUpPace.didCommit(nowMs - 1, nowMs);
    };
    write(100);
    const source = (await leader.time.settle(
      leader.stateMachine.openCatchUp(follower.stateMachine.catchUpPosition()),
    ))!;
    const nextBytes = async (): Promise<number> => (await leader.time.settle(source.next(true)))!.length;
    await nextBytes();
    for (let step = 0; step < 3; step++) expect(await nextBytes()).toBeLessThan(100_000);
    write(20);
    expect(await nextBytes()).toBeGreaterThan(500_000);
    await source.close();
  });

  it('keeps each source file until it is sent, despite log start moves and checkpoints', async () => {
    const leader = new PartitionFixture({ settings: { segmentBytes: 400 } });
    await leader.start();
    for (let i = 0; i < 30; i++) leader.apply(batchesCommand([testBatch()]));
    const expected = await leader.readAll();
    const source = (await leader.time.settle(leader.stateMachine.openCatchUp(new PartitionPosition(leader).bytes)))!;
    leader.apply(moveLogStartCommand(25));
    for (let i = 0; i < 2; i++) leader.stateMachine.checkpointDurable((await leader.checkpoint()).index);
    await leader.time.drain();
    const follower = new PartitionFixture({ time: leader.time });
    await follower.start();
    const files = new Set<number>();
    await install(follower, source, undefined, () => files.add(leader.platter.paths().length));
    expectSameBatches(await follower.readAll(), expected);
    await leader.time.drain();
    expect(files.size, 'files go while later ones are sent').toBeGreaterThan(1);
    expect(leader.platter.paths()).toEqual(leader.stateMachine.log.segments.map(({ logPath }) => logPath));
    await source.close();
  });
});

/** Position of an empty follower. */
class PartitionPosition {
  readonly bytes: Uint8Array;

  constructor(leader: PartitionFixture) {
    void leader;
    const bytes = Buffer.alloc(13);
    bytes.writeInt32BE(-1, 9);
    this.bytes = bytes;
  }
}

type Source = NonNullable<Awaited<ReturnType<PartitionFixture['stateMachine']['openCatchUp']>>>;

function install(follower: PartitionFixture, source: Source, piecesMax?: number, change?: (piece: Uint8Array) => void) {
  const stream: CatchUpStream = {
    index: source.index,
    term: source.term,
    async *pieces() {
      for (let sent = 0; ; sent++) {
        if (sent === piecesMax) throw new Error('The link is down');
        const piece = await source.next();
        if (piece === undefined) return;
        expect(piece.length).toBeLessThanOrEqual(1024 * 1024);
        change?.(piece);
        yield piece;
      }
    },
  };
  return follower.time.settle(follower.stateMachine.installCatchUp(stream));
}

async function catchUp(
  leader: PartitionFixture,
  follower: PartitionFixture,
  piecesMax?: number,
  change?: (piece: Uint8Array) => void,
): Promise<StateCheckpoint> {
  const source = (await leader.time.settle(leader.stateMachine.openCatchUp(follower.stateMachine.catchUpPosition())))!;
  try {
    return await install(follower, source, piecesMax, change);
  } finally {
    await source.close();
  }
}

/** Resolves to undefined if the simulated process dies first. */
async function whileAlive<T>(
  fixture: PartitionFixture,
  promise: Promise<T>,
  isDead: () => boolean,
): Promise<T | undefined> {
  let result: T | undefined;
  let failure: unknown;
  const settled = (value: T): void => {
    result = value;
  };
  const failed = (error: unknown): void => {
    failure = error;
  };
  promise.then(settled, failed);
  await fixture.time.runUntilTrue(() => result !== undefined || failure !== undefined || isDead());
  if (failure !== undefined) throw failure;
  return result;
}

it('captures an uncompacted partition for the backup without visiting its segments', async () => {
  const fixture = new PartitionFixture();
  const { log } = await fixture.start();
  fixture.apply(batchesCommand([testBatch()]));
  const described = vi.spyOn(log.segments[0]!, 'describe');
  fixture.capture();
  expect(described).not.toHaveBeenCalled();
});
