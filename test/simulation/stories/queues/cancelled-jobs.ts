/** Cancelled jobs and successors through failovers, late requests, moves, a restore and new partitions. */

import { movePartitions } from '../../../../src/client/admin/move-partitions.ts';
import { planReplacement, replaceJob } from '../../../../src/client/operations/jobs/replace-job.ts';
import { setPartitionCount } from '../../../../src/client/topics.ts';
import type { CancelJobError, OpenQueue } from '../../../../src/queue/queue.d.cts';
import { FLOOR_LEVEL } from '../../../../src/std/feature-level.ts';
import { QUEUE_GROUP } from '../../cluster/queues/queue-plan.ts';
import { WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { formBackedUpCluster } from '../backed-up-stage.ts';
import { clientOf, expectSame } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { openJobs } from './job-ids.ts';
import { DELAYS, JOBS, QueueStage, STEP_MS } from './queue-stage.ts';
import { restoreInto } from './recovered-queues.ts';

const HOUR_MS = 3_600_000;
const DELAY_MS = 20_000;

/** Without the oracle, which hears of cancellations only in whole-cluster seeds. */
async function form(seed: number, rules = {}): Promise<{ cluster: StoryCluster; stage: QueueStage; queue: OpenQueue }> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  const stage = await new QueueStage(cluster).open(rules, DELAYS);
  return { cluster, stage, queue: await openJobs(cluster) };
}

/** Leaves offsets 2 and 4 to run. */
async function cancelSome(stage: QueueStage): Promise<void> {
  const { cluster } = stage;
  const queue = await openJobs(cluster);
  await stage.takeNothing(await stage.newMember());
  const delays = { waiting: 0, 'in a block': DELAY_MS, kept: 0, moved: DELAY_MS };
  await cluster.step(queue.add(Object.entries(delays).map(([id, delayMs]) => ({ id, value: id, delayMs }))));
  await cluster.time.runFor(500);
  const outcomes = await cluster.step(Promise.all([queue.cancel('waiting'), queue.cancel('in a block')]));
  expectSame('The outcomes', outcomes, ['cancelled', 'cancelled']);
  await cluster.step(queue.add({ id: 'moved', value: 'new', delayMs: DELAY_MS, replace: true }));
  await cluster.time.runFor(500);
  const { waiting, scheduled } = await cluster.step(queue.counts(QUEUE_GROUP));
  expectSame('The waiting and the scheduled jobs', [waiting, scheduled], [1, 1]);
  await cluster.step(queue.close());
}

async function expectTheRest(stage: QueueStage): Promise<void> {
  await stage.work([2], 'accept');
  await stage.cluster.time.runFor(DELAY_MS);
  await stage.work([4], 'accept');
  await stage.takeNothing(await stage.newMember());
  await stage.untilFinished(5);
}

async function cancelledMoveAndRestart(seed: number): Promise<void> {
  const { cluster, stage } = await form(seed);
  await cancelSome(stage);
  const joined = await cluster.join();
  await cluster.step(movePartitions(clientOf(cluster), JOBS, [{ partitionIndex: 0, replicas: [joined.brokerId] }]));
  await cluster.until(() => stage.leader === joined, STEP_MS, 'The new replica does not lead');
  await cluster.step(joined.stop());
  joined.start();
  await cluster.until(() => stage.leader === joined, STEP_MS, 'The replica does not lead again');
  await expectTheRest(stage);
}

async function cancelledAfterRestore(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed);
  await cancelSome(await new QueueStage(cluster).open({}, DELAYS));
  await cluster.time.runFor(2_500);
  const heir = await restoreInto(new StoryCluster(seed + 1), backup);
  const queue = await openJobs(heir.cluster);
  const { waiting, scheduled } = await heir.cluster.step(queue.counts(QUEUE_GROUP));
  expectSame('The jobs', [waiting, scheduled], [1, 1]);
  await heir.cluster.time.runFor(cluster.time.wallMs() - heir.cluster.time.wallMs());
  await expectTheRest(heir);
}

