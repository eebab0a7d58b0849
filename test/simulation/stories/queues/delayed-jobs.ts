/** A delayed job is neither early nor lost, whatever happens while it waits. */
import { FLOOR_LEVEL } from '../../../../src/std/feature-level.ts';
import { WORK_SIZES } from '../../../../src/std/work-budgets.ts';
import { confirmRetention } from '../../cluster/confirm-retention.ts';
import { DAY_MS, HOUR_MS } from '../../cluster/queues/broker-clocks.ts';
import { formBackedUpCluster } from '../backed-up-stage.ts';
import { expectSame, recoverAll } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { TRANSACTION_PROPERTIES } from '../transaction-stage.ts';
import { DELAYS, JOBS, QueueStage, STEP_MS } from './queue-stage.ts';
import { restoreInto } from './recovered-queues.ts';

const OFTEN_RETAINED = { 'log.retention.check.interval.ms': '500' };
const SEGMENTED = { ...DELAYS, 'segment.bytes': '8192' };
/** Such a job fills a segment. */
const LARGE = { value: 'x'.repeat(6_000) };

/** Retention stops at a waiting job. With odd seeds, the group starts only after the job is due. */
async function retainDelayed(seed: number, limit: Readonly<Record<string, string>>): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, OFTEN_RETAINED);
  const stage = await QueueStage.form(cluster, {}, SEGMENTED);
  const hasStarted = seed % 2 === 0;
  const logStart = (): number => cluster.machinesOf(JOBS)[0]!.log.startOffset;
  for (const runAtMs of [undefined, stage.nowMs + 20 * DAY_MS, undefined, undefined])
    await stage.addJobs({ ...LARGE, runAtMs });
  if (hasStarted) await stage.work([0, 2, 3], 'accept');
  await cluster.configure(JOBS, limit);
  for (const [when, days] of [
    ['before', 10],
    ['after', 16],
  ] as const) {
    cluster.time.leap(days * DAY_MS);
    await cluster.time.runFor(2_000);
    expectSame(`The start of the log ${when} the job is due`, logStart(), 1);
    if (when === 'before' && 'retention.bytes' in limit) await stage.untilFinding('retention-waits-for-jobs');
  }
  await stage.work(hasStarted ? [1] : [1, 2, 3], 'accept');
  await cluster.until(() => logStart() > 1, STEP_MS, 'Retention keeps a finished job');
  await stage.expectNoFinding('retention-waits-for-jobs');
}

export const delayBeyondRetentionMs = (seed: number) => retainDelayed(seed, { 'retention.ms': '1000' });
export const delayBeyondRetentionBytes = (seed: number) =>
  retainDelayed(seed, { 'retention.ms': '-1', 'retention.bytes': '1' });

/**
 * A job is only in the bucket, which is down when the job is due. With odd seeds the group is ordered, and a new job of
 * the same key waits for it. Otherwise the new job passes.
 */
export async function delayedJobInBucket(seed: number): Promise<void> {
  const ordersByKey = seed % 2 === 1;
  const { cluster, backup } = await formBackedUpCluster(seed);
  const configs = { ...SEGMENTED, 'remote.storage.enable': 'true', 'local.retention.bytes': '0' };
  const stage = await new QueueStage(cluster, [JOBS]).open({ ordersByKey }, configs);
  for (const job of [{ key: 'a', runAtMs: stage.nowMs + HOUR_MS }, {}, {}]) await stage.addJobs({ ...LARGE, ...job });
  await stage.work([1, 2], 'accept');
  await cluster.time.runFor(5_000);
  backup.bucket.faults.unavailable = true;
  await stage.failOver();
  cluster.time.leap(HOUR_MS);
  await stage.untilFinding('queue-jobs-unreadable');
  await stage.addJobs({ key: 'a' });
  if (ordersByKey) await stage.takeNothing(await stage.newMember());
  else await stage.work([3], 'accept');
  backup.bucket.faults.unavailable = false;
  await stage.work([0], 'accept');
  if (ordersByKey) await stage.work([3], 'accept');
  await stage.expectNoFinding('queue-jobs-unreadable');
}

