/**
 * Connects the Iceberg export to a broker. The leader of partition 0 exports a topic, so exports are balanced like
 * leaderships. A brief overlap of two exporters does no harm.
 */
import type { RegistryClient } from '../../admin-api/registry-client.ts';
import { binary, bool, remainingBytes } from '../../broker/calls/binary.ts';
import { definePeerService } from '../../broker/calls/peer-service.ts';
import type { MetadataImage } from '../../broker/cluster/metadata/metadata-image.ts';
import { resolveTopicSettings } from '../../broker/config/topic-config.ts';
import type { BrokerCore } from '../../broker/module.ts';
import type { Catalog } from '../../iceberg/catalog.ts';
import { FolderCatalog } from '../../iceberg/folder-catalog.ts';
import { toHex } from '../../std/hex.ts';
import type { ObjectStore } from '../../std/object-store.ts';
import { probeObjectStore } from '../../std/probe-object-store.ts';
import type { Encoder } from './export/encoder.ts';
import { ExportError } from './export/export-error.ts';
import { type ExportedTopic, Lake, type LakeOptions } from './export/lake.ts';
import { TopicSource } from './topic-source.ts';

export interface Warehouse {
  readonly store: ObjectStore;
  /** A key prefix without leading or trailing slash. May be empty. */
  readonly folder: string;
}

/** A catalog server, or a folder or bucket without one. */
export type TablePlace = { readonly catalog: Catalog } | { readonly warehouse: Warehouse };

export type LakeMachine = TablePlace & { readonly encoder: Encoder };

export interface TopicExportsOptions extends BrokerCore {
  /** Why this cluster rejects writes, if it does. */
  recordRefusal(): string | undefined;
  readonly registry: RegistryClient | undefined;
}

/** Returns whether a broker finds this key in its warehouse. */
export const SEES_KEY = definePeerService({
  name: 'export.sees',
  request: binary(remainingBytes),
  response: binary(bool),
});

const SEES_TIMEOUT_MS = 10_000;

export function createTopicExports(options: TopicExportsOptions, machine: LakeMachine): Lake {
  const { cluster, raft, config, environment, log } = options;
  return new Lake({
    ownership: {
      clusterId: cluster.image.clusterId,
      refusal: () => options.recordRefusal(),
      predecessor: () => predecessorOf(cluster.image),
    },
    namespace: config['iceberg.namespace'].split('.'),
    ...('catalog' in machine
      ? { catalog: machine.catalog, examineWarehouse: async () => {} }
      : withoutCatalog(options, machine.warehouse)),
    encoder: machine.encoder,
    registry: options.registry,
    environment,
    log,
    topics: () => [...exportedTopics(options)],
    source: ({ topic, topicId }) => new TopicSource({ cluster, raft, topic, topicId }),
  });
}

function predecessorOf({ clusterId, restored, ownership }: MetadataImage) {
  if (restored === undefined) return undefined;
  const isTakenOver = ownership.takenOver.some(
    (backup) => backup.clusterId === restored.clusterId && backup.owner.clusterId === clusterId,
  );
  return { clusterId: restored.clusterId, isTakenOver };
}

function withoutCatalog(
  options: TopicExportsOptions,
  warehouse: Warehouse,
): Pick<LakeOptions, 'catalog' | 'examineWarehouse'> {
  const { raft, environment } = options;
  const { store, folder } = warehouse;
  SEES_KEY.serve(raft, async (key) => (await store.sizeOf(Buffer.from(key).toString())) !== undefined);
  let isSound = false;
  return {
    catalog: new FolderCatalog({ store, warehouse: folder, environment }),
    async examineWarehouse() {
      if (store.location.startsWith('file:')) return examineFolder(options, warehouse);
      if (isSound) return;
      await probeObjectStore(store, { prefix: folder === '' ? '' : `${folder}/`, random: environment.random });
      isSound = true;
    },
  };
}

function* exportedTopics({ cluster, config }: TopicExportsOptions): Generator<ExportedTopic> {
  const { topics, brokerConfigs } = cluster.image;
  for (const { name, topicId, partitions, configs } of topics.values()) {
    if (!configs.has('iceberg.enable') || cluster.partition(name, 0)?.isReady !== true) continue;
    const { isExported, icebergExport: settings } = resolveTopicSettings(configs, brokerConfigs, config);
    if (isExported) yield { topic: name, topicId, partitionCount: partitions.length, settings };
  }
}

/** A folder that is not shared would scatter the table over the brokers' local disks. */
async function examineFolder(
  { cluster, raft, environment, config }: TopicExportsOptions,
  { store, folder }: Warehouse,
): Promise<void> {
  const others = cluster.liveBrokers().filter((broker) => broker !== cluster.brokerId);
  if (others.length === 0) return;
  const name = `.flotilla-${toHex(environment.random.bytes(8))}`;
  const key = folder === '' ? name : `${folder}/${name}`;
  await store.create(key, [Buffer.from('Written by a broker to see whether the others find it\n')]);
  try {
    for (const broker of others) {
      const isSeen = await SEES_KEY.call(raft, broker, Buffer.from(key), SEES_TIMEOUT_MS).catch(() => undefined);
      if (isSeen === undefined)
        throw new ExportError(
          'unavailable',
          `Cannot check whether broker ${broker} shares iceberg.warehouse: it did not respond`,
        );
      if (isSeen) continue;
      throw new ExportError(
        'unsupported',
        `iceberg.warehouse=${config['iceberg.warehouse']} is a folder that broker ${broker} does not share: use a shared file system or a bucket`,
      );
    }
  } finally {
    await store.remove([key]);
  }
}
