import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KindNotes } from '../../../../broker/partition/jobs/kind-notes.ts';
import { OffsetRanges, spanOf } from '../../../../broker/partition/shares/offset-ranges.ts';
import { NO_DETAILS } from '../../../../broker/partition/shares/settlement.ts';
import { ShareState } from '../../../../broker/partition/shares/share-state.ts';
import { KIND, PASSES_PER_TURN, PRIORITIES, type Priority } from '../../../../kafka-protocol/job-kinds.ts';
import { assert, InvariantError } from '../../../../std/assert.ts';
import type { OffsetRange } from '../../../../std/offset-range.ts';
import { SeededRandom } from '../../../../std/seeded-random.ts';
import type { Lane } from './lanes.ts';
import { NEARLY_DUE_MAX, RUNS_MAX, SchedulerCore } from './scheduler-core.ts';
import type { Job, SchedulerEffect, SchedulerEvent } from './types.ts';

const DAY_MS = 86_400_000;

/** The plain model of a job. All of them are in one array, and every question is answered by a scan. */
interface ModelJob extends Job {
  /** For a job without a delay, the time of its arrival. */
  readonly dueMs: number;
  readonly addedMs: number;
  state: 'new' | 'running' | 'done' | 'gap' | 'tooLate' | 'cancelled';
  /** It was dead, and has been retried. */
  isRevived?: true;
}

interface NewJob {
  readonly key?: string | undefined;
  readonly delayMs?: number | undefined;
  readonly priority?: Priority;
  readonly isTick?: boolean;
  readonly isGap?: boolean;
}

const kindsOf = ({ key, runAtMs, priority, isTick, state }: ModelJob) =>
  KIND[priority] |
  (key === undefined ? KIND.keyless : KIND.keyed) |
  (runAtMs === undefined ? 0 : KIND.timed) |
  (isTick ? KIND.tick : 0) |
  (state === 'gap' ? KIND.unknown : 0);
const offsetsOf = (ranges: readonly OffsetRange[]) =>
  ranges.flatMap(({ from, to }) => Array.from({ length: to - from }, (_, at) => from + at));

/** Carries out the core's effects in any order and after any time, on the real replicated state. */
class World {
  readonly jobs: ModelJob[] = [];
  readonly state = new ShareState(1, 0);
  readonly notes = new KindNotes();
  readonly cancelled = new OffsetRanges<true>();
  readonly mismatches: number[] = [];
  readCount = 0;
  readonly random: SeededRandom;
  readonly options;
  core!: SchedulerCore;
  nowMs = 1_000_000;
  logStartOffset = 0;
  localStartOffset = 0;
  isBucketDown = false;
  #pending: SchedulerEffect[] = [];
  #proposedAtStart = 0;
  #timerMs = Number.POSITIVE_INFINITY;
  #inheritedCount = 0;

  constructor({
    seed = 1,
    isOrdered = false,
    lookahead = 4,
    blockedMax = 1_000,
    jobsPerBlock = 8,
    delayMaxMs = Infinity,
    hasNotes = false,
  } = {}) {
    this.random = new SeededRandom(seed);
    this.options = { isOrdered, lookahead, blockedMax, jobsPerBlock, delayMaxMs, hasNotes };
    this.failOver();
  }

  add(count: number, make: (at: number) => NewJob) {
    for (let at = 0; at < count; at++) {
      const { key, delayMs, isGap, priority = 'normal', isTick = false } = make(at);
      this.jobs.push({
        offset: this.jobs.length,
        key: this.options.isOrdered ? key : undefined,
        runAtMs: delayMs === undefined ? undefined : this.nowMs + delayMs,
        priority,
        isTick: isTick && delayMs === undefined,
        dueMs: this.nowMs + (delayMs ?? 0),
        addedMs: this.nowMs,
        state: isGap ? 'gap' : 'new',
      });
    }
    const kinds = this.jobs.slice(-count).reduce((all, job) => all | kindsOf(job), 0);
    if (this.options.hasNotes) this.notes.add({ from: this.jobs.length - count, to: this.jobs.length, kinds });
    this.#step({ kind: 'tick' });
  }