/** While a due job waits for the bucket, a later one on the disk runs on time. With odd seeds, the leader is new. */
export async function delayedJobPassesBucket(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed);
  const configs = { ...SEGMENTED, 'remote.storage.enable': 'true', 'local.retention.bytes': '0' };
  const stage = await new QueueStage(cluster, [JOBS]).open({}, configs);
  for (const job of [{ runAtMs: stage.nowMs + HOUR_MS }, {}, {}]) await stage.addJobs({ ...LARGE, ...job });
  await stage.work([1, 2], 'accept');
  await cluster.time.runFor(5_000);
  backup.bucket.faults.unavailable = true;
  if (seed % 2 === 1) await stage.failOver();
  cluster.time.leap(HOUR_MS);
  await stage.untilFinding('queue-jobs-unreadable');
  await stage.addJobs({ runAtMs: stage.nowMs + 5_000 });
  await stage.work([3], 'accept');
  backup.bucket.faults.unavailable = false;
  await stage.work([0], 'accept');
}

/** Three jobs become due while three ordinary ones wait. */
export async function dueJobsTakeTurns(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, { ordersByKey: seed % 2 === 1 }, DELAYS);
  await stage.takeNothing(await stage.newMember());
  const delayed = { runAtMs: stage.nowMs + 5_000 };
  await stage.addJobs(delayed, delayed, delayed, {}, {}, {});
  await cluster.time.runFor(7_000);
  for (const offset of [0, 3, 1, 4, 2, 5]) await stage.work([offset], 'accept');
}

/** Without a worker and without notes, the leader stops reading at a backlog of due jobs, and so has not seen the scheduled one after it. */
export async function dueJobsStayInLog(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  cluster.budgets = { sizes: { ...WORK_SIZES, jobsReadAhead: 2 }, raft: {}, overrides: {} };
  for (const node of cluster.nodes) node.highestFeatureLevel = FLOOR_LEVEL;
  const stage = await QueueStage.form(cluster, { ordersByKey: true }, DELAYS);
  await stage.takeNothing(await stage.newMember());
  await stage.addJobs(...Array.from({ length: 30 }, (_, at) => ({ key: `${at}`, runAtMs: stage.nowMs + 1_000 })));
  await stage.addJobs({ runAtMs: stage.nowMs + DAY_MS });
  await cluster.time.runFor(5_000);
  await stage.expectCounts({ waiting: 31 });
  for (let offset = 0; offset < 30; offset++) await stage.work([offset], 'accept');
  await stage.expectCounts({ waiting: 0, accepted: 30 });
}

/** Leaves a block whose middle job is finished. The others are due in 20 days. */
async function workOffPartOfBlock(stage: QueueStage): Promise<void> {
  await stage.addJobs(...[20 * DAY_MS, 3_000, 20 * DAY_MS].map((delayMs) => ({ runAtMs: stage.nowMs + delayMs })));
  await stage.work([1], 'accept');
  await stage.cluster.time.runFor(1_000);
}

async function workOffRestOfBlock(stage: QueueStage): Promise<void> {
  await stage.takeNothing(await stage.newMember(), 1_000);
  stage.cluster.time.leap(21 * DAY_MS);
  await stage.work([0, 2], 'accept');
  await stage.expectCounts({ waiting: 0, accepted: 3 });
}

export async function restoredDelays(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed);
  await workOffPartOfBlock(await new QueueStage(cluster, [JOBS]).open({}, DELAYS));
  await workOffRestOfBlock(await restoreInto(new StoryCluster(seed + 1), backup));
}

/** Two of three brokers lose their disks. They return empty. */
export async function recoveredDelays(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  cluster.ignoreHistory();
  await cluster.form();
  const stage = await new QueueStage(cluster).open({}, DELAYS);
  await workOffPartOfBlock(stage);
  const lost = cluster.nodes.slice(1);
  for (const node of lost) node.wipe(cluster.random);
  await cluster.time.runFor(3_000);
  await recoverAll(cluster, [2, 3]);
  for (const node of lost) node.start();
  await cluster.time.runFor(3_000);
  await workOffRestOfBlock(stage);
}

/** After its restart, the only survivor of a recovery knows no other clock. */
export async function delaysOfLoneSurvivor(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  cluster.ignoreHistory();
  await cluster.form();
  const stage = await new QueueStage(cluster).open({ ordersByKey: true }, DELAYS);
  const [survivor, ...lost] = cluster.nodes;
  for (const node of lost) node.wipe(cluster.random);
  await cluster.time.runFor(3_000);
  await recoverAll(cluster, [2, 3]);
  await stage.addJobs({ key: 'a', runAtMs: stage.nowMs - 10_000 }, { key: 'a' });
  survivor!.crash(cluster.random, false);
  survivor!.start();
  await cluster.time.runFor(5_000);
  await stage.heartbeat('join');
  await stage.work([0], 'accept');
  await stage.work([1], 'accept');
}

