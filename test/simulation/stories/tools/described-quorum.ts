/** A health check asks for the metadata quorum while a follower is offline, and while the controller is cut off. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { describeQuorumApi } from '../../../../src/kafka-protocol/messages/describe-quorum.ts';
import { METADATA_GROUP_ID } from '../../../../src/std/brands.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';

const REQUEST = { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] };
const RESPONSE_MS = 30_000;
const IDLE_MS = 4_000;
/** Longer than the time between two heartbeats. */
const RECENT_MS = 1_500;

export async function describedQuorum(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { time, client, random } = cluster;
  await cluster.form();
  const voters = [...cluster.nodes];
  const observer = await cluster.join();
  const ask = async (node: SimulatedNode) => {
    const connection = await cluster.step(client.connect(node.port));
    const response = await cluster.step(connection!.request(describeQuorumApi, 2, REQUEST, RESPONSE_MS));
    const quorum = response.topics[0]?.partitions[0];
    const expect = (what: string, isTrue: boolean): void => {
      if (!isTrue) throw new Violation(`Broker ${node.brokerId} does not report ${what}: ${JSON.stringify(response)}`);
    };
    // The brokers' clocks differ from the story's, so dates are compared with the leader's own.
    const nowMs = quorum?.currentVoters.find(({ replicaId }) => replicaId === quorum.leaderId)?.lastFetchTimestamp ?? 0;
    const isNear = (timestampMs: number, atMs: number): boolean =>
      Math.abs(nowMs - timestampMs - (time.now - atMs)) < RECENT_MS;
    return { errorCode: response.errorCode, quorum, expect, isNear };
  };
  const groupOf = (node: SimulatedNode) => node.driver?.get(METADATA_GROUP_ID);
  const controller = (): SimulatedNode => voters.find((node) => groupOf(node)?.isReady)!;

  await time.runFor(IDLE_MS);
  for (const node of cluster.nodes) {
    const { quorum, expect, isNear } = await ask(node);
    expect(
      'the controller',
      quorum?.leaderId === controller().brokerId && quorum.leaderEpoch === groupOf(controller())!.currentTerm,
    );
    const idsOf = (list: readonly { replicaId: number }[]): string => list.map(({ replicaId }) => replicaId).join();
    expect('the members', idsOf(quorum!.currentVoters) === '1,2,3' && idsOf(quorum!.observers) === '4');
    const members = [...quorum!.currentVoters, ...quorum!.observers];
    expect(
      'that all are caught up',
      members.every((each) => isNear(each.lastCaughtUpTimestamp, time.now)),
    );
  }

  const follower = voters.find((node) => node !== controller())!;
  const [crashedMs, lastIndex] = [time.now, groupOf(follower)!.lastIndex];
  follower.crash(random, false);
  await time.runFor(IDLE_MS);
  await cluster.createTopic('orders', [], [controller().brokerId]);
  const lagging = await ask(observer);
  const state = lagging.quorum!.currentVoters.find(({ replicaId }) => replicaId === follower.brokerId)!;
  lagging.expect('the lag', state.logEndOffset === lastIndex && lagging.quorum!.highWatermark > lastIndex);
  lagging.expect(
    'the time of the crash',
    lagging.isNear(state.lastFetchTimestamp, crashedMs) && lagging.isNear(state.lastCaughtUpTimestamp, crashedMs),
  );

  follower.start();
  await time.runFor(IDLE_MS);
  const deposed = controller();
  cluster.isolate(deposed);
  const { errorCode, expect } = await ask(deposed);
  expect('that it is cut off', errorCode === ErrorCode.REQUEST_TIMED_OUT);
  cluster.network.heal();
  await time.runFor(IDLE_MS);

  controller().crash(random, false);
  const elected = await ask(observer);
  elected.expect(
    'the next controller',
    elected.quorum?.leaderId === controller()?.brokerId && elected.errorCode === ErrorCode.NONE,
  );
}
