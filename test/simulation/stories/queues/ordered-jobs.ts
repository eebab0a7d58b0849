/** The jobs of a key run one at a time and in order. The members are plain share consumers, unless a worker is named. */
import { deleteRecordsApi } from '../../../../src/kafka-protocol/messages/delete-records.ts';
import { DEAD_LETTERS } from '../../cluster/queues/queue-plan.ts';
import { WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { expectSame } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { DELAYS, ENABLED, JOBS, QueueStage, STEP_MS } from './queue-stage.ts';

const ORDERED = { ordersByKey: true };
const [A, B] = [{ key: 'a' }, { key: 'b' }];

/** Another key goes on meanwhile. */
export async function keyHeldInBackoff(seed: number): Promise<void> {
  const stage = await QueueStage.form(new StoryCluster(seed), { ...ORDERED, backoffMs: 8_000 });
  await stage.addJobs(A, A, B, B);
  await stage.work([0], 'release');
  await stage.work([2], 'accept');
  await stage.failOver();
  for (const offset of [3, 0, 1]) await stage.work([offset], 'accept');
}

/** The next leader waits for the consumer's lock to expire. Jobs without a key go on. */
export async function keyHeldByConsumer(seed: number): Promise<void> {
  const stage = await QueueStage.form(new StoryCluster(seed), { ...ORDERED, lockMs: 3_000 });
  await stage.addJobs(A, A, {}, {});
  await stage.take(await stage.newMember(), [0]);
  await stage.failOver();
  await stage.work([2, 3], 'accept');
  await stage.takeNothing(await stage.newMember(), 2_000);
  for (const offset of [0, 1]) await stage.work([offset], 'accept');
}

/** A job runs through a failover. A delayed job becomes due meanwhile, and goes ahead of the one that is blocked. */
export async function keyHeldByWorker(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  const stage = await new QueueStage(cluster).open(ORDERED, DELAYS);
  const events: string[] = [];
  const options = { topic: JOBS, concurrency: 5 };
  const started = new WorkerProcess(cluster.client.options).start(options, async ({ offset }, process) => {
    events.push(`start ${offset}`);
    await process.sleep(Number(offset) === 1 ? 6_000 : 100);
    events.push(`end ${offset}`);
  });
  await cluster.step(started);
  await stage.addJobs({ ...A, runAtMs: stage.nowMs + 4_000 }, A, A);
  await cluster.until(() => events.length > 0, STEP_MS, 'No job starts');
  await stage.failOver();
  await stage.untilFinished(3);
  expectSame('The handlers', events, ['start 1', 'end 1', 'start 0', 'end 0', 'start 2', 'end 2']);
}

/** A job that is overdue when it arrives goes ahead of the next one in its batch. */
export async function dueJobTakesItsPlace(seed: number): Promise<void> {
  const stage = await QueueStage.form(new StoryCluster(seed), ORDERED, DELAYS);
  await stage.addJobs({ ...A, runAtMs: stage.nowMs - 1_000 }, A);
  for (const offset of [0, 1]) await stage.work([offset], 'accept');
}

/** A dead job frees its key even while its letter cannot be written, and also on the next leader. */
export async function deadJobFreesKey(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, { ...ORDERED, attempts: 2, deadLetters: 'copies' });
  await stage.addJobs(A, A, A);
  await stage.work([0], 'reject');
  await stage.work([1], 'release');
  await stage.work([1], 'release');
  await cluster.moveLeader(JOBS, cluster.nodes.find((node) => node !== stage.leader)!);
  await stage.work([2], 'accept');
  await cluster.createTopic(DEAD_LETTERS, [ENABLED]);
  await stage.untilFinished(3);
  await stage.expectLetters([0, 1]);
}

/** A job that started before the group was ordered holds its key. With odd seeds, the topic has delays. */
export async function orderTurnedOnAndOff(seed: number): Promise<void> {
  const rules = { backoffMs: 2_000 };
  const stage = await QueueStage.form(new StoryCluster(seed), rules, seed % 2 === 1 ? DELAYS : {});
  await stage.addJobs(A, A, B, A, A);
  await stage.work([0], 'release');
  await stage.configure({ ...rules, ...ORDERED });
  for (const offset of [2, 0, 1]) await stage.work([offset], 'accept');
  await stage.configure({ ...rules, ordersByKey: false });
  await stage.work([3, 4], 'accept');
}

/** A running job is compacted away with odd seeds, and deleted with even ones, so the next leader cannot read its key. */
export async function keyOfRemovedJob(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'log.cleaner.backoff.ms': '300' });
  const isCompacted = seed % 2 === 1;
  const configs = isCompacted ? { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1000' } : {};
  const stage = await QueueStage.form(cluster, { ...ORDERED, lockMs: 10_000 }, configs);
  await stage.addJobs(A);
  await stage.take(await stage.newMember(), [0]);
  await stage.addJobs(A);
  await (isCompacted ? cluster.time.runFor(8_000) : stage.deleteBelow(1));
  await stage.failOver();
  await stage.work([1], 'accept');
}

/** A fetch takes a job whose deletion is being committed, so its lease has no effect and its key is passed on. */
export async function jobDeletedBeforeLease(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, ORDERED);
  await stage.addJobs(B, A, A);
  await stage.work([0], 'accept');
  const member = await stage.newMember();
  const topics = [{ name: JOBS, partitions: [{ partitionIndex: 0, offset: 2 }] }];
  const { connection } = await stage.newMember();
  const group = cluster.replicaOf(stage.leader, JOBS)!;
  const { lastIndex } = group;
  void connection.request(deleteRecordsApi, 1, { topics, timeoutMs: STEP_MS });
  await cluster.until(() => group.lastIndex > lastIndex, STEP_MS, 'The deletion is not proposed');
  await stage.take(member, [2]);
}
