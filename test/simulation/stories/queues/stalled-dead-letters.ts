/** Records wait while their dead letters cannot be written. Doctor says why, and its first advice is enough. */
import { DEAD_LETTERS } from '../../cluster/queues/queue-plan.ts';
import { StoryCluster } from '../story-cluster.ts';
import { ENABLED, QueueStage } from './queue-stage.ts';

const STALLED = 'dead-letters-stalled';

/** The topic is missing, then not enabled, and then too small for some of the letters. */
export async function unfitDeadLetterTopic(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, { deadLetters: 'copies' });
  const repair = async (archiving: number, endOffset: number): Promise<void> => {
    const { command } = await stage.untilFinding(STALLED);
    await stage.expectCounts({ archiving });
    await stage.follow(command);
    await stage.untilFinished(endOffset);
    await stage.expectNoFinding(STALLED);
  };
  await stage.add(3);
  await stage.work([0], 'reject');
  await stage.work([1], 'accept');
  await repair(1, 2);

  await cluster.configure(DEAD_LETTERS, { [ENABLED.name]: 'false' });
  for (let attempt = 1; attempt <= 3; attempt++) await stage.work([2], 'release');
  await repair(1, 3);

  await cluster.configure(DEAD_LETTERS, { 'max.message.bytes': '1000' });
  for (const valueBytes of [2_000, 4_000, 10, 3_000]) await stage.add(1, valueBytes);
  await stage.work([3, 4, 5, 6], 'reject');
  await repair(3, 7);
  await stage.expectLetters([0, 2, 5, 3, 4, 6]);
}

/** The topic's only replica is down. It returns after the members have left and the leader has failed too. */
export async function offlineDeadLetterTopic(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, { deadLetters: 'copies' });
  const holder = cluster.random.pick(cluster.nodes.filter((node) => node !== stage.leader));
  await cluster.createTopic(DEAD_LETTERS, [ENABLED], [holder.brokerId]);
  await stage.add(2);
  holder.crash(cluster.random, true);
  await stage.work([0, 1], 'reject');
  await stage.untilFinding(STALLED);
  await stage.heartbeat('leave');
  holder.start();
  await stage.failOver();
  await stage.untilFinished(2);
  await stage.expectLetters([0, 1]);
}
