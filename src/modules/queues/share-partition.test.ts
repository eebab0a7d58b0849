import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { noJobs } from '../../../test/support/no-jobs.ts';
import { PartitionShares } from '../../broker/partition/shares/partition-shares.ts';
import type { ShareChange } from '../../broker/partition/shares/share-command.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { InvariantError } from '../../std/assert.ts';
import { storedTime } from '../../std/due-time.ts';
import type { OffsetRange } from '../../std/offset-range.ts';
import { budgetsOf } from '../../std/work-budgets.ts';
import { WindowBudget } from './batch-source.ts';
import { type Delivery, FetchLimit } from './delivery.ts';
import type { ShareHost } from './share-host.ts';
import { SharePartition } from './share-partition.ts';

const [ATTEMPTS, LOCKS, LOCK_MS, BACKOFF_MS] = [3, 8, 3_000, 500];
const CONFIGS = {
  'share.delivery.count.limit': ATTEMPTS,
  'share.partition.max.record.locks': LOCKS,
  'share.record.lock.duration.ms': LOCK_MS,
  'share.retry.backoff.ms': BACKOFF_MS,
  'share.retry.backoff.max.ms': BACKOFF_MS,
  'share.renew.acknowledge.enable': true,
};
const FAILURE = { reason: 'It failed', delayMs: -1, isAttempt: true };
const TYPES = ['accept', 'release', 'reject', 'renew'] as const;

const offsetsOf = (spans: readonly OffsetRange[]) =>
  spans.flatMap(({ from, to }) => Array.from({ length: to - from }, (_, at) => from + at));

/** A partition whose proposals are applied only on request. It checks each delivery against what was applied before. */
class Queue {
  readonly time = new SimulatedTime();
  readonly shares = new PartitionShares();
  readonly state = this.#start();
  /** The records that no member has accepted, and that have no dead letter. */
  readonly open = new Set<number>();
  readonly delivered = new Set<number>();
  readonly batches: { end: number; bytes: Uint8Array }[] = [];
  proposals: (() => void)[] = [];
  fetches: { delivery: Delivery; isReady: boolean }[] = [];
  readonly log = {
    logStartOffset: 0,
    retention: {},
    jobs: noJobs(),
    sizeBytes: 0,
    highWatermark: 0,
    group: { readBarrier: (done: (isLeader: boolean) => void) => done(true) },
    prepareRead: () => false,
    read: (offset: number) => {
      const { bytes } = this.batches.find(({ end }) => end > offset)!;
      return { errorCode: ErrorCode.NONE, records: [bytes], sizeBytes: bytes.length };
    },
    proposeShare: (change: ShareChange & { kind: 'settle' }, done: (outcome: object) => void) => {
      this.proposals.push(() => {
        const { settlements } = change;
        this.shares.apply(change, 2, { startOffset: this.log.logStartOffset, endOffset: this.log.highWatermark });
        const finished = settlements.filter(({ outcome }) => outcome === 'accepted' || outcome === 'archived');
        for (const offset of offsetsOf(finished))
          expect(this.delivered.has(offset) && this.open.delete(offset)).toBe(true);
        done({ kind: 'applied', result: ErrorCode.NONE });
      });
    },
  };
  share = this.#lead();

  /** A gap stands for records that compaction has removed. */
  append(count: number, gap = 0) {
    const from = this.log.highWatermark + gap;
    const offsets = offsetsOf([{ from, to: from + count }]);
    const bytes = Buffer.from(encodeRecordBatch(offsets.map(() => ({ timestamp: 0, value: null }))));
    bytes.writeBigInt64BE(BigInt(from));
    this.log.highWatermark = from + count;
    this.batches.push({ end: from + count, bytes });
    for (const offset of offsets) this.open.add(offset);
  }

  acquire(member: string, count: number) {
    const taken = offsetsOf([...this.share.locks.all, ...this.fetches.flatMap(({ delivery }) => delivery.ranges)]);
    const taker = { memberId: member, isWorker: member === 'worker', takesRetries: true, takesSuspect: true };
    const delivery = this.share.acquire(taker, new FetchLimit(count, 1e6, true));
    if (delivery === undefined) return;
    expect(delivery.size).toBeLessThanOrEqual(Math.min(count, LOCKS - taken.length));
    expect(offsetsOf(delivery.ranges).filter((offset) => taken.includes(offset) || !this.open.has(offset))).toEqual([]);
    for (const range of delivery.ranges) {
      expect(range.value).toBeLessThan(ATTEMPTS);
      for (const { value: last } of this.state.unfinished.within(range)) {
        expect(last).toMatchObject({ outcome: expect.stringMatching(/released|returned/), deliveries: range.value });
        if (last.outcome === 'released' && last.deliveries > 0)
          expect(this.time.now - last.atMs).toBeGreaterThanOrEqual(BACKOFF_MS);
      }
    }
    const fetch = { delivery, isReady: !taker.isWorker };
    void delivery.lease?.then(() => Object.assign(fetch, { isReady: true }));
    this.fetches.push(fetch);
  }

  respond(isDelivered: boolean) {
    const fetch = this.fetches.find(({ isReady }) => isReady);
    if (fetch === undefined) return;
    this.fetches.splice(this.fetches.indexOf(fetch), 1);
    if (!isDelivered) return this.share.giveBack(fetch.delivery);
    this.share.deliver(fetch.delivery);
    for (const offset of offsetsOf(fetch.delivery.ranges)) this.delivered.add(offset);
  }

  acknowledge(member: string, choice: number, type: (typeof TYPES)[number], failure = FAILURE) {
    const locked = offsetsOf(this.share.locks.all).filter((offset) => this.delivered.has(offset));
    const from = locked[choice % locked.length];
    if (from !== undefined) void this.share.acknowledge(member, [{ from, to: from + 1, value: type, failure }]);
  }

