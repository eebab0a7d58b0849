/** Data that changes slowly and is costly to poll: sizes, disks, start offsets, retention. Denied parts are omitted. */
import type { KafkaClient } from '../../client/kafka-client.ts';
import { listOffsets } from '../../client/list-offsets.ts';
import { nameOf } from '../../client/topic-partition.ts';
import { describeConfigsApi } from '../../kafka-protocol/messages/describe-configs.ts';
import { describeLogDirsApi } from '../../kafka-protocol/messages/describe-log-dirs.ts';
import { sum } from '../sum.ts';
import { type Held, heldByConfigs } from './held.ts';
import type { Poll } from './poll.ts';

export const STORAGE_MS = 60_000;
const TOPIC_RESOURCE = 2;

export type Retention = number | 'forever' | 'compacted';

export interface Disk {
  readonly totalBytes: number;
  readonly freeBytes: number;
  readonly bytesByTopic: ReadonlyMap<string, number>;
}

export interface Storage {
  readonly atMs: number;
  readonly disks: ReadonlyMap<number, Disk>;
  /** `sizes` and `starts` are keyed by `nameOf` the partition. A size is that of one replica. */
  readonly sizes: ReadonlyMap<string, number>;
  readonly starts: ReadonlyMap<string, number | null>;
  /** Empty unless the mirror's status is missing. */
  readonly held: Held;
  /** The remaining maps are keyed by topic. */
  readonly recordBytes: ReadonlyMap<string, number>;
  readonly retentions: ReadonlyMap<string, Retention>;
  readonly inSyncMin: ReadonlyMap<string, number>;
}

export async function pollStorage(client: KafkaClient, look: Poll): Promise<Storage> {
  const disks = new Map<number, Disk>();
  const sizes = new Map<string, number>();
  async function measure(id: number): Promise<void> {
    const { results } = await client.askBroker(id, { api: describeLogDirsApi, body: { topics: null } });
    const bytesByTopic = new Map<string, number>();
    for (const { name: topic, partitions } of results.flatMap(({ topics }) => topics)) {
      for (const { partitionIndex: partition, partitionSize } of partitions) {
        const name = nameOf({ topic, partition });
        sizes.set(name, Math.max(sizes.get(name) ?? 0, partitionSize));
        bytesByTopic.set(topic, (bytesByTopic.get(topic) ?? 0) + partitionSize);
      }
    }
    const totalBytes = sum(results, (directory) => directory.totalBytes);
    if (totalBytes > 0)
      disks.set(id, { totalBytes, freeBytes: sum(results, (each) => each.usableBytes), bytesByTopic });
  }
  const led = look.partitions.filter(({ end }) => end);
  const [offsets, settings, held] = await Promise.all([
    listOffsets(client, led, 'earliest'),
    settingsOf(client, [...new Set(look.partitions.map(({ topic }) => topic))]),
    heldByConfigs(client, look),
    Promise.allSettled(look.brokers.filter(({ state }) => state === 'up').map(({ id }) => measure(id))),
  ]);
  const starts = new Map(led.map((each, i) => [nameOf(each), offsets[i] ?? null]));
  const recordBytes = new Map<string, number>();
  for (const { name, partitions } of look.topics.values()) {
    const records = sum(partitions, (each) => each.end && each.end - (starts.get(nameOf(each)) ?? 0));
    if (records > 0) recordBytes.set(name, sum(partitions, (each) => sizes.get(nameOf(each))) / records);
  }
  return { atMs: look.atMs, disks, sizes, starts, held, recordBytes, ...settings };
}

async function settingsOf(
  client: KafkaClient,
  topics: readonly string[],
): Promise<Pick<Storage, 'retentions' | 'inSyncMin'>> {
  const configurationKeys = ['retention.ms', 'cleanup.policy', 'min.insync.replicas'];
  const resources = topics.map((resourceName) => ({ resourceType: TOPIC_RESOURCE, resourceName, configurationKeys }));
  const { results } = await client.ask({ api: describeConfigsApi, body: { resources } }).catch(() => ({ results: [] }));
  const inSyncMin = new Map<string, number>();
  const retentions = new Map<string, Retention>();
  for (const { resourceName, configs } of results) {
    const [ms, policy, least] = configurationKeys.map((key) => configs.find(({ name }) => name === key)?.value);
    if (least) inSyncMin.set(resourceName, Number(least));
    if (ms) retentions.set(resourceName, policy === 'compact' ? 'compacted' : Number(ms) < 0 ? 'forever' : Number(ms));
  }
  return { retentions, inSyncMin };
}
