/** With default configs, retention keeps a worker's unfinished jobs and open dead letters, up to the broker's limit. */

import { raiseFeatureLevel } from '../../../../src/client/feature-level.ts';
import { openJobGroup } from '../../../../src/client/operations/jobs/ask-jobs.ts';
import { handleDeadJobs } from '../../../../src/client/operations/jobs/handle-dead-jobs.ts';
import { RejectJobError } from '../../../../src/queue/job-errors.ts';
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL } from '../../../../src/std/feature-level.ts';
import { DAY_MS } from '../../cluster/queues/broker-clocks.ts';
import { DEAD_LETTERS, QUEUE_GROUP } from '../../cluster/queues/queue-plan.ts';
import { WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { clientOf, expectSame } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { ENABLED, JOBS, QueueStage, STEP_MS } from './queue-stage.ts';

const OFTEN_RETAINED = { 'log.retention.check.interval.ms': '500' };
const SEGMENTED = { 'segment.bytes': '8192' };
/** Such a job fills a segment. */
const LARGE = { value: 'x'.repeat(6_000) };

async function formed(seed: number, properties = {}): Promise<QueueStage> {
  const cluster = new StoryCluster(seed, undefined, { ...OFTEN_RETAINED, ...properties });
  await cluster.form();
  await cluster.createTopic(DEAD_LETTERS, [ENABLED]);
  await cluster.configure(DEAD_LETTERS, SEGMENTED);
  return new QueueStage(cluster).open({ deadLetters: 'copies' }, SEGMENTED);
}

async function addLarge(stage: QueueStage, count: number): Promise<void> {
  for (let left = count; left > 0; left--) await stage.addJobs(LARGE);
}

/** Adds jobs, and lets a production worker finish them and stop. */
async function runWorker(stage: QueueStage, count: number, outcome: 'accept' | 'reject'): Promise<void> {
  const { cluster } = stage;
  await addLarge(stage, count);
  const { worker } = await cluster.step(
    new WorkerProcess(cluster.client.options).start({ topic: JOBS }, async () => {
      if (outcome === 'reject') throw new RejectJobError('No such mailbox');
    }),
  );
  await stage.untilFinished(cluster.machinesOf(JOBS)[0]!.log.endOffset);
  await cluster.step(worker!.stop());
}

async function handle({ cluster }: QueueStage, how: 'retried' | 'discarded', offset: number): Promise<void> {
  const client = clientOf(cluster);
  const selection = { jobs: [{ topic: JOBS, partition: 0, offset }] };
  const options = { how, selection, isDryRun: false, signal: new AbortController().signal };
  const group = await cluster.step(openJobGroup(client, QUEUE_GROUP));
  expectSame('The handled jobs', (await cluster.step(handleDeadJobs(client, group, options))).jobs, 1);
}

async function expectStart({ cluster }: QueueStage, topic: string, offset: number): Promise<void> {
  await cluster.time.runFor(3_000);
  const starts = cluster.machinesOf(topic).map(({ log }) => log.startOffset);
  expectSame(`The start of ${topic}`, Math.max(...starts), offset);
}

/** The group is a worker's also after a failover. A retention that is chosen for the topic still deletes. */
export async function stoppedWorkerKeepsJobs(seed: number): Promise<void> {
  const stage = await formed(seed, { 'log.retention.bytes': seed % 2 === 0 ? '-1' : '10000' });
  await runWorker(stage, 1, 'accept');
  await addLarge(stage, 3);
  await stage.failOver();
  stage.cluster.time.leap(400 * DAY_MS);
  await expectStart(stage, JOBS, 1);
  await stage.expectNoFinding('queue-near-retention');
  await stage.work([1], 'accept');
  await expectStart(stage, JOBS, 2);
  await stage.cluster.configure(JOBS, { 'retention.ms': `${300 * DAY_MS}` });
  await stage.untilFinished(4);
  await stage.expectCounts({ accepted: 2, deleted: 2 });
}

/** As on Kafka, the group of another client keeps neither its records nor its letters. */
export async function otherClientsKeepNothing(seed: number): Promise<void> {
  const stage = await formed(seed);
  await addLarge(stage, 2);
  await stage.work([0], 'reject');
  await stage.untilFinished(1);
  stage.cluster.time.leap(8 * DAY_MS);
  await expectStart(stage, JOBS, 2);
  await expectStart(stage, DEAD_LETTERS, 1);
}

/** Doctor warns before the limit. Beyond it, and on full disks, the oldest jobs go and are counted. */
export async function keptJobsReachLimit(seed: number): Promise<void> {
  const stage = await formed(seed, { 'group.share.retention.hold.bytes': '20000' });
  const { cluster } = stage;
  await runWorker(stage, 1, 'accept');
  await addLarge(stage, 3);
  cluster.time.leap(8 * DAY_MS);
  await stage.untilFinding('kept-jobs-at-limit');
  await stage.expectCounts({ waiting: 3, deleted: 0 });
  await addLarge(stage, 1);
  cluster.time.leap(8 * DAY_MS);
  await stage.untilFinding('queue-jobs-deleted');
  await stage.expectCounts({ waiting: 3, deleted: 1 });
  for (const { disk } of cluster.nodes) disk.capacityBytes = disk.usedBytes + 32 * 1024;
  await stage.untilFinished(5);
  await stage.expectCounts({ deleted: 4 });
}

/** The letter of a retried job stays until the job is finished. A letter that is deleted while open is counted. */
export async function lettersStayUntilHandled(seed: number): Promise<void> {
  const stage = await formed(seed);
  for (let left = 4; left > 0; left--) await runWorker(stage, 1, 'reject');
  await handle(stage, 'retried', 1);
  stage.cluster.time.leap(400 * DAY_MS);
  await expectStart(stage, DEAD_LETTERS, 0);
  await handle(stage, 'discarded', 0);
  await expectStart(stage, DEAD_LETTERS, 1);
  await stage.work([1], 'accept');
  await expectStart(stage, DEAD_LETTERS, 2);
  await handle(stage, 'discarded', 3);
  await stage.cluster.configure(DEAD_LETTERS, { 'retention.ms': `${300 * DAY_MS}` });
  await stage.untilFinding('queue-jobs-deleted');
  await stage.expectCounts({ dead: 4, deleted: 1 });
}

/** Without the config, a delayed job waits too, also under a new leader, and retention waits for it. */
export async function delayWithoutConfig(seed: number): Promise<void> {
  const stage = await formed(seed);
  const { cluster } = stage;
  if (seed % 2 === 1) await stage.configure({ deadLetters: 'copies', ordersByKey: true });
  for (const runAtMs of [undefined, stage.nowMs + 20 * DAY_MS, undefined]) await stage.addJobs({ ...LARGE, runAtMs });
  const member = await stage.newMember();
  await stage.acknowledge(member, await stage.take(member, [0, 2]), 'accept');
  await stage.failOver();
  cluster.time.leap(19 * DAY_MS);
  await expectStart(stage, JOBS, 1);
  await stage.takeNothing(await stage.newMember());
  cluster.time.leap(DAY_MS);
  await stage.work([1], 'accept');
}

/** The partition has no note of a delayed job from before level 18, so the group must find it in the batch. */
export async function delayFromBeforeRaise(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  for (const node of cluster.nodes) node.highestFeatureLevel = FLOOR_LEVEL;
  const stage = await QueueStage.form(cluster);
  await stage.addJobs({}, { runAtMs: stage.nowMs + DAY_MS }, {});
  for (const node of cluster.nodes) node.highestFeatureLevel = HIGHEST_FEATURE_LEVEL;
  await cluster.step(Promise.all(cluster.nodes.map((node) => node.stop())));
  await cluster.form();
  await cluster.time.runFor(5_000);
  expectSame('The level', (await cluster.step(raiseFeatureLevel(clientOf(cluster)))).now, HIGHEST_FEATURE_LEVEL);
  const member = await stage.newMember();
  await stage.acknowledge(member, await stage.take(member, [0, 2]), 'accept');
  await stage.takeNothing(member);
  cluster.time.leap(DAY_MS);
  await stage.work([1], 'accept');
}

/** A job beyond delayed.delivery.max.ms gets a letter, and a malformed time means nothing. `false` ends all delays. */
export async function oddDelaysWithoutConfig(seed: number): Promise<void> {
  const stage = await formed(seed);
  const times = [10, 31, 20].map((days) => stage.nowMs + days * DAY_MS);
  await stage.addJobs(...times.map((runAtMs) => ({ runAtMs })), { runAtMs: 1e15 });
  await stage.work([3], 'accept');
  await stage.cluster.until(() => stage.cluster.machinesOf(DEAD_LETTERS)[0]!.log.endOffset > 0, STEP_MS, 'No letter');
  await stage.failOver();
  await stage.cluster.configure(JOBS, { 'delayed.delivery.enable': 'false' });
  await stage.work([0, 2], 'accept');
  await stage.untilFinished(4);
  await stage.expectLetters([1]);
}
