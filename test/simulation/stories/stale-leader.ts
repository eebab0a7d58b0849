/**
 * A leader whose clock is slow is cut off, and still believes that it leads when its successor has acknowledged a
 * record. It must not tell a consumer that the log ends before that record.
 */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { listOffsetsApi } from '../../../src/kafka-protocol/messages/list-offsets.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const STEP_MS = 20_000;
const ANSWER_MS = 1_000;
const LATEST = -1;

export async function staleLeader(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, [0.3, 1, 1]);
  cluster.stepMs = STEP_MS;
  const { client, nodes } = cluster;
  await cluster.form();
  await cluster.createTopic(TOPIC);
  const [old, ...others] = nodes;
  await cluster.moveLeader(TOPIC, old!);
  await cluster.append(TOPIC, Buffer.from('first'), STEP_MS, 'A record is not acknowledged');
  const consumer = (await cluster.step(client.connect(old!.port)))!;
  cluster.isolate(old!);
  await cluster.until(() => cluster.leaderOf(TOPIC, others) !== undefined, STEP_MS, 'No other leader is elected');

  const producer = (await cluster.step(client.connect(cluster.leaderOf(TOPIC, others)!.port)))!;
  const records = encodeRecordBatch([{ timestamp: cluster.time.wallMs(), value: Buffer.from('second') }]);
  const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records }] }];
  const written = await cluster.step(
    producer.request(produceApi, 9, { acks: 1, timeoutMs: ANSWER_MS, topicData }, STEP_MS),
  );
  const isStaged = written.responses[0]!.partitionResponses[0]!.baseOffset === 1;
  if (!isStaged || cluster.replicaOf(old!, TOPIC)?.role !== 'leader') throw new Error('There are not two leaders');

  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: LATEST }] }];
  const answer = await cluster.step(
    consumer.request(listOffsetsApi, 5, { replicaId: -1, topics }, ANSWER_MS).catch(() => undefined),
  );
  const { errorCode, offset } = answer?.topics[0]?.partitions[0] ?? {};
  if (errorCode === ErrorCode.NONE)
    throw new Violation(`An old leader says that the log ends at ${offset} instead of 2`);
}
