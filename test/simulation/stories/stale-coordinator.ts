/**
 * A coordinator with a slow clock is cut off, and has not noticed that it was replaced. Once its successor has
 * committed an offset, it must not return the previous one. Nor may an isolated coordinator acknowledge a commit.
 */

import type { Connection } from '../../../src/client/connection.ts';
import { offsetCommitApi } from '../../../src/kafka-protocol/messages/offset-commit.ts';
import { offsetFetchApi } from '../../../src/kafka-protocol/messages/offset-fetch.ts';
import { brokerId } from '../../../src/std/brands.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'topic';
const GROUP = 'group';
const STEP_MS = 20_000;
const ANSWER_MS = 1_000;
/** Its heartbeats still arrive in time, but it times out long after its followers do. */
const SLOW = 0.3;

export async function staleCoordinator(seed: number): Promise<void> {
  const slow = 1 + (seed % 3);
  const cluster = new StoryCluster(
    seed,
    [1, 2, 3].map((id) => (id === slow ? SLOW : 1)),
  );
  const { client, nodes } = cluster;
  await cluster.form();
  await cluster.createTopic(TOPIC);
  await cluster.retry(() => client.coordinatorOf(GROUP), STEP_MS, 'There is no coordinator');
  await cluster.until(() => cluster.leaderOf() !== undefined, STEP_MS, 'There is no coordinator');
  const old = nodes[slow - 1]!;
  const others = nodes.filter((node) => node !== old);
  await cluster.retry(
    async () => {
      const leader = cluster.leaderOf();
      if (leader === old) return true;
      if (leader !== undefined) await cluster.replicaOf(leader)?.transferLeadership(brokerId(old.brokerId));
      return undefined;
    },
    STEP_MS,
    'The coordinator does not move',
  );
  await commit(cluster, old, 1);
  const kept = await cluster.settle(client.connect(old.port), STEP_MS, 'A broker takes no connection');
  if ((await fetch(cluster, kept!)) !== 1) throw new Violation('OffsetFetch does not return the committed offset');
  cluster.isolate(old);
  await cluster.until(
    () => cluster.leaderOf(undefined, others) !== undefined,
    STEP_MS,
    'Nobody takes over from a coordinator that is cut off',
  );
  await commit(cluster, cluster.leaderOf(undefined, others)!, 2);
  if (cluster.replicaOf(old)?.role !== 'leader') throw new Error('The old coordinator stepped down too early');
  const answer = await fetch(cluster, kept!);
  if (answer !== undefined && answer < 2) {
    throw new Violation(`A deposed coordinator returned offset ${answer} after 2 was committed`);
  }
  cluster.network.heal();
  await cluster.until(
    () => cluster.replicaOf(old)?.role === 'follower',
    STEP_MS,
    'The old coordinator does not step down',
  );
  await expectNoCommitInIsolation(cluster, cluster.leaderOf(undefined, others)!);
}

async function expectNoCommitInIsolation(cluster: StoryCluster, coordinator: SimulatedNode): Promise<void> {
  cluster.isolate(coordinator);
  const committing = tryCommit(cluster, coordinator, 3, STEP_MS);
  if (await cluster.settle(committing, STEP_MS, 'An isolated coordinator holds a commit'))
    throw new Violation('An isolated coordinator acknowledged a commit');
}

async function commit(cluster: StoryCluster, node: SimulatedNode, offset: number): Promise<void> {
  await cluster.retry(() => tryCommit(cluster, node, offset, ANSWER_MS), STEP_MS, `Offset ${offset} is not committed`);
}

async function tryCommit(
  cluster: StoryCluster,
  { port }: SimulatedNode,
  offset: number,
  timeoutMs: number,
): Promise<true | undefined> {
  const body = {
    groupId: GROUP,
    generationIdOrMemberEpoch: -1,
    memberId: '',
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset: offset, committedMetadata: null }] }],
  };
  const connection = await cluster.client.connect(port);
  const answer = await connection?.request(offsetCommitApi, 6, body, timeoutMs);
  connection?.close();
  return answer?.topics[0]?.partitions[0]?.errorCode === 0 ? true : undefined;
}

/** Undefined without an answer, or if it is a refusal. */
async function fetch(cluster: StoryCluster, connection: Connection): Promise<number | undefined> {
  const body = { groupId: GROUP, topics: [{ name: TOPIC, partitionIndexes: [0] }] };
  const asked = connection.request(offsetFetchApi, 5, body, ANSWER_MS).catch(() => undefined);
  const answer = await cluster.settle(asked, STEP_MS, 'A request does not end');
  const found = answer?.topics[0]?.partitions[0];
  return answer?.errorCode === 0 && found?.errorCode === 0 ? found.committedOffset : undefined;
}
