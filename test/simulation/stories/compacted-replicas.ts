/**
 * Three replicas of a compacted partition lag, receive snapshots, compact late with a tiny key table, and lose power.
 * Tombstones have no retention time, so only the agreement between the replicas protects them. Each replica must hold
 * the last committed value of every key.
 */
import { PartitionCompaction } from '../../../src/broker/partition/compaction/partition-compaction.ts';
import { PartitionDamageError } from '../../../src/broker/partition/log/partition-damage-error.ts';
import { encodeCompactionCommand } from '../../../src/broker/partition/partition-command.ts';
import { AbortLookup } from '../../../src/broker/partition/transactions/abort-lookup.ts';
import {
  encodeEndTransactions,
  encodeTransactionalHeader,
} from '../../../src/broker/partition/transactions/transaction-command.ts';
import { RecordBatch } from '../../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch, readRecords } from '../../../src/kafka-protocol/records.ts';
import type { StateCheckpoint } from '../../../src/raft/state-machine.ts';
import { term } from '../../../src/std/brands.ts';
import { PromiseCache } from '../../../src/std/promise-cache.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { batchesCommand, PartitionFixture } from '../../support/partition-fixture.ts';
import { Violation } from '../raft-oracle.ts';
import { SimulatedTime } from '../simulated-clock.ts';

const STEPS = 150;
const KEYS = 40;
/** Nothing is written for a while, so that compaction reaches the last record. */
const QUIET_EVERY = 60;
const QUIET_STEPS = 15;
const TABLE_BYTES = 16 * 24;
/** A byte of a batch's base offset that is always 0 in this story. */
const OFFSET_BYTE = 5;
const PRODUCER = { producerId: 1, producerEpoch: 0 };
const EAGER = { dirtyShareMin: 0, lagMinMs: 0, lagMaxMs: 0, deleteRetentionMs: 0 };

interface Upsert {
  readonly offset: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
}

class Replica extends PartitionFixture {
  #durable: StateCheckpoint | undefined;