  cancel(chance: number) {
    for (const job of this.#present.filter(({ state }) => state === 'new' && this.random.chance(chance))) {
      job.state = 'cancelled';
      this.cancelled.set(spanOf(job.offset), true);
      this.state.noteCancelled(job.offset, job.runAtMs);
    }
  }

  get scheduledCount(): number {
    return this.core.scheduledCount(this.nowMs, this.cancelled, this.state.cancelledInBlocks.size);
  }

  /** The core gets a tick only if it has asked for one. */
  wait(forMs: number) {
    this.nowMs += forMs;
    if (this.nowMs < this.#timerMs) return;
    this.#timerMs = Number.POSITIVE_INFINITY;
    this.#step({ kind: 'tick' });
  }

  fetch(count: number): number[] {
    const taken: number[] = [];
    for (const { lane, countMax } of this.core.turns) {
      const takenMax = Math.min(count, taken.length + countMax);
      for (const offset of offsetsOf(lane.offsets.all)) {
        if (taken.length >= takenMax) break;
        const job = this.jobs[offset]!;
        assert(job.priority === lane.priority, `Job ${offset} is in the wrong lane`);
        this.take(offset, lane);
        if (job.state === 'cancelled') {
          this.#pending.push({ kind: 'skip', ranges: [spanOf(offset)] });
          continue;
        }
        assert(this.#mayStart(job), `The model does not let job ${offset} start`);
        job.state = 'running';
        this.#settle(spanOf(offset), 'leased');
        taken.push(offset);
      }
    }
    this.#step({ kind: 'tick' });
    return taken;
  }

  take(offset: number, lane: Lane) {
    this.core.take(spanOf(offset), lane);
  }

  finish(chance = 1) {
    const finished = this.jobs.filter(({ state }) => state === 'running' && this.random.chance(chance));
    for (const job of finished) {
      job.state = 'done';
      this.#settle(spanOf(job.offset), 'accepted');
    }
    this.#step({ kind: 'ended', ranges: finished.map(({ offset }) => spanOf(offset)) });
  }

  revive(chance: number) {
    const revived = this.#present.filter(({ state }) => state === 'done' && this.random.chance(chance));
    for (const job of revived) {
      assert(this.state.isFinished(job.offset, job.runAtMs), `The state still owes job ${job.offset}`);
      this.state.mark({ offset: job.offset, round: this.state.marks.roundOf(job.offset) }, 'retried', 0);
      Object.assign(job, { state: 'new', isRevived: true });
    }
    this.#inheritedCount += revived.length;
    this.#step({ kind: 'revived', ranges: revived.map(({ offset }) => spanOf(offset)) });
  }

  /** Completes pending effects, until so many are done or none is left that can be. */
  respond(count = 100_000) {
    for (let left = count; left > 0; left--) {
      const possible = this.#pending.filter((effect) => !this.#needsBucket(effect) || !this.isBucketDown);
      if (possible.length === 0) return;
      const effect = this.random.pick(possible);
      this.#pending.splice(this.#pending.indexOf(effect), 1);
      const event = this.#complete(effect);
      if (event !== undefined) this.#step(event);
    }
    assert(count < 100_000, 'The core never comes to rest');
  }

  /** Runs what the core offers, one fetch at a time, until it offers nothing. */
  drain(): number[] {
    const started: number[] = [];
    for (let before = -1; before < started.length || this.#pending.some(({ kind }) => kind === 'skip');) {
      before = started.length;
      this.finish();
      this.respond();
      started.push(...this.fetch(1 + this.random.below(8)));
    }
    return started;
  }

  deleteRecords(count: number) {
    this.logStartOffset = Math.min(this.logStartOffset + count, this.jobs.length);
    this.tier(0);
    this.state.moveLogStart(this.logStartOffset, 0);
    const ended = new OffsetRanges<true>();
    ended.set({ from: 0, to: this.logStartOffset }, true);
    for (const range of this.state.unfinished.all) ended.take(range);
    this.#step({ kind: 'ended', ranges: ended.all });
  }

  tier(count: number) {
    this.localStartOffset = Math.max(this.logStartOffset, Math.min(this.localStartOffset + count, this.jobs.length));
  }

  /** The old leader's proposals may be committed, although it never hears of that. */
  failOver() {
    for (const effect of this.#pending.splice(0)) if (this.random.chance(0.5)) this.#complete(effect);
    const { nextOffset, blocks, unfinished } = this.state;
    const started = unfinished.all.filter(({ value }) => value.outcome === 'leased');
    const unstarted = unfinished.all.filter(({ value }) => value.outcome !== 'leased');
    this.#inheritedCount = offsetsOf(unstarted).length;
    this.core = new SchedulerCore(
      { ...this.options, hasDelays: true, dueMsOf: ({ runAtMs }) => runAtMs },
      { nextOffset, blocks: blocks.all.map(({ value }) => value), started, unstarted },
    );
    this.#step({ kind: 'start' });
  }

  /** The jobs that are due and have not started. */
  get due(): number[] {
    const isDue = ({ state, dueMs }: ModelJob) => state === 'new' && dueMs <= this.nowMs;
    return this.#present.filter(isDue).map(({ offset }) => offset);
  }

  get #present(): ModelJob[] {
    return this.jobs.slice(this.logStartOffset);
  }

  /** The rules of the manual. A revived job waits for its key, but holds up nothing before its record is read. */
  #mayStart(job: ModelJob): boolean {
    const holdsUp = (other: ModelJob) =>
      other.state === 'running' ||
      (other.state === 'new' &&
        !other.isRevived &&
        other.offset >= this.logStartOffset &&
        other.offset < job.offset &&
        (other.runAtMs === undefined || other.dueMs <= job.dueMs));
    if (job.state !== 'new' || job.dueMs > this.nowMs || job.offset < this.logStartOffset) return false;
    return job.key === undefined || !this.jobs.some((other) => other.key === job.key && holdsUp(other));
  }

  #step(event: SchedulerEvent) {
    const { nowMs, logStartOffset, localStartOffset, core } = this;
    const situation = { ...this.options, nowMs, logStartOffset, localStartOffset, endOffset: this.jobs.length };
    for (const effect of core.step(event, {
      ...situation,
      runAtMaxMs: nowMs + this.options.delayMaxMs,
      monotonicMs: nowMs,
      hasRoomForCopies: true,
      notes: this.notes,
      cancelled: this.cancelled,
      bytesPerJob: 100,
    })) {
      if (effect.kind === 'setTimer') this.#timerMs = Math.min(this.#timerMs, nowMs + Math.min(effect.inMs, 1_000));
      else if (effect.kind === 'reportMismatch') this.mismatches.push(effect.found - effect.block.count);
      else if (effect.kind === 'reject') this.#reject(effect.ranges);
      else if (effect.kind === 'admit')
        for (const offset of offsetsOf(effect.ranges))
          assert(['new', 'cancelled'].includes(this.jobs[offset]!.state), `Job ${offset} returns`);
      else if (effect.kind !== 'skipRetries') this.#pending.push(effect);
      if (effect.kind === 'reschedule') this.#proposedAtStart = logStartOffset;
    }
    this.#checkMemory();
  }

