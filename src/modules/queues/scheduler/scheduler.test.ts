import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { noJobs } from '../../../../test/support/no-jobs.ts';
import { spanOf } from '../../../broker/partition/shares/offset-ranges.ts';
import { PartitionShares } from '../../../broker/partition/shares/partition-shares.ts';
import {
  decodeShareChange,
  encodeShareCommand,
  type ShareChange,
} from '../../../broker/partition/shares/share-command.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { encodeRecordBatch, readRecords } from '../../../kafka-protocol/records.ts';
import { RUN_AT_HEADER } from '../../../kafka-protocol/run-at-header.ts';
import { assert } from '../../../std/assert.ts';
import { storedTime } from '../../../std/due-time.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { sleep } from '../../../std/sleep.ts';
import { budgetsOf } from '../../../std/work-budgets.ts';
import { WindowBudget } from '../batch-source.ts';
import { type Delivery, FetchLimit } from '../delivery.ts';
import { waitingMs } from '../health/job-ages.ts';
import { schedulerFindings } from '../health/scheduler-findings.ts';
import { SharePartition } from '../share-partition.ts';

const DAY_MS = 86_400_000;
const FAILURE = { reason: '', delayMs: -1, isAttempt: true };
const WORKER = { memberId: 'worker', isWorker: true, takesRetries: true, takesSuspect: true };

interface ModelJob {
  readonly key: string | undefined;
  /** For a job without a delay, the time of its arrival. */
  readonly dueMs: number;
  readonly isDelayed: boolean;
  isStarted: boolean;
  isDone: boolean;
}