/** The leader's clock jumps ahead by 30 s, which is too little to be noticed, and then by 40 days. */
export async function delaysWithFastClock(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, OFTEN_RETAINED);
  const stage = await QueueStage.form(cluster, {}, { ...DELAYS, 'retention.ms': '1000' });
  const member = await stage.newMember();
  await stage.addJobs({ runAtMs: stage.nowMs + 10_000 });
  for (const byMs of [0, 30_000, 40 * DAY_MS]) {
    stage.leader.jumpClock(byMs);
    await stage.takeNothing(member, 1_500);
  }
  await stage.work([0], 'accept');
}

/** An aborted job lies within a block, which the next leader has to read. It neither runs nor holds its key. */
export async function abortedDelays(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, TRANSACTION_PROPERTIES);
  const stage = await QueueStage.form(cluster, { readsCommitted: true, ordersByKey: true }, DELAYS);
  const job = { key: 'a', runAtMs: stage.nowMs + HOUR_MS };
  for (const ending of ['commit', 'abort', 'commit'] as const) await stage.addTransaction(ending, job);
  await stage.takeNothing(await stage.newMember());
  await stage.failOver();
  cluster.time.leap(HOUR_MS);
  for (const offset of [0, 4]) await stage.work([offset], 'accept');
  await stage.untilFinished(6);
}

/** DeleteRecords takes a block's earliest job and one more. With odd seeds, another leader delivers the rest. */
export async function deletionWithinBlock(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, {}, DELAYS);
  await stage.addJobs(...[1, 4, 3, 2].map((hours) => ({ runAtMs: stage.nowMs + hours * HOUR_MS })));
  await stage.takeNothing(await stage.newMember());
  await stage.deleteBelow(2);
  if (seed % 2 === 1) await stage.failOver();
  await stage.untilFinished(2);
  cluster.time.leap(2 * HOUR_MS);
  await stage.work([3], 'accept');
  cluster.time.leap(HOUR_MS);
  await stage.work([2], 'accept');
  await stage.expectCounts({ waiting: 0, accepted: 2, deleted: 2 });
}

/** All clocks go back, and a new job is due before one that has left the block. That one must not become owed again. */
export async function delaysWithClocksSetBack(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, {}, DELAYS);
  const { nowMs } = stage;
  await workOffPartOfBlock(stage);
  for (const node of cluster.nodes) node.jumpClock(-30_000);
  await cluster.time.runFor(1_000);
  await stage.addJobs({ runAtMs: nowMs });
  await stage.takeNothing(await stage.newMember());
  await stage.failOver();
  cluster.time.leap(21 * DAY_MS);
  // The two blocks are read and promoted independently.
  await cluster.time.runFor(2_000);
  await stage.work([0, 2, 3], 'accept');
}

/** The topic gets delays while a fetch waits. */
export async function delaysTurnedOn(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, { backoffMs: 1_000 });
  await stage.add(1);
  await stage.work([0], 'release');
  const member = await stage.newMember();
  const fetched = member.fetch(stage.source(), 10, 500);
  await cluster.configure(JOBS, DELAYS);
  await stage.addJobs({ runAtMs: stage.nowMs + 4_000 });
  expectSame('The jobs of the waiting fetch', (await cluster.step(fetched)).jobs, []);
  await stage.work([0, 1], 'accept');
}

/** The job is older than the retention when it is backed up, and has been due for weeks when it is restored. */
export async function delaysRestoredLate(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed);
  const stage = await new QueueStage(cluster, [JOBS]).open({}, { ...DELAYS, 'retention.ms': '1000' });
  await stage.addJobs({ runAtMs: stage.nowMs + DAY_MS });
  await stage.takeNothing(await stage.newMember(), 5_000);
  const later = new StoryCluster(seed + 1, undefined, OFTEN_RETAINED);
  later.time.leap(30 * DAY_MS);
  const heir = await restoreInto(later, backup);
  await later.step(confirmRetention(later.client));
  await later.time.runFor(5_000);
  await heir.work([0], 'accept');
}
