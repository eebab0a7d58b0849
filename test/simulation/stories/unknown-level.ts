/**
 * A broker returns with a new disk, and does not have the metadata yet. It must not claim that the cluster's feature
 * level is too low, because clients would stop for good. Only the command line gets responses from it.
 */
import { errorName, isRetriable } from '../../../src/kafka-protocol/error-codes.ts';
import { consumerGroupDescribeApi } from '../../../src/kafka-protocol/messages/consumer-group-describe.ts';
import { consumerGroupHeartbeatApi } from '../../../src/kafka-protocol/messages/consumer-group-heartbeat.ts';
import { initProducerIdApi } from '../../../src/kafka-protocol/messages/init-producer-id.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { shareAcknowledgeApi } from '../../../src/kafka-protocol/messages/share-fetch.ts';
import { shareGroupHeartbeatApi } from '../../../src/kafka-protocol/messages/share-group-heartbeat.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { imageOf } from '../cluster/node-image.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const STEP_MS = 30_000;
const MEMBER = { groupId: 'group', memberId: 'member', memberEpoch: 1, subscribedTopicNames: null };

export async function unknownLevel(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  await cluster.form();
  const replaced = cluster.nodes[0]!;
  await cluster.time.runFor(1_000);
  replaced.wipe(cluster.random);
  replaced.start();
  while (replaced.driver === undefined) await cluster.time.runFor(0.1);
  cluster.isolate(replaced);
  await cluster.until(() => replaced.state === 'running', STEP_MS, 'The replaced broker does not start');
  const connection = (await cluster.step(cluster.client.asTool().connect(cluster.client.options.bootstrap[0]!)))!;
  const transactionalId = 'writer';
  const records = encodeRecordBatch([{ timestamp: 0, value: Buffer.from('value') }]);
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }];
  const responses = Promise.all([
    connection.request(initProducerIdApi, 4, { transactionalId, transactionTimeoutMs: STEP_MS }),
    connection
      .request(produceApi, 9, { transactionalId, acks: -1, timeoutMs: STEP_MS, topicData })
      .then((response) => response.responses[0]!.partitionResponses[0]!),
    connection.request(consumerGroupHeartbeatApi, 1, { ...MEMBER, topicPartitions: null }),
    connection.request(consumerGroupDescribeApi, 1, { groupIds: [MEMBER.groupId] }).then(({ groups }) => groups[0]!),
    connection.request(shareGroupHeartbeatApi, 1, MEMBER),
    connection.request(shareAcknowledgeApi, 1, { ...MEMBER, shareSessionEpoch: 1, topics: [] }),
  ]);
  const codes = (await cluster.step(responses)).map(({ errorCode }) => errorCode);
  if ((imageOf(replaced)?.featureLevel ?? 1) > 1) throw new Violation('The replaced broker has learned the level');
  if (!codes.every(isRetriable)) throw new Violation(`Clients get ${codes.map(errorName).join(', ')}`);
}
