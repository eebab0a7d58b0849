/** An operator retries and discards dead jobs. The oracle checks that no letter is marked twice. */
import { movePartitions } from '../../../../src/client/admin/move-partitions.ts';
import type { KafkaClient } from '../../../../src/client/kafka-client.ts';
import { resendDeadLetters } from '../../../../src/client/operations/dead-letters/resend.ts';
import { openJobGroup } from '../../../../src/client/operations/jobs/ask-jobs.ts';
import { type Handled, handleDeadJobs } from '../../../../src/client/operations/jobs/handle-dead-jobs.ts';
import { listJobs } from '../../../../src/client/operations/jobs/list-jobs.ts';
import { deleteRecords } from '../../../../src/client/topics.ts';
import { HOUR_MS } from '../../cluster/queues/broker-clocks.ts';
import { DEAD_LETTERS, QUEUE_GROUP, type QueueRules } from '../../cluster/queues/queue-plan.ts';
import { WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { formBackedUpCluster } from '../backed-up-stage.ts';
import { clientOf, expectSame, recoverAll } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { DELAYS, ENABLED, JOBS, QueueStage, STEP_MS } from './queue-stage.ts';
import { restoreInto } from './recovered-queues.ts';

const { signal } = new AbortController();
const [A, B] = [{ key: 'a' }, { key: 'b' }];

async function open(stage: QueueStage, rules: Partial<QueueRules> = {}, configs = {}): Promise<QueueStage> {
  await stage.cluster.createTopic(DEAD_LETTERS, [ENABLED]);
  return stage.open({ deadLetters: 'copies', ...rules }, configs);
}

async function formed(seed: number, rules: Partial<QueueRules> = {}, configs = {}): Promise<QueueStage> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  return open(new QueueStage(cluster, [JOBS]), rules, configs);
}

/** The client knows all brokers before one of them fails. */
async function withClient<Result>(cluster: StoryCluster, work: (client: KafkaClient) => Promise<Result>) {
  const bootstrap = cluster.nodes.filter(({ driver }) => driver !== undefined);
  const client = clientOf({ ...cluster, nodes: bootstrap } as StoryCluster);
  await client.metadata([]);
  return work(client).finally(() => client.close());
}

function handle(
  { cluster }: QueueStage,
  how: 'retried' | 'discarded',
  offsets?: readonly number[],
  isForced = false,
): Promise<Handled> {
  const selection = { jobs: offsets?.map((offset) => ({ topic: JOBS, partition: 0, offset })) };
  return withClient(cluster, async (client) =>
    handleDeadJobs(client, await openJobGroup(client, QUEUE_GROUP), {
      how,
      selection,
      isDryRun: false,
      isForced,
      signal,
    }),
  );
}

async function expectRetried(stage: QueueStage, count: number, offsets?: readonly number[]): Promise<void> {
  const { jobs, problems } = await stage.cluster.step(handle(stage, 'retried', offsets));
  expectSame('The retried jobs and the problems', [jobs, problems], [count, []]);
}

async function expectDead({ cluster }: QueueStage, offsets: readonly number[]): Promise<void> {
  const listed = withClient(cluster, async (client) =>
    listJobs(client, await openJobGroup(client, QUEUE_GROUP), { state: 'dead', limit: 100, signal }),
  );
  expectSame(
    'The dead jobs',
    (await cluster.step(listed)).jobs.map(({ offset }) => offset),
    offsets,
  );
}

async function kill(stage: QueueStage, count: number): Promise<void> {
  await stage.add(count);
  await stage.work([...Array(count).keys()], 'reject');
  await stage.untilFinished(count);
}

/** Holds back the outcome of the leader's next proposal. The result tells whether it has been applied. */
function loseNextOutcome(stage: QueueStage): () => boolean {
  const group = stage.cluster.replicaOf(stage.leader, JOBS)!;
  const { propose } = group;
  let isApplied = false;
  group.propose = (payload) => {
    group.propose = propose;
    group.propose(payload, () => {
      isApplied = true;
    });
  };
  return () => isApplied;
}