  #reject(ranges: readonly OffsetRange[]) {
    for (const offset of offsetsOf(ranges)) {
      const job = this.jobs[offset]!;
      assert(
        ['new', 'cancelled'].includes(job.state) && job.runAtMs! - job.addedMs > this.options.delayMaxMs,
        `Job ${offset} is given up`,
      );
      job.state = 'tooLate';
      this.#settle(spanOf(offset), 'accepted');
    }
  }

  /** Each limit can be exceeded by the reads and promotions that were under way, and by the jobs that were nearly due. */
  #checkMemory() {
    const { lookahead, blockedMax, isOrdered } = this.options;
    const { ready, backlog, nearlyDueCount } = this.core;
    // With notes the core goes past jobs without keys, and those cost memory only as runs.
    const costs = (offset: number) => !this.options.hasNotes || this.jobs[offset]!.key !== undefined;
    const readyCount = ready.lanes.all.flatMap(({ offsets }) => offsetsOf(offsets.all)).filter(costs).length;
    const held = readyCount + ready.blocked.size + nearlyDueCount;
    const heldMax = (NEARLY_DUE_MAX + 6) * lookahead + (isOrdered ? blockedMax : 0) + this.#inheritedCount;
    assert(held <= heldMax, `The core holds ${held} jobs, and may hold ${heldMax}`);
    const runs = ready.lanes.rangeCount + backlog.rangeCount;
    assert(runs <= heldMax + RUNS_MAX * lookahead, `The core has ${runs} runs`);
    const reads = this.#pending.filter(({ kind }) => kind.startsWith('read'));
    assert(reads.length <= 24, `The core has ${reads.length} reads in flight`);
  }

  #needsBucket(effect: SchedulerEffect): boolean {
    if (effect.kind !== 'readNew' && effect.kind !== 'readBlock' && effect.kind !== 'readJobs') return false;
    const ranges = effect.kind === 'readJobs' ? effect.read.ranges : [effect.range];
    return offsetsOf(ranges).some((offset) => offset >= this.logStartOffset && offset < this.localStartOffset);
  }

  #complete(effect: SchedulerEffect): SchedulerEvent | undefined {
    if (effect.kind === 'readNew') {
      const { from } = effect.range;
      const to = Math.min(effect.range.to, from + 1 + this.random.below(effect.jobsMax));
      const jobs = this.#read([{ from, to }]);
      return { kind: 'didReadNew', records: { jobs, to, sizeBytes: 100 * jobs.length } };
    }
    if (effect.kind === 'readJobs')
      return { kind: 'didReadJobs', read: effect.read, jobs: this.#read(effect.read.ranges) };
    if (effect.kind === 'readBlock') {
      const all = this.#read([effect.range]);
      const jobs = all.flatMap(({ offset, runAtMs }) => (runAtMs ? [{ offset, runAtMs, isTransactional: false }] : []));
      return {
        kind: 'didReadBlock',
        block: effect.block,
        records: { range: effect.range, jobs, recordCount: all.length },
      };
    }
    if (effect.kind === 'reschedule') {
      const isApplied = this.#proposedAtStart === this.logStartOffset;
      if (isApplied) this.state.reschedule(effect.change, 0, this.cancelled);
      return { kind: 'didReschedule', isApplied };
    }
    if (effect.kind !== 'skip') return undefined;
    for (const range of effect.ranges) this.#settle(range, 'skipped');
    return { kind: 'ended', ranges: effect.ranges };
  }

  #read(ranges: readonly OffsetRange[]): Job[] {
    this.readCount += offsetsOf(ranges).length;
    return offsetsOf(ranges)
      .map((offset) => this.jobs[offset]!)
      .filter(({ offset, state }) => offset >= this.logStartOffset && state !== 'gap')
      .map(({ offset, runAtMs, key, priority, isTick }) => ({ offset, runAtMs, key, priority, isTick }));
  }

  #settle(range: OffsetRange, outcome: 'leased' | 'accepted' | 'skipped') {
    this.state.settle({ ...range, outcome, deliveries: 1, details: NO_DETAILS }, 0);
  }
}

