/** What a share group keeps when its partition gets another leader. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../../src/kafka-protocol/internal-topics.ts';
import { START_SHARE } from '../../../../src/modules/groups/share/share-calls.ts';
import { METADATA_GROUP_ID } from '../../../../src/std/brands.ts';
import { DEAD_LETTERS } from '../../cluster/queues/queue-plan.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { expectSame } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { intercept, TRANSACTION_PROPERTIES } from '../transaction-stage.ts';
import { ENABLED, JOBS, QueueStage, STEP_MS } from './queue-stage.ts';

/**
 * A group starts at `latest`, and the leader fails before it has delivered anything. With odd seeds, only the
 * coordinator has stored the start by then.
 */
export async function failoverAtFirstFetch(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, { start: 'latest' });
  await cluster.moveLeader(CONSUMER_OFFSETS_TOPIC, cluster.nodes.find((node) => node !== stage.leader)!);
  await stage.add(2);
  intercept(stage.leader, async (service, send) => {
    const response = await send();
    return service === START_SHARE.name && seed % 2 === 1 ? new Promise(() => undefined) : response;
  });
  await stage.takeNothing(await stage.newMember(), 1_000);
  await stage.add(2);
  await stage.failOver();
  await stage.add(1);
  await stage.work([2, 3, 4], 'accept');
}

/** An isolated leader with a slow clock still believes that it leads, while its successor sees the jobs accepted. */
export async function deposedQueueLeader(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, [0.2, 1, 1]);
  const stage = await QueueStage.form(cluster);
  const [deposed, ...others] = cluster.nodes;
  await cluster.moveLeader(JOBS, deposed!);
  await stage.add(3);
  const members = [await stage.newMember(), await stage.newMember(), await stage.newMember()] as const;
  const [accepted] = await stage.take(members[0], [0]);
  const [renewed] = await stage.take(members[1], [1]);
  cluster.isolate(deposed!);
  const acceptance = members[0].acknowledge([[accepted!, 'accept']]);
  await cluster.until(() => cluster.leaderOf(JOBS, others) !== undefined, STEP_MS, 'No new leader is elected');
  const successor = await stage.newMember(cluster.leaderOf(JOBS, others));
  await stage.acknowledge(successor, await stage.take(successor, [0, 1, 2]), 'accept');
  const renewal = members[1].acknowledge([[renewed!, 'renew']]);
  await stage.takeNothing(members[2]);
  cluster.network.heal();
  for (const { errors } of await cluster.step(Promise.all([acceptance, renewal])))
    expectSame('The errors from the deposed leader', errors, [ErrorCode.NOT_LEADER_OR_FOLLOWER]);
}

/** The next leader neither forgets a backoff nor starts it again, and later jobs pass the one that waits. */
export async function backoffAcrossFailover(seed: number): Promise<void> {
  // The brokers' clocks differ by up to 4 s.
  const [backoffMs, toleranceMs] = [16_000, 4_500];
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, { backoffMs });
  await stage.add(2);
  await stage.work([0], 'release');
  const releasedMs = cluster.time.now;
  await cluster.time.runFor(backoffMs / 2);
  await stage.failOver();
  await stage.work([1], 'accept');
  const [job] = await stage.work([0], 'accept');
  const waitedMs = cluster.time.now - releasedMs;
  if (Math.abs(waitedMs - backoffMs) > toleranceMs)
    throw new Violation(`A backoff of ${backoffMs} ms lasts ${waitedMs} ms`);
  expectSame('The attempt', job?.attempt, 2);
}

/** The leader has missed that the group starts at the earliest record, and later that it has a dead-letter topic. */
export async function outdatedQueueLeader(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, { start: 'latest' });
  const { controller, outdated, third } = pinController(cluster);
  await cluster.createTopic(DEAD_LETTERS, [ENABLED]);
  await cluster.moveLeader(CONSUMER_OFFSETS_TOPIC, third);
  await cluster.moveLeader(JOBS, outdated);
  await stage.add(1);
  cluster.cut(controller, outdated);
  await stage.configure({ start: 'earliest' }, controller);
  const member = await stage.newMember();
  await stage.takeNothing(member, 1_000);
  cluster.network.heal();
  const jobs = await stage.take(member, [0]);

  cluster.cut(controller, outdated);
  await stage.configure({ deadLetters: 'copies' }, controller);
  await stage.acknowledge(member, jobs, 'reject');
  await cluster.time.runFor(1_000);
  cluster.network.heal();
  await stage.untilFinished(1);
  await stage.expectLetters([0]);
}

/** A broker takes over a group that has read only committed records since its start, but has missed that config. */
export async function outdatedQueueSuccessor(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, TRANSACTION_PROPERTIES);
  const stage = await QueueStage.form(cluster);
  const { controller, outdated, third } = pinController(cluster);
  await stage.add(1);
  await stage.addTransaction('abort', { key: 'key', value: 'aborted' });
  await stage.add(1);
  await cluster.moveLeader(JOBS, third);
  cluster.cut(controller, outdated);
  await stage.configure({ readsCommitted: true }, controller);
  await stage.work([0], 'accept');
  await cluster.moveLeader(JOBS, outdated);
  cluster.time.after(1_000, () => cluster.network.heal());
  await stage.work([3], 'accept');

  // A leader that knows as much as its predecessor needs no controller.
  await cluster.time.runFor(1_000);
  await stage.add(1);
  await cluster.moveLeader(CONSUMER_OFFSETS_TOPIC, outdated);
  cluster.cut(controller, third);
  await cluster.moveLeader(JOBS, third);
  await stage.work([4], 'accept');
}

/** Otherwise a controller that cannot reach a broker hands over to one that can. */
function pinController({ nodes }: StoryCluster): Record<'controller' | 'outdated' | 'third', SimulatedNode> {
  const controller = nodes.find(({ driver }) => driver!.get(METADATA_GROUP_ID)!.isReady)!;
  const [outdated, third] = nodes.filter((node) => node !== controller);
  controller.driver!.get(METADATA_GROUP_ID)!.transferLeadership = async () => false;
  return { controller, outdated: outdated!, third: third! };
}