  /** The worker knows only some of its leases. */
  claim(count: number) {
    const known = this.share.locks.all.slice(0, count);
    void this.share.claim(
      'worker',
      known.map(({ from, to, value }) => ({ firstOffset: from, lastOffset: to - 1, deliveryCount: value.deliveries })),
    );
  }

  async apply(count = Number.POSITIVE_INFINITY) {
    await setImmediate();
    for (const apply of this.proposals.splice(0, count)) apply();
    await setImmediate();
  }

  deleteRecords(count: number) {
    this.log.logStartOffset = Math.min(this.log.logStartOffset + count, this.log.highWatermark);
    this.state.moveLogStart(this.log.logStartOffset, 0);
    this.share.review();
  }

  /** The new leader has some of the old one's proposals. */
  async failOver(committed: number) {
    this.share.close();
    await this.apply(committed);
    this.proposals = [];
    this.fetches = [];
    this.share = this.#lead();
  }

  /** The other members have died, and a new one accepts everything. */
  async drain() {
    await this.apply();
    while (this.fetches.length > 0) this.respond(true);
    for (let round = 0; round < 200 && this.share.progress().lag > 0; round++) {
      this.acquire('last', LOCKS);
      const ranges = this.fetches[0]?.delivery.ranges ?? [];
      this.respond(true);
      void this.share.acknowledge(
        'last',
        ranges.map((range) => ({ ...range, value: 'accept', failure: FAILURE })),
      );
      void this.share.archive([...this.share.dead]);
      await this.apply();
      await this.time.runFor(BACKOFF_MS);
    }
  }

  #start() {
    this.shares.apply({ kind: 'start', groupId: 'workers', offset: 0 }, 1, { startOffset: 0, endOffset: 0 });
    return this.shares.groups.get('workers')!;
  }

  #lead(): SharePartition {
    const host: Record<keyof ShareHost, unknown> = {
      groupId: 'workers',
      log: this.log,
      state: this.state,
      clock: this.time,
      timers: this.time,
      budget: new WindowBudget(),
      budgets: budgetsOf({}),
      dueMsOf: storedTime,
      onBlockMismatch: expect.unreachable,
      waitingMax: () => 10,
      lookahead: () => 10,
      addTrait: expect.unreachable,
      configs: () => CONFIGS,
      metadataIndex: () => 0,
      stampMs: () => this.time.now,
      jobClockMs: () => this.time.now,
      restart: expect.unreachable,
      isCurrent: () => true,
      wake: () => undefined,
      reviewPermits: () => undefined,
      onDeadRecords: () => undefined,
      fail: expect.unreachable,
    };
    const share = new SharePartition(host as ShareHost);
    share.start();
    share.didConfirmConfigs();
    return share;
  }
}

const ACTIONS = {
  append: (queue, n) => queue.append(1 + (n % 5), n % 3),
  acquire: (queue, n, member) => queue.acquire(member, 1 + n),
  respond: (queue, n) => queue.respond(n % 2 === 0),
  fetch: async (queue, n, member) => {
    queue.acquire(member, 1 + n);
    if (member === 'worker') await queue.apply();
    queue.respond(true);
  },
  acknowledge: (queue, n, member) => queue.acknowledge(member, n >> 2, TYPES[n % 4]!),
  leave: (queue, n, member) => void queue.share.releaseAll(member, n % 2 ? 'closed' : 'disconnected'),
  handBack: (queue, n, member) => queue.acknowledge(member, n, 'release', { ...FAILURE, isAttempt: false }),
  claim: (queue, n) => queue.claim(n % 3),
  archive: (queue) => void queue.share.archive(queue.share.dead.slice(0, 1)),
  apply: (queue, n) => queue.apply(n),
  wait: (queue, n) => queue.time.runFor(n * 250),
  deleteRecords: (queue, n) => queue.deleteRecords(n % 2),
  failOver: (queue, n) => queue.failOver(n % 3),
} satisfies Record<string, (queue: Queue, n: number, member: string) => unknown>;
const NAMES = Object.keys(ACTIONS) as (keyof typeof ACTIONS)[];
const step = fc.tuple(
  fc.constantFrom(...NAMES, 'fetch', 'acknowledge', 'apply'),
  fc.nat(15),
  fc.constantFrom('a', 'b', 'worker', 'worker'),
);

test('a record has one holder, keeps its backoff and attempts, and is finished once unless it is deleted', async () => {
  const property = fc.property(fc.array(step, { maxLength: 150, size: 'max' }), async (steps) => {
    const queue = new Queue();
    for (const [name, n, member] of steps) await ACTIONS[name](queue, n, member);
    await queue.drain();
    expect([...queue.open].filter((offset) => offset >= queue.log.logStartOffset)).toEqual([]);
    expect(queue.state.startOffset).toBe(queue.log.highWatermark);
  });
  await fc.assert(property, { numRuns: 300 });
});

test('records that were delivered cannot also be given back', () => {
  const queue = new Queue();
  queue.append(2);
  queue.acquire('a', 2);
  const { delivery } = queue.fetches[0]!;
  queue.respond(true);
  expect(() => queue.share.giveBack(delivery)).toThrow(InvariantError);
});

test('a locked record cannot also become ready', async () => {
  const queue = new Queue();
  queue.append(2);
  queue.acquire('a', 2);
  queue.respond(true);
  queue.acknowledge('a', 1, 'accept');
  await queue.apply();
  expect(() => queue.share.start()).toThrow('offsets 0 to 0 in two places');
});