const anyJob =
  ({ random, options }: World) =>
  () => ({
    key: random.pick([undefined, 'hot', `${random.below(5)}`, `${random.below(1_000)}`]),
    delayMs: random.pick([
      undefined,
      -500,
      1_000,
      3_000,
      random.below(3_000),
      random.below(9_000),
      random.below(DAY_MS),
    ]),
    priority: options.hasNotes ? random.pick(PRIORITIES) : 'normal',
    isTick: random.chance(0.05),
    isGap: random.chance(0.05),
  });
const anyOptions = fc.record({
  seed: fc.nat(),
  isOrdered: fc.boolean(),
  lookahead: fc.constantFrom(1, 4, 50),
  blockedMax: fc.constantFrom(3, 1_000),
  jobsPerBlock: fc.constantFrom(2, 16, 4_096),
  hasNotes: fc.boolean(),
});
const ACTIONS: ((world: World, n: number) => unknown)[] = [
  (world, n) => world.add(1 + n, anyJob(world)),
  (world, n) => world.add(n < 2 ? 100 : 1, (at) => ({ key: `${n} ${at}`, delayMs: n % 2 ? 1_000 : -1 })),
  (world, n) => {
    const priority = world.options.hasNotes ? PRIORITIES[n % 3]! : 'normal';
    if (n < 6)
      for (const count of [70, 70]) world.add(count, (at) => ({ priority, key: n < 3 ? `${at % 7}` : undefined }));
  },
  (world, n) => n < 8 && world.cancel(n / 30),
  (world, n) => world.respond(1 + (n % 3)),
  (world, n) => world.respond(10 * n),
  (world, n) => world.fetch(1 + n),
  (world) => world.finish(0.5),
  (world, n) => world.wait(n === 0 ? DAY_MS / 3 : 20 * n * n),
  (world, n) => n < 6 && world.failOver(),
  (world, n) => n < 3 && world.deleteRecords(10 * n + 1),
  (world, n) => world.revive(n / 40),
  (world, n) => world.tier(n),
  (world, n) => Object.assign(world, { isBucketDown: n < 5 }),
  (world, n) => n < 4 && expectAllDueToRun(world),
];