/** Each cancellation races with a fetch, and sometimes the leader loses power. The caller hears whether the job has started. */
async function cancelRacesWithFetch(seed: number): Promise<void> {
  const { cluster, stage, queue } = await form(seed);
  const { time, random } = cluster;
  const started = new Set<number>();
  const process = new WorkerProcess(cluster.client.options);
  await cluster.step(
    process.start({ topic: JOBS, concurrency: 100 }, ({ offset }) => {
      started.add(offset);
      return process.sleep(50);
    }),
  );
  const [cancelled, running]: [number[], number[]] = [[], []];
  const other = await openJobs(cluster);
  for (let offset = 0; offset < 60; offset++) {
    await cluster.step(Promise.all([other.get('any'), cluster.client.sleep(100)]));
    const added = queue.add({ id: `${offset}`, value: '' });
    const outcome = cluster.client.sleep(random.next() * 12).then(() => other.cancel(`${offset}`, { offset }));
    const failsOver = offset % 20 === 19;
    if (failsOver) {
      const { leader } = stage;
      await time.runFor(random.next() * 8);
      await stage.failOver();
      leader.start();
    }
    const [result] = await cluster.step(Promise.all([outcome, added]));
    if (result === 'cancelled') cancelled.push(offset);
    else if (result === 'running' && !failsOver) running.push(offset);
  }
  await stage.untilFinished(60);
  expectSame(
    'The cancelled jobs that have started',
    cancelled.filter((offset) => started.has(offset)),
    [],
  );
  expectSame(
    'The running jobs that have not started',
    running.filter((offset) => !started.has(offset)),
    [],
  );
  expectSame('Both sides have won', [cancelled.length > 0, running.length > 0], [true, true]);
}

/** The response to a cancellation is lost, and another process adds a new job before the request is repeated. */
async function repeatedCancel(seed: number): Promise<void> {
  const { cluster, stage, queue: other } = await form(seed);
  const process = new WorkerProcess(cluster.client.options);
  const queue = await openJobs(cluster, process);
  const { offset } = await cluster.step(queue.add({ id: 'a', value: 'old' }));
  await cluster.step(queue.get('a'));
  const member = await stage.newMember();
  const jobs = await stage.take(member, [offset]);
  const outcome = queue.cancel('a');
  const isCancelled = (): boolean => cluster.machinesOf(JOBS).some(({ jobs }) => jobs.cancelled.offsets.size > 0);
  await cluster.until(isCancelled, STEP_MS, 'The job is not cancelled');
  process.resetConnections();
  await stage.acknowledge(member, jobs, 'accept');
  await cluster.step(other.add({ id: 'a', value: 'new' }));
  expectSame('The outcomes', await cluster.step(Promise.all([outcome, queue.cancel('a', { offset })])), [
    'running',
    'not-found',
  ]);
  await stage.work([1], 'accept');
}

/** The outage outlasts the call, and another process adds a new job before it is repeated. */
async function cancelRetriedAfterOutage(seed: number): Promise<void> {
  const { cluster, stage, queue: other } = await form(seed);
  const process = new WorkerProcess(cluster.client.options);
  const queue = await openJobs(cluster, process);
  await cluster.step(queue.add({ id: 'a', value: 'old' }));
  const failed = queue.cancel('a').catch((error: CancelJobError) => error);
  const isCancelled = (): boolean => cluster.machinesOf(JOBS).some(({ jobs }) => jobs.cancelled.offsets.size > 0);
  await cluster.until(isCancelled, STEP_MS, 'The job is not cancelled');
  await cluster.settle(process.stall(40_000), 2 * STEP_MS, 'The outage does not end');
  await cluster.step(other.add({ id: 'a', value: 'new' }));
  const error = await cluster.step(failed);
  expectSame('The outcome', typeof error === 'string' ? error : await cluster.step(error.retry()), 'cancelled');
  await stage.work([1], 'accept');
}

/** An operator changes jobs that have meanwhile started, been replaced, or still wait. */
async function changedAtLastMoment(seed: number): Promise<void> {
  const { cluster, stage, queue } = await form(seed);
  const ids = ['started', 'replaced', 'waiting'];
  const delayOf = (id: string): number => (id === 'started' ? 0 : HOUR_MS);
  await cluster.step(queue.add(ids.map((id) => ({ id, value: id, delayMs: delayOf(id), idWindowMs: HOUR_MS }))));
  const planOf = (id: string) =>
    planReplacement(clientOf(cluster), { topic: JOBS, id, key: null }, { due: stage.nowMs });
  const plans = await cluster.step(Promise.all(ids.map(planOf)));
  await stage.work([0], 'accept');
  await cluster.step(queue.add({ id: 'replaced', value: 'newer', delayMs: HOUR_MS, replace: true }));
  const results = await cluster.step(Promise.allSettled(plans.map(replaceJob)));
  expectSame(
    'The changes',
    results.map(({ status }) => status),
    ['rejected', 'rejected', 'fulfilled'],
  );
  await stage.work([4], 'accept');
  expectSame('A duplicate', (await cluster.step(queue.add({ id: 'waiting', value: 'again' }))).isDuplicate, true);
}

