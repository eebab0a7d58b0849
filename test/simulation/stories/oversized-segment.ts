/**
 * A broker is killed just after it has flushed a record that is twice as large as its whole WAL. Its next start writes
 * that record again into a segment of its own size, which only further appends can fill. It must take them.
 */
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'topic';
const STEP_MS = 20_000;
/** Shorter than the time after which a checkpoint of another group may happen to fill the segment. */
const APPEND_MS = 1_000;

export async function oversizedSegment(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { random, time } = cluster;
  const node = cluster.nodes[0]!;
  await cluster.form();
  const { stats } = node.driver!.storage;
  const sizeBytes = 2 * stats.bytesLimit;
  await cluster.createTopic(TOPIC, [{ name: 'max.message.bytes', value: `${2 * sizeBytes}` }], [node.brokerId]);
  const records = encodeRecordBatch([{ timestamp: time.wallMs(), value: random.bytes(sizeBytes) }]);
  const connection = await cluster.step(cluster.client.connect(node.port));
  const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records }] }];
  connection!.request(produceApi, 7, { acks: -1, timeoutMs: STEP_MS, topicData }, STEP_MS).catch(() => undefined);
  await cluster.until(() => stats.flushedBytes > sizeBytes, STEP_MS, 'A large record is not flushed');
  node.crash(random, false);
  node.start();
  await cluster.until(() => node.state === 'running', STEP_MS, 'The broker does not start');
  await time.runFor(1_000);
  await cluster.append(TOPIC, random.bytes(10), APPEND_MS, 'The broker accepts no records after its restart');
}
