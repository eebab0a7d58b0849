/** The records that a change of a topic's configs leaves to retention. */
import pMap from 'p-map';
import { describeLogDirsApi } from '../../kafka-protocol/messages/describe-log-dirs.ts';
import { messageOf } from '../../std/message-of.ts';
import { type Config, type ConfigChange, describeConfigs } from '../configs.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { requireOffsets } from '../list-offsets.ts';
import { partitionsOf, type TopicPartition } from '../topic-partition.ts';

/** The offsets of one partition from `from` up to `to` expire. */
export interface Expiry {
  readonly partition: number;
  readonly from: number;
  readonly to: number;
  readonly end: number;
}

export interface RetentionPlan {
  readonly expiries: readonly Expiry[];
  /** Records before this time expire. It is 0 if none expires by age. */
  readonly cutMs: number;
  /** A size limit decides, and the plan takes a partition's records to be of equal size. */
  readonly isEstimate: boolean;
}

/** Why the records cannot be counted. */
export interface UnknownRetention {
  readonly unknown: string;
}

/** The broker configs that give each topic config its default, in their order of precedence. */
const DEFAULTS: Readonly<Record<string, readonly (readonly [name: string, factor?: number])[]>> = {
  'cleanup.policy': [['log.cleanup.policy']],
  'retention.bytes': [['log.retention.bytes']],
  'retention.ms': [['log.retention.ms'], ['log.retention.minutes', 60_000], ['log.retention.hours', 3_600_000]],
};
/** A plan does not wait for an offline partition to come back. */
const LOOKUP = { timeoutMs: 3000 };
const TOPICS_AT_ONCE = 8;
const NO_EXPIRY: RetentionPlan = { expiries: [], cutMs: 0, isEstimate: false };

/** Undefined if the changes are of other configs. `configs` are the topic's current ones. */
export async function planRetention(
  client: KafkaClient,
  topic: string,
  configs: readonly Config[],
  changes: readonly ConfigChange[],
): Promise<RetentionPlan | UnknownRetention | undefined> {
  const changed = new Map(changes.map(({ name, value }) => [name, value]));
  if (!Object.keys(DEFAULTS).some((name) => changed.has(name))) return undefined;
  async function valueAfter(name: string): Promise<string> {
    const current = configs.find((each) => each.name === name);
    const isReset = changed.get(name) === null && current?.source === 'topic';
    return isReset ? clusterDefault(client, name) : (changed.get(name) ?? current?.value ?? '');
  }
  try {
    if (!(await valueAfter('cleanup.policy')).includes('delete')) return NO_EXPIRY;
    const limitOf = async (name: string): Promise<number> =>
      changed.has(name) || changed.has('cleanup.policy') ? Number(await valueAfter(name)) : -1;
    const limits = { ms: await limitOf('retention.ms'), bytes: await limitOf('retention.bytes') };
    if (limits.bytes >= 0 && (await valueAfter('remote.storage.enable')) === 'true')
      return { unknown: 'Brokers do not report the size of tiered records' };
    return await plan(client, topic, limits);
  } catch (error) {
    return { unknown: messageOf(error) };
  }
}

/** What a change of the cluster's defaults means for the topics that have no value of their own. */
export async function planDefaults(
  client: KafkaClient,
  changes: readonly ConfigChange[],
): Promise<(RetentionPlan | UnknownRetention)[]> {
  const inherited = Object.entries(DEFAULTS).flatMap(([name, properties]) =>
    changes.filter((change) => change.name === properties[0]![0]).map(({ value }) => ({ name, value })),
  );
  if (inherited.length === 0) return [];
  if (inherited.some(({ value }) => value === null))
    return [{ unknown: "The defaults of the brokers' files apply again" }];
  const planTopic = async (name: string): Promise<RetentionPlan | UnknownRetention | undefined> => {
    const configs = await describeConfigs(client, { kind: 'topic', name });
    const isInherited = (change: ConfigChange): boolean =>
      configs.find((each) => each.name === change.name)?.source !== 'topic';
    return planRetention(client, name, configs, inherited.filter(isInherited));
  };
  const topics = (await client.metadata(null)).topics.filter(({ isInternal }) => !isInternal);
  const plans = await pMap(topics, ({ name }) => planTopic(name!).catch((error) => ({ unknown: messageOf(error) })), {
    concurrency: TOPICS_AT_ONCE,
  });
  return [NO_EXPIRY, ...plans.filter((each) => each !== undefined)];
}

async function clusterDefault(client: KafkaClient, name: string): Promise<string> {
  const { brokers } = await client.metadata([]);
  const configs = await describeConfigs(client, { kind: 'broker', name: `${brokers[0]!.nodeId}` });
  for (const [property, factor] of DEFAULTS[name]!) {
    const value = configs.find((each) => each.name === property)?.value ?? null;
    if (value !== null) return factor === undefined ? value : `${Number(value) * factor}`;
  }
  throw new Error(`The brokers do not report the default of ${name}`);
}

/** A negative limit means none. */
async function plan(client: KafkaClient, topic: string, limits: { ms: number; bytes: number }): Promise<RetentionPlan> {
  const cutMs = limits.ms < 0 ? 0 : Math.max(0, client.clock.wallMs() - limits.ms);
  if (cutMs === 0 && limits.bytes < 0) return { expiries: [], cutMs, isEstimate: false };
  const partitions = await partitionsOf(client, topic);
  const starts = await requireOffsets(client, partitions, 'earliest', LOOKUP);
  const byAge = cutMs === 0 ? starts : await requireOffsets(client, partitions, cutMs, LOOKUP);
  const ends = await requireOffsets(client, partitions, 'latest', LOOKUP);
  const sizes = limits.bytes < 0 ? undefined : await sizesOf(client, partitions);
  const expiries = partitions.map(({ partition }, at) => {
    const [from, end, size] = [starts[at]!, ends[at]!, sizes?.[at] ?? 0];
    const bySize = size > 0 ? from + Math.ceil((end - from) * (1 - limits.bytes / size)) : from;
    return { partition, from, to: Math.max(from, byAge[at]!, bySize), end };
  });
  return { expiries, cutMs, isEstimate: expiries.some(({ from, to }, at) => to > Math.max(from, byAge[at]!)) };
}

/** The size of each partition's largest replica. */
async function sizesOf(client: KafkaClient, partitions: readonly TopicPartition[]): Promise<number[]> {
  const topics = [{ topic: partitions[0]!.topic, partitions: partitions.map(({ partition }) => partition) }];
  const sizes = new Map<number, number>();
  for (const { nodeId } of (await client.metadata([])).brokers) {
    const { results } = await client.askBroker(nodeId, { api: describeLogDirsApi, body: { topics } });
    for (const { partitionIndex, partitionSize } of results
      .flatMap((each) => each.topics)
      .flatMap((each) => each.partitions))
      sizes.set(partitionIndex, Math.max(sizes.get(partitionIndex) ?? 0, partitionSize));
  }
  if (sizes.size < partitions.length) throw new Error('Sizes need DESCRIBE on the cluster, and a live replica');
  return partitions.map(({ partition }) => sizes.get(partition)!);
}