async function cancelledInBackoff(seed: number): Promise<void> {
  const { cluster, stage, queue } = await form(seed, { ordersByKey: true, backoffMs: HOUR_MS });
  await cluster.step(queue.add(['failed', 'running', 'last'].map((id) => ({ id, key: 'key', value: id }))));
  await stage.work([0], 'release');
  await cluster.step(queue.cancel('failed', { key: 'key' }));
  const member = await stage.newMember();
  const jobs = await stage.take(member, [1]);
  expectSame('The outcome', await cluster.step(queue.cancel('running', { key: 'key' })), 'running');
  await stage.acknowledge(member, jobs, 'release');
  await stage.work([2], 'accept');
}

/** The member is not a worker, so only the partition's ids make its lock a lease. */
async function successorThroughFailover(seed: number): Promise<void> {
  const { cluster, stage, queue } = await form(seed, { lockMs: 10_000 });
  const add = (value: string, replace = false) => cluster.step(queue.add({ id: 'a', value, replace }));
  await add('first');
  const member = await stage.newMember();
  const jobs = await stage.take(member, [0]);
  expectSame('The successor', await add('second'), {
    partition: 0,
    offset: 1,
    isDuplicate: false,
    followsRunningJob: true,
  });
  await stage.takeNothing(await stage.newMember());
  await stage.acknowledge(member, jobs, 'accept');
  await stage.take(await stage.newMember(), [1]);
  await add('third');
  await add('fourth', true);
  const { leader } = stage;
  for (const node of cluster.nodes) await cluster.step(node.stop());
  for (const node of cluster.nodes) node.start();
  await cluster.until(() => stage.leader !== undefined, STEP_MS, 'No leader is elected');
  await stage.takeNothing(await stage.newMember(), 2_000);
  await cluster.until(() => stage.leader === leader, STEP_MS, 'The preferred replica does not lead');
  await stage.work([3], 'accept');
  await stage.untilFinished(4);
}

async function growthKeepsIds(seed: number): Promise<void> {
  const { cluster, queue } = await form(seed);
  const grow = () =>
    setPartitionCount(clientOf(cluster), JOBS, 4).then(
      () => 'grown',
      () => 'rejected',
    );
  await cluster.step(queue.add({ id: 'first', value: '' }));
  expectSame('The growth', await cluster.step(grow()), 'rejected');
  await cluster.step(queue.cancel('first'));
  const jobs = Array.from({ length: 8 }, (_, at) => ({ id: `${at}`, value: '' }));
  const added = cluster.client.sleep(cluster.random.next() * (seed % 2 ? 30 : 500)).then(() => queue.add(jobs));
  await cluster.step(Promise.all([grow(), added]));
  const again = await cluster.step((await openJobs(cluster)).add(jobs));
  expectSame(
    'The jobs that are stored twice',
    again.filter(({ isDuplicate }) => !isDuplicate),
    [],
  );
}

/** A replica of the latest release would stop at the new entries. */
async function cancelAtFloorLevel(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  for (const node of cluster.nodes) node.highestFeatureLevel = FLOOR_LEVEL;
  const stage = await QueueStage.form(cluster, {}, DELAYS);
  const queue = await openJobs(cluster);
  const job = { id: 'a', value: 'a' };
  await cluster.step(queue.add(job));
  await stage.take(await stage.newMember(), [0]);
  expectSame('The second job', (await cluster.step(queue.add(job))).isDuplicate, true);
  const calls = [queue.cancel('a'), queue.add({ ...job, replace: true }), queue.add({ value: '', priority: 'high' })];
  for (const message of await cluster.step(Promise.all(calls.map((call) => call.then(String, String)))))
    expectSame(`The level in "${message}"`, message.includes('needs feature level'), true);
  expectSame(
    'The notes',
    cluster.machinesOf(JOBS).flatMap(({ jobs }) => jobs.notes.all),
    [],
  );
}

export const CANCEL_STORIES = {
  cancelAtFloorLevel,
  cancelledAfterRestore,
  cancelledInBackoff,
  cancelledMoveAndRestart,
  cancelRacesWithFetch,
  changedAtLastMoment,
  cancelRetriedAfterOutage,
  growthKeepsIds,
  repeatedCancel,
  successorThroughFailover,
};