/** The leader fails before it responds. The jobs have been accepted by the time the client repeats its request. */
async function retryHappensOnce(seed: number): Promise<void> {
  const stage = await formed(seed);
  const { cluster } = stage;
  await kill(stage, 3);
  const isApplied = loseNextOutcome(stage);
  const retry = handle(stage, 'retried', [0, 1]);
  await cluster.until(isApplied, STEP_MS, 'The retry is not applied');
  await stage.failOver();
  const jobs = await stage.work([0, 1], 'accept');
  expectSame('The attempts and the retried jobs', [jobs[0]!.attempt, (await cluster.step(retry)).jobs], [1, 2]);
  await cluster.step(Promise.all([handle(stage, 'retried'), handle(stage, 'retried')]));
  await stage.work([2], 'reject');
  await stage.untilFinished(3);
  await stage.takeNothing(await stage.newMember());
  await expectDead(stage, [2]);
  await stage.expectLetters([0, 1, 2, 2]);
}

async function retryReachesOnlyItsGroup(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  const stage = await open(new QueueStage(cluster));
  const audited: number[] = [];
  const options = { topic: JOBS, group: 'audit', deadLetterTopic: false } as const;
  await cluster.step(new WorkerProcess(cluster.client.options).start(options, ({ offset }) => audited.push(offset)));
  await kill(stage, 1);
  await expectRetried(stage, 1);
  await stage.work([0], 'accept');
  await stage.add(1);
  await cluster.until(() => audited.length > 1, STEP_MS, 'The other group gets no jobs');
  expectSame('The jobs of the other group', audited, [0, 1]);
}

/** An overtaken job needs force. It then waits for the one that holds its key, and then goes ahead of those that have not started. */
async function retriedJobTakesItsKey(seed: number): Promise<void> {
  const stage = await formed(seed, { ordersByKey: true });
  await stage.addJobs(A, A, A, B);
  await stage.work([0], 'reject');
  await stage.untilFinished(1);
  const member = await stage.newMember();
  const running = await stage.take(member, [1, 3]);
  expectSame('The overtaken jobs', (await stage.cluster.step(handle(stage, 'retried'))).rejected, 1);
  expectSame('The forced jobs', (await stage.cluster.step(handle(stage, 'retried', undefined, true))).jobs, 1);
  await stage.takeNothing(await stage.newMember());
  await stage.acknowledge(member, running, 'accept');
  for (const offset of [0, 2]) await stage.work([offset], 'accept');
}

/** The job was in a block when this leader took over, and that block still has a later job. */
async function retriedJobHasLeftItsBlock(seed: number): Promise<void> {
  const stage = await formed(seed, {}, DELAYS);
  await stage.takeNothing(await stage.newMember());
  await stage.addJobs({}, { runAtMs: stage.nowMs + 15_000 }, { runAtMs: stage.nowMs + 3_600_000 });
  const hasBlock = () =>
    stage.cluster.machinesOf(JOBS).every(({ shares }) => shares.groups.get(QUEUE_GROUP)?.blocks.size);
  await stage.cluster.until(hasBlock, STEP_MS, 'The jobs are not deferred');
  await stage.failOver();
  await stage.work([0], 'accept');
  await stage.work([1], 'reject');
  await stage.cluster.time.runFor(1_000);
  await expectRetried(stage, 1);
  await stage.work([1], 'accept');
  await stage.takeNothing(await stage.newMember());
}

/** The letter is written, but its job is not archived. The next leader writes a duplicate, which is no new dead job. */
async function discardAwaitsArchiving(seed: number): Promise<void> {
  const stage = await formed(seed);
  const { cluster } = stage;
  await stage.add(1);
  await stage.work([0], 'reject');
  const group = cluster.replicaOf(stage.leader, JOBS)!;
  const { propose } = group;
  group.propose = () => {
    group.propose = propose;
  };
  await cluster.until(() => group.propose === propose, STEP_MS, 'The job is not about to be archived');
  const discard = handle(stage, 'discarded');
  await cluster.time.runFor(1_000);
  await cluster.moveLeader(JOBS, cluster.nodes.find((node) => node !== stage.leader)!);
  expectSame('The discarded jobs', (await cluster.step(discard)).jobs, 1);
  await stage.untilFinished(1);
  await stage.expectLetters([0, 0]);
  await expectDead(stage, []);
}

