/** Setup for stories about a topic whose older records are only in the bucket. */

import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { deleteRecordsApi } from '../../../src/kafka-protocol/messages/delete-records.ts';
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { POINTS } from '../../../src/modules/bucket/backup-keys.ts';
import { decodePoint } from '../../../src/modules/bucket/point.ts';
import { expandPoint } from '../../support/expand-point.ts';
import { splitBatches } from '../../support/partition-fixture.ts';
import { imageOf } from '../cluster/node-image.ts';
import type { SimulatedBackup } from '../cluster/simulated-backup.ts';
import { Violation } from '../raft-oracle.ts';
import { formBackedUpCluster } from './backed-up-stage.ts';
import type { StoryCluster } from './story-cluster.ts';

export const TOPIC = 'orders';
export const STEP_MS = 60_000;
export const ANSWER_MS = 10_000;
export const RECORDS = 100;
const RECORD_BYTES = 2_000;
export const TIERED_CONFIGS = [
  { name: 'remote.storage.enable', value: 'true' },
  { name: 'local.retention.bytes', value: '20000' },
  { name: 'segment.bytes', value: '10000' },
];

export async function writeTieredTopic(
  seed: number,
  prepare: (backup: SimulatedBackup) => void = () => undefined,
): Promise<{ cluster: StoryCluster; backup: SimulatedBackup }> {
  const { cluster, backup } = await formBackedUpCluster(seed, {}, 300, prepare);
  await cluster.createTopic(TOPIC, TIERED_CONFIGS);
  await fillTieredTopic(cluster);
  return { cluster, backup };
}

export async function fillTieredTopic(cluster: StoryCluster): Promise<void> {
  const { random, time } = cluster;
  for (let i = 0; i < RECORDS; i++) {
    await cluster.append(TOPIC, random.bytes(RECORD_BYTES), STEP_MS, 'A record is not acknowledged');
  }
  await time.runFor(5_000);
}

/** Asks until it has all of them. */
export async function readAll(cluster: StoryCluster, from = 0, to = RECORDS): Promise<Buffer> {
  const found: Uint8Array[] = [];
  for (let next = from; next < to;) {
    const leader = cluster.leaderOf(TOPIC);
    const connection = leader && (await cluster.client.connect(leader.port));
    const partitions = [{ partition: 0, fetchOffset: next, partitionMaxBytes: 20_000 }];
    const topics = [{ topic: TOPIC, partitions }];
    const body = { maxWaitMs: 500, minBytes: 1, maxBytes: 20_000, topics, forgottenTopicsData: [] };
    const answer = await connection?.request(fetchApi, 11, body, ANSWER_MS).catch(() => undefined);
    connection?.close();
    const records = answer?.responses[0]?.partitions[0]?.records;
    for (const { baseOffset, nextOffset, bytes } of splitBatches(records ? [records] : [])) {
      if (baseOffset !== next) throw new Violation(`Offset ${next} is followed by ${baseOffset}`);
      found.push(bytes);
      next = nextOffset;
    }
    await cluster.client.sleep(10);
  }
  return Buffer.concat(found);
}

export async function deleteRecords(cluster: StoryCluster, offset: number, name = TOPIC): Promise<true | undefined> {
  const leader = cluster.leaderOf(name);
  const connection = leader && (await cluster.client.connect(leader.port));
  const body = { topics: [{ name, partitions: [{ partitionIndex: 0, offset }] }], timeoutMs: ANSWER_MS };
  const answer = await connection?.request(deleteRecordsApi, 1, body, ANSWER_MS).finally(() => connection.close());
  return answer?.topics[0]?.partitions[0]?.errorCode === ErrorCode.NONE || undefined;
}

export function checkNewestPoint(cluster: StoryCluster, { bucket }: SimulatedBackup): void {
  const folder = `prod/${imageOf(cluster.leaderOf(TOPIC)!)!.clusterId}/`;
  const newest = bucket.keys().findLast((key) => key.startsWith(folder + POINTS));
  const { number, objects } = expandPoint(decodePoint(bucket.contentOf(newest!)!), (key) =>
    bucket.contentOf(folder + key),
  );
  const missing = [...objects.keys()].find((key) => bucket.contentOf(folder + key) === undefined);
  if (missing !== undefined) throw new Violation(`Point ${number} names ${missing}, which is not in the bucket`);
}
