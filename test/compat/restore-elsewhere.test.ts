/** The new cluster's state and configuration before a restore must not cause record loss. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Producer, stringSerializers } from '@platformatic/kafka';
import { expect, onTestFinished, test } from 'vitest';
import { decodeMetadataState, encodeMetadataState } from '../../src/broker/cluster/metadata/metadata-state-codec.ts';
import type { MetadataStateMachine } from '../../src/broker/cluster/metadata/metadata-state-machine.ts';
import { parseEndpoints, withClient } from '../../src/cli/connection-options.ts';
import { ErrorCode } from '../../src/kafka-protocol/error-codes.ts';
import { incrementalAlterConfigsApi } from '../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { metadataApi } from '../../src/kafka-protocol/messages/metadata.ts';
import { BackupFolder } from '../../src/modules/bucket/backup-folder.ts';
import { pointKey } from '../../src/modules/bucket/backup-keys.ts';
import { encodePoint } from '../../src/modules/bucket/point.ts';
import { FolderObjectStore } from '../../src/node/disk/folder-object-store.ts';
import { METADATA_GROUP_ID } from '../../src/std/brands.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { flotillaJson, runFlotilla } from '../support/run-flotilla.ts';
import { writeBackup } from '../support/write-backup.ts';

async function start(properties = {}): Promise<InspectedCluster> {
  const cluster = await InspectedCluster.start(1, properties);
  onTestFinished(() => cluster.close());
  return cluster;
}

const imageOf = (cluster: InspectedCluster) =>
  (cluster.driver(1).get(METADATA_GROUP_ID)!.stateMachine as MetadataStateMachine).image;

async function backUp(cluster: InspectedCluster) {
  const path = mkdtempSync(join(tmpdir(), 'flotilla-backup-'));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  const store = await FolderObjectStore.open(path);
  await writeBackup(cluster.driver(1), { store, startedMs: Date.now() });
  return { path, from: `file://${path}`, folder: new BackupFolder(store, '', imageOf(cluster).clusterId) };
}

async function producerOf({ bootstrap }: InspectedCluster): Promise<(value: string) => Promise<number>> {
  const producer = new Producer({
    clientId: 'shop',
    bootstrapBrokers: bootstrap,
    idempotent: true,
    serializers: stringSerializers,
  });
  onTestFinished(() => producer.close());
  await producer.initIdempotentProducer({});
  return async (value) => {
    const { offsets } = await producer.send({ messages: [{ topic: 'orders', partition: 0, value }] });
    return Number(offsets![0]!.offset);
  };
}

test('a producer that got its id before the restore is not mistaken for one in the backup', async () => {
  const [old, cluster] = await Promise.all([start(), start()]);
  await runFlotilla(old, 'topics', 'create', 'orders');
  const sendOld = await producerOf(old);
  for (const value of ['a', 'b']) await sendOld(value);
  const send = await producerOf(cluster);
  await flotillaJson(cluster, 'restore', '--from', (await backUp(old)).from);
  expect([await send('c'), await send('d')]).toEqual([2, 3]);
});

test("a topic keeps the retention that it had from its cluster's defaults", async () => {
  const [old, cluster] = await Promise.all([start(), start()]);
  const configs = [{ name: 'log.retention.ms', configOperation: 0, value: '-1' }];
  const body = { resources: [{ resourceType: 4, resourceName: '', configs }], validateOnly: false };
  await withClient({ bootstrapServer: parseEndpoints(old.bootstrap.join()), timeout: 30, isQuiet: true }, (client) =>
    client.ask({ api: incrementalAlterConfigsApi, body }),
  );
  await runFlotilla(old, 'topics', 'create', 'orders');
  const result = await flotillaJson(cluster, 'restore', '--from', (await backUp(old)).from, '--topic', 'orders');
  expect(result.configsAdded).toEqual([{ name: 'retention.ms', value: '-1' }]);
  expect([...imageOf(cluster).topics.get('orders')!.configs]).toEqual([['retention.ms', '-1']]);
});

test('a recovery point whose topic was being restored from an expired one is rejected, or restored without those records', async () => {
  const [first, second, third] = await Promise.all([start(), start(), start()]);
  await runFlotilla(first, 'topics', 'create', 'orders');
  const source = await backUp(first);
  await flotillaJson(second, 'restore', '--from', source.from, '--topic', 'orders');
  const { from, folder } = await backUp(second);
  // Rewrite the recovery point as if it had been made just after the restore began.
  const point = (await folder.readPoint(1))!;
  const state = decodeMetadataState(point.metadata);
  const restoredTopics = state.restoredTopics.withChanges(
    [...state.restoredTopics].map(([topicId, topic]) => [topicId, { ...topic, isComplete: false }]),
  );
  const early = {
    ...point,
    rows: [],
    objects: new Map(),
    metadata: encodeMetadataState(state.with({ restoredTopics })),
  };
  await folder.store.put(folder.keyOf(pointKey(1)), [encodePoint(early)]);
  expect((await flotillaJson(third, 'restore', '--from', from, '--dry-run')).holes).toEqual([]);

  rmSync(join(source.path, source.folder.keyOf('')), { recursive: true });
  await expect(flotillaJson(third, 'restore', '--from', from)).rejects.toThrow(/lacks topic orders.*--skip-damaged/);
  const result = await flotillaJson(third, 'restore', '--from', from, '--skip-damaged');
  expect(result).toMatchObject({ isRestored: true, holes: [{ topic: 'orders', partition: 0 }] });
  expect(await (await producerOf(third))('a')).toBe(0);
});

test.each([[[]], [['--topic', 'orders']]])(
  'restore %j fails at a corrupt record, and finishes with the command that doctor suggests',
  async (flags: string[]) => {
    const [old, cluster] = await Promise.all([start(), start()]);
    await runFlotilla(old, 'topics', 'create', 'orders');
    await (await producerOf(old))('old');
    const { from, folder } = await backUp(old);
    const { key, position, sizeBytes } = (await folder.readPoint(1))!.rows.flatMap(({ extents }) => extents)[0]!;
    const bytes = (await folder.store.read(folder.keyOf(key)))!;
    bytes[position + sizeBytes - 2]! ^= 1;
    await folder.store.put(folder.keyOf(key), [bytes]);

    await expect(runFlotilla(cluster, 'restore', '--from', from, ...flags)).rejects.toThrow(
      `orders-0 cannot get offsets 0 to 0: ${folder.addressOf(key)} is corrupt`,
    );
    expect(await (await producerOf(cluster))('new')).toBe(1);
    const [, advice] = /"command": ?"flotilla (restore [^"]+)"/.exec(
      (await runFlotilla(cluster, 'doctor', '--json')).output,
    )!;
    expect(await flotillaJson(cluster, ...advice!.split(' '))).toMatchObject({
      isRestored: true,
      holes: [{ topic: 'orders', partition: 0, from: 0, to: 1 }],
    });
  },
);

test('a backup above the limits is restored, and the cluster then deletes topics but creates none', async () => {
  const [old, cluster] = await Promise.all([start(), start({ 'max.topics': 1 })]);
  for (const name of ['orders', 'refunds']) await runFlotilla(old, 'topics', 'create', name);
  await flotillaJson(cluster, 'restore', '--from', (await backUp(old)).from);
  await runFlotilla(cluster, 'topics', 'delete', 'refunds', '--yes');
  await expect(runFlotilla(cluster, 'topics', 'create', 'more')).rejects.toThrow('2 topics, but max.topics is 1');
  const options = { bootstrapServer: parseEndpoints(cluster.bootstrap.join()), timeout: 30, isQuiet: true };
  const body = { topics: [{ name: 'more' }], allowAutoTopicCreation: true };
  const { topics } = await withClient(options, (client) => client.ask({ api: metadataApi, body }));
  expect(topics[0]!.errorCode).toBe(ErrorCode.POLICY_VIOLATION);
  expect((await runFlotilla(cluster, 'doctor')).output).toContain('max.topics is 1');
});