/** A partition with slow reads and commits. It checks each delivery against its own list of the jobs. */
class Queue {
  readonly time = new SimulatedTime();
  readonly random: SeededRandom;
  readonly jobs: ModelJob[] = [];
  readonly configs;
  readonly #batches: RecordBatch[] = [];
  readonly #waitingMax: number;
  #proposals: (() => void)[] = [];
  shares = new PartitionShares();
  share!: SharePartition;
  isReadable = true;
  isBucketDown = false;
  readCount = 0;
  /** Compaction has removed the batches below this offset. */
  compactedTo = 0;
  knowsTime = true;
  /** After the clock was set back, a job can have been due already, and arrivals are not in the order of time. */
  wasSetBack = false;
  readonly #latestMs: number[] = [];
  readonly log = {
    topic: 'jobs',
    partition: 0,
    delays: { mode: 'true', maxMs: Number.POSITIVE_INFINITY },
    logStartOffset: 0,
    retention: {},
    jobs: noJobs(),
    sizeBytes: 0,
    localStartOffset: 0,
    highWatermark: 0,
    prepareRead: (offset: number) => offset < this.log.localStartOffset,
    read: async (offset: number) => {
      await sleep(this.time, this.random.below(5));
      this.readCount++;
      if (!this.isReadable || (this.isBucketDown && offset < this.log.localStartOffset))
        return { errorCode: ErrorCode.REQUEST_TIMED_OUT, problem: 'The bucket is away' };
      const { bytes } = this.#batches.find(({ lastOffset }) => lastOffset >= Math.max(offset, this.compactedTo))!;
      return { errorCode: ErrorCode.NONE, records: [bytes], sizeBytes: bytes.length };
    },
    proposeShare: (change: ShareChange, done: (outcome: object) => void) => {
      const proposals = this.#proposals;
      proposals.push(() => done(this.random.chance(0.05) ? { kind: 'refused' } : this.#apply(change)));
      this.time.after(this.random.below(10), () => proposals.shift()?.());
    },
  };

  constructor({ seed = 1, isOrdered = false, waitingMax = 200_000 } = {}) {
    this.random = new SeededRandom(seed);
    this.#waitingMax = waitingMax;
    this.configs = {
      'share.key.ordering.enable': isOrdered,
      'share.delivery.count.limit': 100,
      'share.partition.max.record.locks': 2_000,
      'share.record.lock.duration.ms': 5_000,
      'share.retry.backoff.ms': 100,
      'share.retry.backoff.max.ms': 100,
    };
    this.#apply({ kind: 'start', groupId: 'workers', offset: 0 });
    this.failOver();
  }

  get state() {
    return this.shares.groups.get('workers')!;
  }

  add(count: number, make: (at: number) => { key?: string | undefined; delayMs?: number | undefined }, bytes = 0) {
    const baseOffset = this.jobs.length;
    const records = Array.from({ length: count }, (_, at) => {
      const { key, delayMs } = make(at);
      const job = { key, dueMs: this.time.wallMs() + (delayMs ?? 0), isDelayed: delayMs !== undefined };
      this.jobs.push({ ...job, isStarted: false, isDone: false });
      const headers = job.isDelayed ? [{ key: RUN_AT_HEADER, value: Buffer.from(`${job.dueMs}`) }] : [];
      return { timestamp: baseOffset + at, key: key ? Buffer.from(key) : null, value: Buffer.alloc(bytes), headers };
    });
    this.#batches.push(RecordBatch.at(encodeRecordBatch(records, { baseOffset }))!);
    this.log.highWatermark = this.jobs.length;
    this.share.review();
  }

  fetch(count = 2_000): number[] {
    const { share } = this;
    const delivery = share.acquire(WORKER, new FetchLimit(count, 1e9, true));
    void delivery?.lease?.then(() => share === this.share && share.deliver(delivery));
    return delivery === undefined ? [] : this.#check(delivery);
  }

  acknowledge(value: 'accept' | 'release' | 'reject', chance = 1) {
    for (const { from, to } of [...this.share.locks.all])
      if (this.random.chance(chance)) void this.share.acknowledge('worker', [{ from, to, value, failure: FAILURE }]);
  }

  /** Returns the offsets that were delivered. */
  async work(forMs: number, accepts = true): Promise<number[]> {
    const offsets: number[] = [];
    for (let leftMs = forMs; leftMs > 0; leftMs -= 20) {
      offsets.push(...this.fetch());
      if (accepts) this.acknowledge('accept');
      void this.share.archive([...this.share.dead]);
      await this.time.runFor(20);
    }
    return offsets;
  }

  jump(byMs: number) {
    for (const at of this.jobs.keys()) this.#latestMs[at] = Math.max(this.#latestMs[at] ?? 0, this.time.wallMs());
    this.wasSetBack ||= byMs < 0;
    this.time.leap(byMs);
    this.share.review();
  }

  /** Removes the local copy of all records so far. */
  tier() {
    this.log.localStartOffset = this.log.highWatermark;
  }

  deleteRecords(count: number) {
    this.log.logStartOffset = Math.min(this.log.logStartOffset + count, this.log.highWatermark);
    this.shares.moveLogStart(this.log.logStartOffset, 0);
    this.share.review();
  }

  /** The new leader has some of the old one's proposals, and starts from a checkpoint. */
  failOver(committed = 0) {
    this.share?.close();
    for (const apply of this.#proposals.splice(0).slice(0, committed)) apply();
    this.#proposals = [];
    this.shares = PartitionShares.decode(this.shares.encode());
    const { log, state, time } = this;
    this.share = new SharePartition({
      groupId: 'workers',
      log: log as never,
      state,
      clock: time,
      timers: time,
      budget: new WindowBudget(),
      budgets: budgetsOf({}),
      dueMsOf: storedTime,
      onBlockMismatch: () => expect.unreachable('A block differs from the log'),
      waitingMax: () => this.#waitingMax,
      lookahead: () => Math.min(this.#waitingMax, 10_000),
      addTrait: () => expect.unreachable('A topic with delays needs no trait'),
      configs: () => this.configs as never,
      metadataIndex: () => 0,
      stampMs: () => time.wallMs(),
      jobClockMs: () => (this.knowsTime ? time.wallMs() : Number.NEGATIVE_INFINITY),
      isCurrent: () => state === this.state,
      restart: () => expect(state).not.toBe(this.state),
      wake: () => undefined,
      reviewPermits: () => undefined,
      onDeadRecords: () => undefined,
      fail: (error) => time.soon(() => expect.unreachable((error as Error).stack)),
    });
    this.share.start();
    this.share.didConfirmConfigs();
  }

  #apply(change: ShareChange) {
    for (const { from, to, outcome } of change.kind === 'settle' ? change.settlements : []) {
      for (const job of this.jobs.slice(from, to)) {
        job.isStarted ||= outcome === 'leased';
        job.isDone ||=
          outcome === 'accepted' || outcome === 'rejected' || (outcome === 'skipped' && to <= this.compactedTo);
      }
    }
    const bounds = { startOffset: this.log.logStartOffset, endOffset: this.log.highWatermark };
    return { kind: 'applied', result: this.shares.apply(decodeShareChange(encodeShareCommand(change))!, 1, bounds) };
  }

  #check(delivery: Delivery): number[] {
    const offsets = delivery.ranges.flatMap(({ from, to }) => Array.from({ length: to - from }, (_, at) => from + at));
    const sent = delivery.records().flatMap((bytes) => readRecords(RecordBatch.at(bytes)!));
    const acquired = new Set(offsets);
    expect(sent.filter(({ offset }) => acquired.has(offset)).map(({ timestamp }) => timestamp)).toEqual(offsets);
    for (const offset of offsets) {
      const job = this.jobs[offset]!;
      assert(!job.isDone, `Job ${offset} runs again`);
      assert(job.dueMs <= Math.max(this.time.wallMs(), this.#latestMs[offset] ?? 0), `Job ${offset} is early`);
      if (!this.configs['share.key.ordering.enable'] || job.key === undefined) continue;
      for (const [at, other] of this.jobs.entries()) {
        if (other.key !== job.key || other === job || other.isDone || at < this.log.logStartOffset) continue;
        assert(!other.isStarted && !acquired.has(at), `Job ${offset} overlaps ${at}`);
        const isAhead = at < offset && (!other.isDelayed || (other.dueMs <= job.dueMs && !this.wasSetBack));
        assert(!isAhead, `Job ${offset} passes ${at}`);
      }
    }
    return offsets;
  }
}

const anyJob =
  ({ random }: Queue) =>
  () => ({
    key: random.pick([undefined, 'hot', `${random.below(30)}`, `${random.below(300)}`, undefined]),
    delayMs: random.pick([undefined, -500, 3_000, random.below(3_000), random.below(9_000), random.below(DAY_MS)]),
  });
const ACTIONS: ((queue: Queue, n: number) => unknown)[] = [
  (queue, n) => queue.add(1 + n, anyJob(queue)),
  (queue, n) => queue.add(n < 3 ? 150 : 3, anyJob(queue), n === 15 ? 100_000 : 0),
  (queue, n) => queue.fetch(1 + n),
  (queue, n) => queue.acknowledge(n < 3 ? 'reject' : 'release', 0.5),
  (queue, n) => queue.work(20 * n, n % 4 > 0),
  (queue, n) => queue.time.runFor(n),
  (queue, n) => queue.time.runFor(200 * n),
  (queue, n) => n < 8 && queue.failOver(n % 3),
  (queue, n) => n < 3 && queue.deleteRecords(10 * n + 1),
  (queue, n) => queue.jump([-4_000, 4_000, DAY_MS / 3][n] ?? 0),
  (queue, n) => Object.assign(queue, { isReadable: n > 2, isBucketDown: n % 4 === 3 }),
  (queue, n) => n < 4 && queue.tier(),
];

test('no job is early, lost or repeated, and those of a key run in order, through failovers and clock jumps', async () => {
  const options = fc.record({ seed: fc.nat(), isOrdered: fc.boolean(), waitingMax: fc.constantFrom(20, 200_000) });
  const steps = fc.array(fc.tuple(fc.nat(ACTIONS.length - 1), fc.nat(15)), { maxLength: 120, size: 'max' });
  const property = fc.property(options, steps, async (options, steps) => {
    const queue = new Queue(options);
    for (const [action, n] of steps) await ACTIONS[action]!(queue, n);
    Object.assign(queue, { isReadable: true, isBucketDown: false });
    queue.jump(2 * DAY_MS);
    for (let left = 500; left > 0 && queue.share.progress().lag > 0; left--) await queue.work(200);
    expect(queue.jobs.slice(queue.log.logStartOffset).filter(({ isDone }) => !isDone)).toEqual([]);
    const { accepted, dead, deleted } = queue.state.totals;
    expect(accepted + dead + deleted).toBe(queue.jobs.length);
    expect(queue.share.progress()).toMatchObject({ lag: 0, scheduled: 0, startOffset: queue.jobs.length });
  });
  await fc.assert(property, { numRuns: 60 });
});

test('delayed jobs are counted apart, take a block for thousands, and are delivered on time by the next leader', async () => {
  const queue = new Queue();
  for (let left = 20; left > 0; left--) queue.add(1_000, () => ({ delayMs: DAY_MS + queue.random.below(20_000) }));
  queue.add(3, () => ({}));
  await queue.time.runFor(1_000);
  expect(queue.share.progress()).toMatchObject({ lag: 3, scheduled: 20_000 });
  expect(queue.shares.encode().length).toBeLessThan(300);
  expect(await queue.work(200)).toHaveLength(3);
  queue.failOver();
  queue.jump(DAY_MS - 5_000);
  await queue.work(14_000);
  expect(queue.jobs.filter(({ isStarted, dueMs }) => !isStarted && dueMs < queue.time.wallMs() - 250)).toEqual([]);
});

test('a steady mix of short and long delays shares one block', async () => {
  const queue = new Queue();
  for (let left = 100; left > 0; left--) {
    queue.add(3, (at) => ({ delayMs: [100, 3_000, DAY_MS][at] }));
    await queue.work(200);
  }
  expect(queue.state.blocks.all).toHaveLength(1);
});

test('doctor names the job that holds up a partition, and a dead job frees its key', async () => {
  const queue = new Queue({ isOrdered: true, waitingMax: 10 });
  queue.add(30, (at) => ({ key: at < 29 ? 'user\n7' : 'other' }));
  expect(await queue.work(500, false)).toEqual([0]);
  expect([...schedulerFindings([queue.share])]).toMatchObject([
    {
      code: 'queue-held-up-by-key',
      cause: expect.stringContaining('One key has 19 jobs waiting for the one at offset 0'),
    },
  ]);
  expect(JSON.stringify([...schedulerFindings([queue.share])])).not.toContain('user');
  expect(waitingMs(queue.share)).toBe(500);
  void queue.share.acknowledge('worker', [{ ...spanOf(0), value: 'reject', failure: FAILURE }]);
  expect(await queue.work(500, false)).toEqual([1]);
  expect(await queue.work(5_000)).toHaveLength(28);
  expect([...schedulerFindings([queue.share])]).toEqual([]);
});

test('a key that fills the limit does not hold up an earlier delayed job', async () => {
  const queue = new Queue({ isOrdered: true, waitingMax: 100 });
  queue.add(500, (at) => (at === 0 ? { key: 'other', delayMs: 3_000 } : { key: 'hot' }));
  expect(await queue.work(3_200, false)).toEqual([1, 0]);
});

test.each([0, 3_000])(
  'jobs that became due in an outage start in order, if the time is unknown for %i ms',
  async (ms) => {
    const queue = new Queue({ isOrdered: true });
    for (let round = 0; round <= 20; round++)
      queue.add(200, (at) => ({ key: `${at}`, delayMs: round < 20 ? 9_000 - round : undefined }));
    await queue.time.runFor(1_000);
    queue.time.leap(DAY_MS);
    queue.knowsTime = ms === 0;
    queue.failOver();
    expect(await queue.work(ms)).toEqual([]);
    queue.knowsTime = true;
    expect(await queue.work(2_000, false)).toEqual(Array.from({ length: 200 }, (_, offset) => offset));
  },
);

test('a retry that compaction has removed is given up before its key goes on, so no other replica repeats it', async () => {
  const queue = new Queue({ isOrdered: true });
  Object.assign(queue.configs, { 'share.retry.backoff.ms': 2_000, 'share.retry.backoff.max.ms': 2_000 });
  for (const key of ['user', 'user']) queue.add(1, () => ({ key }));
  expect(await queue.work(200, false)).toEqual([0]);
  queue.acknowledge('release');
  await queue.time.runFor(200);
  queue.compactedTo = 1;
  queue.failOver();
  expect(await queue.work(1_000, false)).toEqual([1]);
  queue.compactedTo = 0;
  queue.failOver();
  expect(await queue.work(3_000, false)).toEqual([]);
});

test('a job that waits for its key ages, and one that waits for its time does not', async () => {
  const queue = new Queue({ isOrdered: true });
  queue.add(2, (at) => ({ key: 'user', delayMs: at === 0 ? DAY_MS : undefined }));
  await queue.work(500, false);
  queue.add(1, () => ({ key: 'user' }));
  await queue.work(1_000, false);
  expect(waitingMs(queue.share)).toBe(1_000);
});

test('doctor reports due jobs that cannot be read, and they are delivered afterwards', async () => {
  const queue = new Queue();
  queue.add(1, () => ({ delayMs: 5_000 }));
  await queue.time.runFor(1_000);
  queue.isReadable = false;
  await queue.time.runFor(20_000);
  expect([...schedulerFindings([queue.share])]).toMatchObject([
    { cause: 'Offset 0 of jobs-0 cannot be read: The bucket is away' },
  ]);
  queue.isReadable = true;
  expect(await queue.work(1_000)).toEqual([0]);
  expect([...schedulerFindings([queue.share])]).toEqual([]);
});

test.each([
  ['is still in its block', 5_000, 0],
  ['is due', 5_000, 6_000],
  ['has no delay', undefined, 0],
])('a job in an unavailable bucket that %s holds up no job on the disk', async (_, delayMs, waitMs) => {
  const queue = new Queue();
  queue.add(100, () => ({ delayMs }));
  await queue.time.runFor(100 + waitMs);
  queue.tier();
  queue.isBucketDown = true;
  queue.add(2, (at) => ({ delayMs: at === 0 ? undefined : 8_000 }));
  expect(await queue.work(10_000)).toEqual([100, 101]);
  queue.isBucketDown = false;
  expect(await queue.work(2_000)).toHaveLength(100);
});

test('a retry in an unavailable bucket holds up no retry on the disk', async () => {
  const queue = new Queue();
  for (let left = 2; left > 0; left--) {
    queue.tier();
    queue.add(1, () => ({}));
    await queue.work(200, false);
  }
  queue.isBucketDown = true;
  queue.acknowledge('release');
  expect(await queue.work(2_000)).toEqual([1]);
  queue.isBucketDown = false;
  expect(await queue.work(2_000)).toEqual([0]);
});

test('retries on the disk take turns while another waits for the bucket', async () => {
  const queue = new Queue();
  for (const count of [1, 3]) {
    queue.tier();
    queue.add(count, () => ({}));
    await queue.work(200, false);
  }
  queue.isBucketDown = true;
  queue.configs['share.retry.backoff.ms'] = 0;
  const delivered: number[] = [];
  for (let round = 0; round < 30; round++) {
    queue.acknowledge('release');
    await queue.time.runFor(30);
    delivered.push(...queue.fetch(1));
    await queue.time.runFor(30);
  }
  expect(new Set(delivered)).toEqual(new Set([1, 2, 3]));
});

test('ordered jobs that were added key by key do not need a read each', async () => {
  const queue = new Queue({ isOrdered: true });
  for (let key = 0; key < 70; key++) queue.add(20, () => ({ key: `${key}` }));
  await queue.time.runFor(1_000);
  queue.readCount = 0;
  // Each key has a batch of its own, and there are more of them than windows.
  for (let round = 0; round < 20; round++) {
    while (queue.share.locks.size < 70) await queue.work(20, false);
    queue.acknowledge('accept');
    await queue.time.runFor(20);
  }
  expect(queue.state.totals.accepted).toBe(1_400);
  expect(queue.readCount).toBeLessThanOrEqual(3 * 70);
});