/** Once its reads succeed and its workers keep up, the core has started every job that is due in the model. */
function expectAllDueToRun(world: World) {
  world.isBucketDown = false;
  // While too many jobs are nearly due, no further ones are read.
  do {
    world.wait(2_000);
    world.drain();
  } while (world.core.nearlyDueCount >= NEARLY_DUE_MAX * world.options.lookahead);
  expect(world.due).toEqual([]);
}

test('the core starts the same jobs as a model that keeps all of them in memory, and holds only a few', async () => {
  const steps = fc.array(fc.tuple(fc.nat(ACTIONS.length - 1), fc.nat(15)), { maxLength: 150, size: 'max' });
  const delayLimits = fc.constantFrom(Infinity, Infinity, 4_000, DAY_MS / 2);
  const property = fc.property(anyOptions, delayLimits, steps, (options, delayMaxMs, steps) => {
    const world = new World({ ...options, delayMaxMs });
    for (const [action, n] of steps) ACTIONS[action]!(world, n);
    expectAllDueToRun(world);
    for (const { offset, runAtMs, state } of world.jobs.slice(world.logStartOffset))
      if (state !== 'gap' && state !== 'cancelled')
        expect(world.state.isFinished(offset, runAtMs)).toBe(state === 'done' || state === 'tooLate');
    const waiting = world.jobs.slice(world.logStartOffset).filter(({ state }) => state === 'new');
    if (world.core.nextOffset === world.jobs.length) expect(world.scheduledCount).toBe(waiting.length);
    world.wait(DAY_MS);
    expectAllDueToRun(world);
    expect(world.state.startOffset).toBe(world.jobs.length);
    expect(world.mismatches).toEqual([]);
  });
  await fc.assert(property, { numRuns: 200 });
});

test('jobs of one kind that arrive without end do not starve a job of another kind', async () => {
  const delays = fc.constantFrom(undefined, -500, 1_000, 3_000);
  const property = fc.property(anyOptions, delays, delays, (options, floodDelayMs, delayMs) => {
    const world = new World(options);
    const flood = (count: number) => world.add(count, () => ({ key: `${world.jobs.length}`, delayMs: floodDelayMs }));
    const runOne = () => {
      flood(2);
      world.wait(500);
      world.respond();
      world.finish();
      return world.fetch(1);
    };
    flood(30);
    for (let left = 10; left > 0; left--) runOne();
    const offset = world.jobs.length;
    world.add(1, () => ({ key: 'other', delayMs }));
    // It waits for its time and for the jobs before it, each of which the other queues may precede.
    const fetchesMax = 3 * (offset + 3_000 / 500 + 1);
    let fetches = 0;
    while (fetches <= fetchesMax && !runOne().includes(offset)) fetches++;
    expect(fetches).toBeLessThanOrEqual(fetchesMax);
  });
  await fc.assert(property, { numRuns: 100 });
});

const BACKLOGS = [false, true].flatMap((isOrdered) => [false, true].map((failsOver) => ({ isOrdered, failsOver })));

