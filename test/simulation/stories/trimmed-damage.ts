/** DeleteRecords moves the log start into a segment, which is then corrupted. Peers must repair it. */

import type { PartitionStateMachine } from '../../../src/broker/partition/partition-state-machine.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { deleteRecordsApi } from '../../../src/kafka-protocol/messages/delete-records.ts';
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'state';
const STEP_MS = 60_000;
const CONFIGS = {
  'cleanup.policy': 'compact,delete',
  'min.cleanable.dirty.ratio': '0.01',
  'max.compaction.lag.ms': '1000',
};

/** The segment is compacted, and one of its live batches is corrupt. */
export function trimmedDamage(seed: number): Promise<void> {
  return trimAndDamage(seed, true);
}

/** The segment is not compacted, and its deleted batches are corrupt as well. */
export function damageBelowLogStart(seed: number): Promise<void> {
  return trimAndDamage(seed, false);
}

async function trimAndDamage(seed: number, isCompacted: boolean): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'log.cleaner.backoff.ms': '500' });
  cluster.stepMs = STEP_MS;
  const { time, client } = cluster;
  await cluster.form();
  await cluster.createTopic(TOPIC);
  if (isCompacted) await cluster.configure(TOPIC, CONFIGS);
  for (let index = 0; index < 40; index++) {
    const record = { timestamp: time.wallMs(), key: Buffer.from(`${index >> 1}`), value: Buffer.alloc(500, index) };
    await cluster.appendBatch(TOPIC, encodeRecordBatch([record]), STEP_MS, 'A record is not acknowledged');
  }
  await cluster.until(
    () => !isCompacted || cluster.machinesOf(TOPIC).every(({ compactedTo }) => compactedTo > 0),
    STEP_MS,
    'Nothing is compacted',
  );
  await time.runFor(4_000);
  const leader = cluster.leaderOf(TOPIC)!;
  if (!isCompacted) {
    // Otherwise so few records would be served from memory.
    await cluster.step(leader.stop());
    leader.start();
    await cluster.moveLeader(TOPIC, leader);
    for (const { driver } of cluster.nodes) driver!.checkpoint(cluster.groupIdOf(TOPIC)!);
  }
  const connection = (await cluster.step(client.connect(leader.port)))!;
  const trimmed = [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset: 3 }] }];
  await cluster.step(connection.request(deleteRecordsApi, 1, { timeoutMs: 1_000, topics: trimmed }, STEP_MS));
  await time.runFor(1_000);

  const { log } = cluster.replicaOf(leader, TOPIC)!.stateMachine as PartitionStateMachine;
  const { logPath, sizeBytes, nextOffset } = log.segments[0]!;
  cluster.damaged.add(leader.brokerId);
  if (isCompacted) leader.disk.flipBit(logPath, sizeBytes - 50, 3);
  else leader.disk.damage(logPath, 0, new Uint8Array(sizeBytes));
  const topics = [
    { topic: TOPIC, partitions: [{ partition: 0, fetchOffset: nextOffset - 1, partitionMaxBytes: 20_000 }] },
  ];
  const fetch = async (): Promise<true | undefined> => {
    const request = { maxWaitMs: 100, minBytes: 1, maxBytes: 20_000, topics, forgottenTopicsData: [] };
    const { responses } = await connection.request(fetchApi, 11, request, STEP_MS);
    const { errorCode, records } = responses[0]!.partitions[0]!;
    return errorCode === ErrorCode.NONE && records?.length ? true : undefined;
  };
  await cluster.retry(fetch, STEP_MS, 'The damaged segment is not repaired');
}
