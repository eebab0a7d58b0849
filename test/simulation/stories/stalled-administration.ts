/** One broker's disk hangs. Topics can still be created, but a change of users is not confirmed without that broker. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { alterUserScramCredentialsApi } from '../../../src/kafka-protocol/messages/alter-user-scram-credentials.ts';
import { createTopicsApi } from '../../../src/kafka-protocol/messages/create-topics.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TIMEOUT_MS = 30_000;
const STEP_MS = 2 * TIMEOUT_MS;
/** The stall limit, and an election. */
const NOTICED_MS = 8_000;
const USER = {
  name: 'alice',
  mechanism: 1,
  iterations: 4096,
  salt: Buffer.from('salt'),
  saltedPassword: Buffer.alloc(32, 1),
};

export async function stalledAdministration(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { time, client } = cluster;
  await cluster.form();
  const [stalled, healthy] = cluster.random.shuffle([...cluster.nodes]) as [SimulatedNode, SimulatedNode];
  const connection = (await cluster.settle(client.connect(healthy.port), STEP_MS, 'No connection is made'))!;
  const stalledMs = time.now;
  stalled.stalledUntilMs = stalledMs + 2 * STEP_MS;

  const topics = [{ name: 'orders', numPartitions: 3, replicationFactor: 3, assignments: [], configs: [] }];
  const creation = connection.request(
    createTopicsApi,
    4,
    { topics, timeoutMs: TIMEOUT_MS, validateOnly: false },
    STEP_MS,
  );
  const created = (await cluster.settle(creation, STEP_MS, 'CreateTopics has no response')).topics[0]!;
  if (created.errorCode !== ErrorCode.NONE || time.now > stalledMs + NOTICED_MS) {
    throw new Violation(`CreateTopics waits for a stalled broker: error ${created.errorCode}`);
  }

  const change = connection.request(alterUserScramCredentialsApi, 0, { deletions: [], upsertions: [USER] }, STEP_MS);
  const changed = (await cluster.settle(change, STEP_MS, 'A change of users has no response')).results[0]!;
  if (changed.errorCode !== ErrorCode.REQUEST_TIMED_OUT) {
    throw new Violation(`A change of users that a live broker lacks ends with error ${changed.errorCode}`);
  }
}
