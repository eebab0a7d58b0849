/** Restores a few hundred megabytes from a real bucket while brokers of the new cluster fail. */
import { randomBytes } from 'node:crypto';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { MetadataStateMachine } from '../../src/broker/cluster/metadata/metadata-state-machine.ts';
import { METADATA_GROUP_ID } from '../../src/std/brands.ts';
import { crc32c } from '../../src/std/crc32c.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { flotillaJson } from '../support/run-flotilla.ts';
import { contentOf } from '../support/write-backup.ts';
import { s3Properties, startVersitygw, type Versitygw } from './versitygw.ts';

const PARTITIONS = 12;
const MEGABYTES = Number(process.env.RESTORE_MB ?? 300);
const VALUE_BYTES = 50_000;
const VALUES = 20;

let server: Versitygw;
let cluster: InspectedCluster;
let properties: Record<string, string | number>;

beforeAll(async () => {
  server = await startVersitygw();
  server.makeBucket('backups');
  properties = {
    'remote.storage.url': 's3://backups/drill',
    ...s3Properties(server.endpoint),
    's3.region': 'us-east-1',
    'wal.max.bytes': 2 ** 28,
    'wal.segment.bytes': 2 ** 25,
  };
  cluster = await InspectedCluster.start(3, properties);
});
afterAll(async () => {
  await cluster.close();
  await server.stop();
});

const flotilla = (...args: readonly string[]) => flotillaJson(cluster, ...args);

/** Length and checksum of each partition, on the broker that leads it. */
async function checksums(): Promise<string[]> {
  const { image } = cluster.driver(1).get(METADATA_GROUP_ID)!.stateMachine as MetadataStateMachine;
  const sums: string[] = [];
  for (const { groupId } of image.topics.get('orders')!.partitions) {
    const leader = cluster.ids.find((id) => cluster.driver(id).get(groupId)?.isReady)!;
    const { batches } = await contentOf(cluster.driver(leader), groupId);
    sums.push(`${batches.length} ${crc32c(batches)}`);
  }
  return sums;
}

test('restores every byte although brokers stop midway', async () => {
  const kafka = new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING });
  const admin = kafka.admin();
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await Promise.all([admin.connect(), producer.connect()]);
  await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: PARTITIONS }] });
  for (let sent = 0, at = 0; sent < MEGABYTES * 1e6; sent += VALUES * VALUE_BYTES, at++) {
    const messages = Array.from({ length: VALUES }, () => ({
      partition: at % PARTITIONS,
      value: randomBytes(VALUE_BYTES),
    }));
    await producer.send({ topic: 'orders', messages });
  }
  await Promise.all([admin.disconnect(), producer.disconnect()]);
  const before = await checksums();
  await flotilla('backup', 'now');
  await cluster.close();

  cluster = await InspectedCluster.start(3, properties);
  const restored = flotilla('restore', '--from', 's3://backups/drill', '--timeout', '60');
  for (const id of [2, 3]) {
    await new Promise((resolve) => setTimeout(resolve, 500));
    await cluster.stopBroker(id);
    await cluster.startBroker(id);
  }
  const { tookMs, bytes } = await restored;
  console.log(
    `${(Number(bytes) / 1e6).toFixed(0)} MB with three replicas took ${(Number(tookMs) / 1000).toFixed(1)} s`,
  );
  expect(await checksums()).toEqual(before);
  expect(cluster.failures).toEqual([]);
});
