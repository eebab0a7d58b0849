/** Share groups after `flotilla recover` and after a restore. */

import { isController } from '../../../../src/broker/cluster/cluster.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../../src/kafka-protocol/internal-topics.ts';
import { imageOf } from '../../cluster/node-image.ts';
import { DEAD_LETTERS } from '../../cluster/queues/queue-plan.ts';
import { recover } from '../../cluster/recovery-operator.ts';
import type { SimulatedBackup } from '../../cluster/simulated-backup.ts';
import { askRestore, formBackedUpCluster, newestPoint } from '../backed-up-stage.ts';
import { expectSame, recoverAll } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { ENABLED, JOBS, QueueStage, STEP_MS } from './queue-stage.ts';

/** The partition starts again at offset 0, below the start that the coordinator remembers. No new job is skipped. */
export async function emptiedQueuePartition(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = new QueueStage(cluster);
  cluster.ignoreHistory();
  await cluster.form();
  await cluster.createTopic(JOBS, [], [3]);
  await stage.configure({ start: 'latest' });
  await stage.heartbeat('join');
  await stage.add(2);
  await stage.takeNothing(await stage.newMember());
  await stage.add(1);
  await stage.work([2], 'accept');
  cluster.nodes[2]!.wipe(cluster.random);
  await cluster.time.runFor(3_000);
  await recoverAll(cluster, [3]);
  await stage.add(4);
  await stage.work([0, 1, 2, 3], 'accept');
}

/** The coordinator forgets the group, whose partition goes on where it was. */
export async function emptiedQueueCoordinator(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'offsets.topic.replication.factor': '1' });
  const stage = await QueueStage.form(cluster, { start: 'latest' });
  await stage.takeNothing(await stage.newMember());
  await stage.add(3);
  await stage.work([0], 'accept');
  const lost = cluster.leaderOf(CONSUMER_OFFSETS_TOPIC)!;
  cluster.ignoreHistory();
  lost.wipe(cluster.random);
  await cluster.time.runFor(3_000);
  await cluster.step(recover(cluster.client, [lost.brokerId]));
  await stage.heartbeat('join');
  await stage.work([1, 2], 'accept');
  await stage.expectCounts({ accepted: 3 });
}

/**
 * A job gets its dead letter and is archived after the backup has captured the dead-letter topic, and before it
 * captures the jobs. A cluster that is restored from this point must have the letter, and the attempts of other jobs.
 */
export async function restoredQueue(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed, {}, 1_000);
  const stage = new QueueStage(cluster, [JOBS]);
  const [first, second] = cluster.nodes.filter(({ driver }) => !isController(driver!));
  await cluster.createTopic(JOBS, [], [first!.brokerId]);
  await cluster.createTopic(DEAD_LETTERS, [ENABLED], [second!.brokerId]);
  await stage.configure({ deadLetters: 'copies' });
  await stage.heartbeat('join');
  await stage.add(4);
  await stage.work([0], 'accept');
  await cluster.time.runFor(2_500);

  // The capture of the jobs waits at its read barrier.
  const group = cluster.replicaOf(first!, JOBS)!;
  const { readBarrier } = group;
  let resume: (() => void) | undefined;
  group.readBarrier = (done) => {
    group.readBarrier = readBarrier;
    resume = () => group.readBarrier(done);
  };
  await cluster.until(() => resume !== undefined, STEP_MS, 'The backup captures nothing');
  await cluster.time.runFor(20);
  await stage.work([1], 'reject');
  await stage.work([2], 'release');
  await stage.untilFinished(2);
  const { number } = newestPoint(backup).point;
  resume!();
  await cluster.until(() => newestPoint(backup).point.number > number, STEP_MS, 'There is no new recovery point');
  expectSame('The gaps of the point', newestPoint(backup).point.gaps, []);

  const heir = await restoreInto(new StoryCluster(seed + 1), backup);
  const jobs = await heir.work([2, 3], 'reject');
  expectSame(
    'The attempts',
    jobs.map(({ attempt }) => attempt),
    [2, 1],
  );
  await heir.untilFinished(4);
  await heir.expectLetters([1, 2, 3]);
}

export async function restoreInto(cluster: StoryCluster, backup: SimulatedBackup): Promise<QueueStage> {
  const heir = new QueueStage(cluster);
  cluster.ignoreHistory();
  for (const [key, content] of backup.snapshot()!) cluster.backups.change(key, content);
  await cluster.form();
  await askRestore(cluster, 'start', { from: 's3://backups' });
  const isComplete = (): boolean => cluster.nodes.every((node) => imageOf(node)?.restored?.isComplete === true);
  await cluster.until(isComplete, STEP_MS, 'The restore does not end');
  await heir.heartbeat('join');
  return heir;
}