  async makeDurable(checkpoint = this.stateMachine.checkpoint()): Promise<void> {
    this.#durable = await this.time.settle(checkpoint);
    this.stateMachine.checkpointDurable(this.#durable.index);
    // Waits for the deletion of the files that the checkpoint made obsolete.
    await this.time.settle(this.stateMachine.log.exclusive(async () => {}));
  }

  async losePower(random: SeededRandom): Promise<void> {
    await this.time.settle(this.stateMachine.close());
    this.platter.crash(random);
    await this.start(this.#durable);
  }

  follow(entries: readonly Uint8Array[]): void {
    for (const entry of entries.slice(this.stateMachine.appliedIndex)) this.apply(entry);
  }

  async catchUp(leader: Replica): Promise<void> {
    if (this.stateMachine.appliedIndex === leader.stateMachine.appliedIndex) return;
    const source = (await this.time.settle(leader.stateMachine.openCatchUp(this.stateMachine.catchUpPosition())))!;
    async function* pieces() {
      for (let piece = await source.next(); piece !== undefined; piece = await source.next()) yield piece;
    }
    const { compactedTo } = this.stateMachine;
    await this.makeDurable(this.stateMachine.installCatchUp({ index: source.index, term: source.term, pieces }));
    await this.time.settle(source.close());
    if (this.stateMachine.compactedTo < compactedTo) throw new Violation('A snapshot makes a compaction start over');
  }

  /** No checksum covers the offset of a batch. Where nothing is compacted yet, one that is too high is not a gap. */
  async meetDamagedOffset(): Promise<void> {
    const { log } = this.stateMachine;
    const segment = log.segments.find(
      ({ baseOffset, gapsTo, writtenBytes }) => writtenBytes > 0 && baseOffset >= gapsTo,
    );
    if (segment === undefined) return;
    const flip = (): void => this.platter.flipBit(segment.logPath, OFFSET_BYTE, 0);
    flip();
    const reading = log.readFile(segment, segment.baseOffset, 1, segment.writtenBytes);
    const outcome = await this.time.settle(reading).catch((error: unknown) => error);
    if (!(outcome instanceof PartitionDamageError)) throw new Violation('A batch with a damaged offset was served');
    flip();
  }

  async check(committed: readonly Upsert[]): Promise<void> {
    const { lastStableOffset, transactions, log } = this.stateMachine;
    const aborts = new AbortLookup({
      log,
      cache: new PromiseCache(1),
      readBatch: (offset) => log.read(offset, 1, true),
    });
    const withdrawn = (await this.time.settle(aborts.within(transactions.aborted, 0, lastStableOffset)))!;
    const batches = (await this.readAll()).filter(({ bytes }) => !withdrawn.has(bytes, 0));
    const records = batches
      .map(({ bytes }) => RecordBatch.at(bytes)!)
      .flatMap((batch) => (batch.isControl ? [] : readRecords(batch)));
    const [found, expected] = [lastValues(records, lastStableOffset), lastValues(committed, lastStableOffset)];
    const key = expected.findIndex((value, at) => value !== found[at]);
    if (key !== -1) throw new Violation(`Key ${key} has value ${found[key]} instead of ${expected[key]}`);
    for (const error of [...this.failures, ...this.damages]) throw error;
  }
}

/** By key. */
function lastValues(upserts: readonly Upsert[], end: number): (number | undefined)[] {
  const values = Array.from<number | undefined>({ length: KEYS });
  for (const { offset, key, value } of upserts.toSorted((a, b) => a.offset - b.offset)) {
    if (offset < end) values[key![0]!] = value?.[0];
  }
  return values;
}

/** The partition's Raft log, and which of its records count. */
class History {
  readonly entries: Uint8Array[] = [];
  readonly committed: Upsert[] = [];
  #open: Upsert[] = [];
  #number = 1;
  #sequence = 0;

  write(step: number, endOffset: number, random: SeededRandom): void {
    const records = Array.from({ length: random.between(1, 6) }, (_, at) => ({
      offset: endOffset + at,
      timestamp: step,
      key: Uint8Array.of(random.below(KEYS)),
      value: random.chance(0.4) ? null : Uint8Array.of(step),
    }));
    if (this.#open.length > 0 && random.chance(0.5)) {
      const isCommitted = random.chance(0.5);
      const marker = { ...PRODUCER, number: this.#number++, isCommitted, coordinatorTerm: 1 };
      this.entries.push(encodeEndTransactions(step, step, [marker], 1));
      if (isCommitted) this.committed.push(...this.#open);
      this.#open = [];
    } else if (random.chance(0.4)) {
      const batch = encodeRecordBatch(records, { ...PRODUCER, baseSequence: this.#sequence, isTransactional: true });
      this.entries.push(Buffer.concat([encodeTransactionalHeader(step, [this.#number], false), batch]));
      this.#sequence += records.length;
      this.#open.push(...records);
    } else {
      this.entries.push(batchesCommand([encodeRecordBatch(records)], step));
      this.committed.push(...records);
    }
  }
}

export async function compactedReplicas(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const time = new SimulatedTime();
  let replicas = [400, 900, 5_000].map((segmentBytes) => new Replica({ seed, time, settings: { segmentBytes } }));
  for (const replica of replicas) await replica.start();
  const history = new History();
  const { entries } = history;
  const raisedAt = random.below(STEPS);
  for (let step = 1; step <= STEPS; step++) {
    if (random.chance(0.1)) replicas = random.shuffle(replicas);
    const [leader, ...followers] = replicas as [Replica, ...Replica[]];
    leader.follow(entries);
    const endBefore = leader.stateMachine.log.endOffset;
    if (step % QUIET_EVERY < QUIET_EVERY - QUIET_STEPS) history.write(step, leader.stateMachine.log.endOffset, random);
    leader.follow(entries);
    const compaction = new PartitionCompaction({
      group: { currentTerm: term(1), propose: (pieces) => void entries.push(Buffer.concat(pieces)) },
      replica: leader.stateMachine,
      clock: time,
      settings: () => ({ cleanupPolicy: 'compact', compaction: EAGER, isExported: false }),
      confirmSettings: (done) => done(true),
      isReady: () => true,
      exportedOffset: () => undefined,
      nextTimeMs: () => step,
    });
    // A stored log may have been compacted by the first rules, which stay until every replica has caught up.
    const isOld = step < raisedAt;
    const slowest = Math.min(...followers.map(({ stateMachine }) => stateMachine.durablyCompactedTo));
    const to = Math.min(endBefore, leader.stateMachine.lastStableOffset);
    if (!isOld || leader.stateMachine.compaction.to > 0)
      await compaction.maintain(step, async () => (isOld ? 0 : slowest));
    else if (to > 0 && to < leader.stateMachine.log.endOffset)
      entries.push(encodeCompactionCommand({ kind: 'compact', timeMs: step, to, removeTo: 0, rules: 1 }));
    leader.follow(entries);
    for (const replica of replicas) {
      if (random.chance(0.1)) await replica.catchUp(leader);
      else if (random.chance(0.6)) replica.follow(entries);
      if (random.chance(0.6)) await replica.compact(TABLE_BYTES);
      if (random.chance(0.4)) await replica.makeDurable();
      if (random.chance(0.05)) await replica.meetDamagedOffset();
      await replica.check(history.committed);
    }
    if (random.chance(0.3)) await random.pick(replicas).losePower(random);
  }
}
