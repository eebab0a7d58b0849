/** Short-lived producers exceed the brokers' limit. Nothing may be duplicated or reordered, even after a crash. */

import type { PartitionStateMachine } from '../../../src/broker/partition/partition-state-machine.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const LIMIT = 1_000;
const AT_ONCE = 50;
const STEP_MS = 120_000;
const ANSWER_MS = 5_000;
const RETRIED: readonly (number | undefined)[] = [
  undefined,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
];

export async function evictedProducers(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, [1, 1, 1], { 'max.producer.states': `${LIMIT}` });
  const { time, nodes, random } = cluster;
  await cluster.form();
  await cluster.createTopic(TOPIC);
  const machineOf = (node: SimulatedNode) => cluster.replicaOf(node, TOPIC)!.stateMachine as PartitionStateMachine;
  const batchOf = (producerId: number, baseSequence = 0): Uint8Array => {
    const records = [{ timestamp: Math.round(time.wallMs()), value: Buffer.from(`${producerId}`) }];
    return encodeRecordBatch(records, { producerId, producerEpoch: 0, baseSequence });
  };
  const send = async (batches: readonly Uint8Array[]): Promise<(number | undefined)[]> => {
    const leader = cluster.leaderOf(TOPIC);
    const connection = leader && (await cluster.client.connect(leader.port));
    const codes = batches.map(async (records) => {
      const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records }] }];
      const answer = await connection?.request(
        produceApi,
        7,
        { acks: -1, timeoutMs: ANSWER_MS, topicData },
        2 * ANSWER_MS,
      );
      return answer?.responses[0]?.partitionResponses[0]?.errorCode;
    });
    return Promise.all(codes).finally(() => connection?.close());
  };
  const deliver = async (batches: readonly Uint8Array[], expected: ErrorCode, what: string): Promise<void> => {
    for (
      let left = batches, untilMs = time.now + STEP_MS;
      left.length > 0;
      await time.runFor(left.length > 0 ? 2_000 : 300)
    ) {
      const codes = await cluster.settle(send(left), STEP_MS, `${what} gets no answer`);
      const wrong = codes.find((code) => code !== expected && !RETRIED.includes(code));
      if (wrong !== undefined || time.now > untilMs)
        throw new Violation(`${what} gets error code ${wrong ?? codes[0]}`);
      left = left.filter((_, at) => codes[at] !== expected);
    }
  };

  const firsts: Uint8Array[] = [];
  while (firsts.length < 1.2 * LIMIT) {
    const ids = Array.from({ length: AT_ONCE }, (_, at) => firsts.length + at);
    const batches = ids.map((id) => batchOf(id));
    firsts.push(...batches);
    await deliver(batches, ErrorCode.NONE, 'A new producer');
    const most = Math.max(...nodes.map((node) => machineOf(node).producers.count));
    if (most > LIMIT) throw new Violation(`A broker remembers ${most} producers`);
  }

  for (const node of nodes) node.crash(random, false);
  for (const node of nodes) node.start();
  await cluster.until(() => cluster.leaderOf(TOPIC) !== undefined, STEP_MS, 'There is no leader');
  await deliver([firsts[60]!], ErrorCode.INVALID_TIMESTAMP, 'The retry of an evicted producer');
  await deliver([firsts[0]!, firsts.at(-1)!], ErrorCode.NONE, 'The retry of a producer that must be kept');
  await deliver([batchOf(62, 1), batchOf(62, 2)], ErrorCode.NONE, 'The next batch of an evicted producer');
  const { endOffset } = machineOf(cluster.leaderOf(TOPIC)!).log;
  if (endOffset !== firsts.length + 2) throw new Violation(`${firsts.length + 2} batches made ${endOffset} records`);
}