test.each(BACKLOGS)(
  'urgent jobs, due ones and ticks pass a backlog that is not read: %o',
  ({ isOrdered, failsOver }) => {
    const world = new World({ isOrdered, lookahead: 10, hasNotes: true });
    world.add(1_000, (at) => ({ key: `${at}` }));
    world.add(3, (at) => [{ delayMs: 5_000 }, { isTick: true }, { priority: 'high' as const }][at]!);
    world.respond();
    if (failsOver) world.failOver();
    world.wait(5_000);
    const started = Array.from({ length: 4 }, () => {
      world.respond();
      return world.fetch(1)[0];
    });
    expect(started).toEqual([1_002, 1_000, 1_001, 0]);
    expect(world.readCount).toBeLessThan(100);
    expectAllDueToRun(world);
  },
);

test('an urgent job stays behind the backlog of an ordered group if it has a key', () => {
  const world = new World({ isOrdered: true, lookahead: 10, hasNotes: true });
  world.add(200, (at) => ({ key: `${at}` }));
  world.add(1, () => ({ key: '199', priority: 'high' }));
  expect(world.drain().slice(-2)).toEqual([199, 200]);
});

test.each([undefined, 5_000])('each priority leaves the lower ones a share, with the delay %s', (delayMs) => {
  const world = new World({ lookahead: 10, jobsPerBlock: 100, hasNotes: true });
  for (const priority of PRIORITIES.toReversed()) world.add(200, () => ({ priority, delayMs }));
  world.respond();
  world.wait(5_000);
  world.respond();
  const started = Array.from({ length: 10 * (PASSES_PER_TURN + 2) }, () => world.jobs[world.fetch(1)[0]!]!.priority);
  expect(PRIORITIES.map((priority) => started.filter((each) => each === priority).length)).toEqual([150, 10, 10]);
});

test('beyond its limit on runs, the core says so and goes on as the backlog shrinks', () => {
  const world = new World({ lookahead: 10, hasNotes: true });
  world.add(400, (at) => ({ priority: at % 2 ? 'low' : 'normal' }));
  world.add(1, () => ({ priority: 'high' }));
  world.respond();
  expect(world.core.isOutOfRuns).toBe(true);
  expectAllDueToRun(world);
  expect(world.core.isOutOfRuns).toBe(false);
});

test('a backlog of due jobs and a backlog of ordinary ones take turns', () => {
  const world = new World({ lookahead: 10 });
  world.add(100, () => ({ delayMs: 5_000 }));
  world.respond();
  world.add(100, () => ({}));
  world.wait(5_000);
  const kinds = Array.from({ length: 200 }, () => {
    world.respond();
    return world.fetch(1)[0]! < 100 ? 'due' : 'ordinary';
  });
  expect(kinds).toEqual(Array.from({ length: 100 }, () => ['due', 'ordinary']).flat());
});

test('jobs that were due before the leader read them take turns with ordinary ones too', () => {
  const world = new World({ lookahead: 50 });
  world.add(10, (at) => ({ delayMs: at < 5 ? -500 : undefined }));
  world.respond();
  expect(Array.from({ length: 10 }, () => world.fetch(1)[0])).toEqual([0, 5, 1, 6, 2, 7, 3, 8, 4, 9]);
});

test('an overdue job that waits for an earlier one in a block is not counted as scheduled', () => {
  const world = new World({ isOrdered: true, lookahead: 50 });
  world.add(1, () => ({ delayMs: 5_000 }));
  world.respond();
  world.tier(1);
  world.isBucketDown = true;
  world.wait(4_000);
  world.add(3, () => ({ delayMs: 1_500 }));
  world.respond();
  expect(world.scheduledCount).toBe(4);
  world.wait(2_000);
  expect([world.core.nearlyDueCount, world.scheduledCount]).toEqual([3, 0]);
});

test.each([-500, 1_000, 3_000])('without a worker, ordered jobs with a delay of %i ms stay in the log', (delayMs) => {
  const world = new World({ isOrdered: true, lookahead: 10, blockedMax: 10, jobsPerBlock: 100 });
  for (let left = 100; left > 0; left--) {
    world.add(20, () => ({ key: `${world.jobs.length}`, delayMs }));
    world.respond();
    world.wait(500);
  }
  const { lanes } = world.core.ready;
  expect(lanes.sizeOf('log') + lanes.sizeOf('block') + world.core.nearlyDueCount).toBeLessThanOrEqual(70);
  expectAllDueToRun(world);
});