/** Two jobs are gone. The leader fails before it responds to their resend, and another resend overtakes the repeat. */
async function copyHappensOnce(seed: number): Promise<void> {
  const stage = await formed(seed);
  const { cluster } = stage;
  await kill(stage, 2);
  await cluster.step(deleteRecords(clientOf(cluster), [{ topic: JOBS, partition: 0, offset: 2 }]));
  const resend = () =>
    withClient(cluster, (client) => resendDeadLetters(client, QUEUE_GROUP, { isDryRun: false, signal }));
  const isApplied = loseNextOutcome(stage);
  const first = resend();
  await cluster.until(isApplied, STEP_MS, 'The copies are not applied');
  await stage.failOver();
  await cluster.step(Promise.all([first, resend()]));
  await stage.work([2, 3], 'accept');
  await stage.takeNothing(await stage.newMember());
  await expectDead(stage, []);
}

/** Only the first mark is older than all letters that are left. */
async function marksForgottenAfterLetters(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  const stage = await open(new QueueStage(cluster));
  for (const offset of [0, 2]) {
    await stage.add(2);
    await stage.work([offset], 'reject');
    await stage.work([offset + 1], 'accept');
    await cluster.time.runFor(1_000);
    await cluster.step(handle(stage, 'discarded'));
    for (const node of cluster.nodes) node.jumpClock(2 * HOUR_MS);
    await cluster.time.runFor(3_000);
  }
  await cluster.step(deleteRecords(clientOf(cluster), [{ topic: DEAD_LETTERS, partition: 0, offset: 1 }]));
  await expectRetried(stage, 0);
  await cluster.time.runFor(1_000);
  const { marks } = cluster.machinesOf(JOBS)[0]!.shares.groups.get(QUEUE_GROUP)!;
  expectSame(
    'The marked jobs',
    marks.all.map(({ from }) => from),
    [2],
  );
}

/** Leaves one job retried and waiting, one discarded, and one dead. */
async function markSome(stage: QueueStage): Promise<void> {
  await kill(stage, 3);
  await expectRetried(stage, 1, [0]);
  await stage.cluster.step(handle(stage, 'discarded', [1]));
}

async function expectMarks(stage: QueueStage): Promise<void> {
  await expectDead(stage, [2]);
  await expectRetried(stage, 1);
  await stage.work([0, 2], 'accept');
  await stage.takeNothing(await stage.newMember());
}

async function marksAfterMove(seed: number): Promise<void> {
  const stage = await formed(seed);
  const { cluster } = stage;
  await markSome(stage);
  const joined = await cluster.join();
  await cluster.step(movePartitions(clientOf(cluster), JOBS, [{ partitionIndex: 0, replicas: [joined.brokerId] }]));
  await cluster.until(() => stage.leader === joined, STEP_MS, 'The new replica does not lead');
  await expectMarks(stage);
}

async function marksAfterLostMajority(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  const stage = await open(new QueueStage(cluster));
  await markSome(stage);
  await cluster.time.runFor(1_000);
  cluster.ignoreHistory();
  for (const node of cluster.nodes.slice(1)) node.wipe(cluster.random);
  await cluster.time.runFor(3_000);
  await recoverAll(cluster, [2, 3]);
  await expectMarks(stage);
}

async function marksAfterRestore(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed, {}, 1_000);
  await markSome(await open(new QueueStage(cluster, [JOBS])));
  await cluster.time.runFor(2_500);
  await expectMarks(await restoreInto(new StoryCluster(seed + 1), backup));
}

export const DEAD_JOB_STORIES = {
  copyHappensOnce,
  discardAwaitsArchiving,
  marksAfterLostMajority,
  marksAfterMove,
  marksAfterRestore,
  marksForgottenAfterLetters,
  retriedJobHasLeftItsBlock,
  retriedJobTakesItsKey,
  retryHappensOnce,
  retryReachesOnlyItsGroup,
};
