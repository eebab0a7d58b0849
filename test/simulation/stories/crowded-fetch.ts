/**
 * A fetch of two partitions has little room left for the second, which is compacted and asked for in a gap. If the next
 * batch does not fit, the response must have none of that partition, and not a later one that does fit.
 */
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { recordsIn } from '../cluster/combined/keyed-history.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const PLAIN = 'orders';
const COMPACTED = 'state';
const STEP_MS = 60_000;
const FETCH_BYTES = 5_000;

export async function crowdedFetch(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'log.cleaner.backoff.ms': '300' });
  const put = (topic: string, key: string, valueBytes: number): Promise<void> => {
    const record = { timestamp: cluster.time.wallMs(), key: Buffer.from(key), value: Buffer.alloc(valueBytes) };
    return cluster.appendBatch(topic, encodeRecordBatch([record]), STEP_MS, 'A record is not acknowledged');
  };
  await cluster.form();
  await cluster.createTopic(PLAIN);
  await cluster.createTopic(COMPACTED, [{ name: 'segment.bytes', value: '10000' }]);
  await put(PLAIN, 'first', 4_000);
  await put(COMPACTED, 'overwritten', 100);
  await put(COMPACTED, 'large', 2_000);
  for (let index = 0; index < 90; index++) await put(COMPACTED, index === 50 ? 'overwritten' : `${index}`, 300);
  await cluster.configure(COMPACTED, { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01' });
  await cluster.time.runFor(4_000);
  const leader = cluster.leaderOf(COMPACTED)!;
  await cluster.moveLeader(PLAIN, leader);

  const firstOffsetAfter = async (...others: string[]): Promise<number | undefined> => {
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: FETCH_BYTES }];
    const topics = [...others, COMPACTED].map((topic) => ({ topic, partitions }));
    const request = { maxWaitMs: 500, minBytes: 1, maxBytes: FETCH_BYTES, topics, forgottenTopicsData: [] };
    const connection = await cluster.client.connect(leader.port);
    const { responses } = await connection!.request(fetchApi, 11, request, STEP_MS);
    return recordsIn(responses.at(-1)!.partitions[0]!.records ?? new Uint8Array(0))[0]?.offset;
  };
  const alone = await cluster.settle(firstOffsetAfter(), STEP_MS, 'No response');
  const crowded = await cluster.settle(firstOffsetAfter(PLAIN), STEP_MS, 'No response');
  if (alone !== 1 || crowded !== undefined) {
    throw new Violation(`A fetch at offset 0 begins at ${alone} by itself, and at ${crowded} after another partition`);
  }
}