test.each([
  ['the same leader', false],
  ['a new leader', true],
])('with %s, jobs in an unavailable bucket hold up none on the disk', (_, failsOver) => {
  const world = new World({ lookahead: 50 });
  world.add(30, (at) => ({ delayMs: at % 2 ? 5_000 : 1_000 }));
  world.respond();
  world.tier(30);
  world.isBucketDown = true;
  world.add(20, (at) => ({ delayMs: at % 2 ? 6_000 : undefined }));
  world.respond();
  if (failsOver) world.failOver();
  const started = Array.from({ length: 10 }, () => {
    world.wait(1_000);
    return world.drain();
  });
  expect(started.flat().filter((offset) => offset >= 30)).toHaveLength(20);
  expectAllDueToRun(world);
  expect(world.jobs.filter(({ state }) => state !== 'done')).toEqual([]);
});

test('jobs that are too far ahead are given up, and neither split a block nor return once the limit has passed them', () => {
  const world = new World({ lookahead: 50, jobsPerBlock: 100, delayMaxMs: 60_000 });
  for (let left = 10; left > 0; left--) {
    world.add(2, (at) => ({ delayMs: at === 0 ? 50_000 : 70_000 }));
    world.respond();
  }
  expect([world.state.blocks.rangeCount, world.state.deferredCount]).toEqual([1, 10]);
  world.wait(20_000);
  world.add(1, () => ({ delayMs: 55_000 }));
  world.respond();
  world.failOver();
  world.wait(60_000);
  expect(world.drain().sort((a, b) => a - b)).toEqual(Array.from({ length: 11 }, (_, at) => 2 * at));
  expect([world.state.startOffset, world.mismatches]).toEqual([21, []]);
});

test('a block that differs from the log without a reason is reported, and the jobs of the log run', () => {
  const world = new World({ lookahead: 50 });
  world.add(4, () => ({ delayMs: 5_000 }));
  world.respond();
  const { value: block } = world.state.blocks.first!;
  world.state.blocks.set(block, { ...block, count: block.count - 1 });
  world.failOver();
  world.wait(5_000);
  expect(world.drain()).toHaveLength(4);
  expect(world.mismatches).toEqual([1]);
});

test('an aborted job that is both unfinished and owed by a block runs once when it becomes visible', () => {
  const world = new World({ lookahead: 50 });
  world.add(3, () => ({ delayMs: 5_000 }));
  const [first, , last] = world.jobs.map(({ offset, dueMs }) => ({ offset, runAtMs: dueMs }));
  const blocks = [{ from: 0, to: 3, count: 2, first: first!, lastMs: last!.runAtMs }];
  world.state.reschedule({ blocks, deferred: [spanOf(0), spanOf(2)], promoted: [], deleted: 0 }, 0);
  world.failOver();
  world.respond();
  world.wait(5_000);
  expect(world.drain()).toEqual([0, 1, 2]);
});

test('the core stops at a job that is taken twice, or read twice', () => {
  const world = new World();
  world.add(1, () => ({}));
  world.respond();
  world.fetch(1);
  expect(() => world.take(0, world.core.ready.lanes.of('normal', 'immediate'))).toThrow(InvariantError);
  const core = new SchedulerCore(
    { hasDelays: false, isOrdered: true, jobsPerBlock: 8, dueMsOf: ({ runAtMs }) => runAtMs },
    { nextOffset: 0, blocks: [], started: [], unstarted: [] },
  );
  const offsets = { logStartOffset: 0, localStartOffset: 0, endOffset: 2, runAtMaxMs: Infinity };
  const limits = { lookahead: 9, blockedMax: 9, hasRoomForCopies: true, bytesPerJob: 1 };
  const situation = { ...offsets, ...limits, nowMs: 0, monotonicMs: 0, notes: world.notes, cancelled: world.cancelled };
  expect(core.step({ kind: 'start' }, situation)).toEqual([{ kind: 'readNew', range: { from: 0, to: 2 }, jobsMax: 9 }]);
  const job = { offset: 0, runAtMs: undefined, key: 'key', priority: 'normal', isTick: false } as const;
  const records = { jobs: [job, job], to: 2, sizeBytes: 0 };
  expect(() => core.step({ kind: 'didReadNew', records }, situation)).toThrow(InvariantError);
});
