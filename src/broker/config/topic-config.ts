/**
 * Defines topic configs and resolves their effective values. Every config and value that Kafka accepts is accepted;
 * `whyNoEffect` marks those that have no effect here.
 */

import { LEVEL } from '../../std/feature-level.ts';
import { QUEUE_UNFINISHED_MS } from '../../std/job-retention.ts';
import { mirrorIn } from '../../std/mirror-configs.ts';
import { BATCH_BYTES_MAX } from '../../std/size-limits.ts';
import type { BrokerConfig } from './broker-config.ts';
import { BROKER_PROPERTIES, type BrokerPropertyName } from './broker-properties.ts';
import { COMPRESSION_LEVELS, COMPRESSION_TYPE } from './compression-configs.ts';
import { boolean, type ConfigDefinition, int, long, oneOf, ratio } from './config-definition.ts';
import { INERT_TOPIC_CONFIGS } from './inert-topic-configs.ts';
import { MIRROR_TOPIC_CONFIGS } from './mirror-configs.ts';
import { throttledReplicas } from './per-broker-configs.ts';
import { CLEANUP_POLICY, MESSAGE_BYTES_MAX, RETENTION_BYTES } from './storage-configs.ts';
import {
  COLUMNS,
  DEBEZIUM_TYPES,
  KEY_DECODE,
  MODE,
  messageName,
  PARTITION_SPEC,
  SCHEMA_SUBJECT,
  SCHEMA_VERSION,
  TABLE,
  tableLayout,
} from './table-configs.ts';
import type { TopicSettings } from './topic-settings.ts';

/** Codes of DescribeConfigs: where a value comes from. */
export const CONFIG_SOURCE = {
  topic: 1,
  dynamicBroker: 2,
  dynamicClusterDefault: 3,
  brokerFile: 4,
  default: 5,
  group: 8,
} as const;
export type ConfigSource = (typeof CONFIG_SOURCE)[keyof typeof CONFIG_SOURCE];

/** The broker property that an unset topic config falls back to. `factor` converts its unit. */
interface Synonym {
  readonly property: BrokerPropertyName;
  readonly factor?: number;
}

interface TopicConfigDefinition<Value> extends ConfigDefinition<Value> {
  readonly synonyms: readonly Synonym[];
}

export const TOPIC_CONFIGS = {
  'backup.enable': topic(
    boolean({
      default: true,
      documentation:
        "Includes the topic's records in the backup. If false, the topic is restored empty, with its configs; this suits data that is easy to produce again.",
    }),
  ),
  'cleanup.policy': topic(CLEANUP_POLICY, 'log.cleanup.policy'),
  'compression.gzip.level': topic(COMPRESSION_LEVELS['compression.gzip.level'], 'compression.gzip.level'),
  'compression.lz4.level': topic(COMPRESSION_LEVELS['compression.lz4.level'], 'compression.lz4.level'),
  'compression.type': topic(COMPRESSION_TYPE, 'compression.type'),
  'compression.zstd.level': topic(COMPRESSION_LEVELS['compression.zstd.level'], 'compression.zstd.level'),
  'delayed.delivery.enable': {
    ...topic(
      oneOf({
        words: ['auto', 'true', 'false'],
        default: 'auto',
        anyCase: true,
        documentation:
          'Whether share groups get a record with the header flotilla-run-at only from that time on. With `auto` they do, unless the topic is compacted. `true` also rejects malformed times, and keeps delayed jobs before any group has started. It cannot be turned off again, and excludes compaction.',
      }),
    ),
    levelOf: (mode: string): number | undefined => (mode === 'auto' ? LEVEL.keptJobs : undefined),
  },
  'delayed.delivery.max.ms': topic(
    long({
      default: 2_592_000_000,
      min: 0,
      documentation:
        'A job whose time is further ahead than this becomes a dead letter. With delayed.delivery.enable=true, it is rejected instead.',
    }),
  ),
  'delete.retention.ms': topic(
    long({
      default: 86_400_000,
      min: 0,
      documentation: 'How long tombstones stay readable in a compacted topic.',
    }),
    'log.cleaner.delete.retention.ms',
  ),
  'follower.replication.throttled.replicas': topic(throttledReplicas),
  'iceberg.columns': topic(COLUMNS),
  'iceberg.commit.interval.ms': topic(
    int({
      default: 10_000,
      min: 100,
      documentation: 'Interval between table commits while new records arrive.',
    }),
  ),
  'iceberg.debezium.types': topic(DEBEZIUM_TYPES),
  'iceberg.enable': topic(
    boolean({
      default: false,
      documentation:
        'Exports each record exactly once to an Apache Iceberg table. Requires iceberg.warehouse or iceberg.catalog.uri on the brokers. Retention waits for the export, up to iceberg.retention.hold.bytes.',
    }),
  ),
  'iceberg.key.decode': topic(KEY_DECODE),
  'iceberg.key.message': topic(messageName('keys')),
  'iceberg.mode': topic(MODE),
  'iceberg.partition.spec': topic(PARTITION_SPEC),
  'iceberg.pause': topic(
    boolean({
      default: false,
      documentation: 'Pauses the export. Retention still waits for it.',
    }),
  ),
  'iceberg.schema.message': topic(messageName('values')),
  'iceberg.schema.subject': topic(SCHEMA_SUBJECT),
  'iceberg.schema.version': topic(SCHEMA_VERSION),
  'iceberg.table': topic(TABLE),
  'index.interval.bytes': topic(
    int({ default: 4096, min: 0, documentation: 'Bytes between two entries of the offset and time indexes.' }),
    'log.index.interval.bytes',
  ),
  'leader.replication.throttled.replicas': topic(throttledReplicas),
  'local.retention.bytes': topic(
    long({
      default: -2,
      min: -2,
      documentation:
        'With remote.storage.enable, the local partition size above which the oldest uploaded segments are deleted from disk; -1: no limit, -2: retention.bytes.',
    }),
    'log.local.retention.bytes',
  ),
  'local.retention.ms': topic(
    long({
      default: -2,
      min: -2,
      documentation:
        'With remote.storage.enable, the age at which uploaded records are deleted from local disk; -1: never, -2: retention.ms.',
    }),
    'log.local.retention.ms',
  ),
  'max.compaction.lag.ms': topic(
    long({
      default: 2n ** 63n - 1n,
      min: 1,
      documentation: 'Age at which records of a compacted topic are compacted regardless of the dirty ratio.',
    }),
    'log.cleaner.max.compaction.lag.ms',
  ),
  'max.message.bytes': topic(MESSAGE_BYTES_MAX, 'message.max.bytes'),
  'message.timestamp.after.max.ms': topic(
    long({
      default: 2n ** 63n - 1n,
      min: 0,
      documentation: "How much later than the leader's clock a record's timestamp may be.",
    }),
    'log.message.timestamp.after.max.ms',
  ),
  'message.timestamp.before.max.ms': topic(
    long({
      default: 2n ** 63n - 1n,
      min: 0,
      documentation: "How much earlier than the leader's clock a record's timestamp may be.",
    }),
    'log.message.timestamp.before.max.ms',
  ),
  'message.timestamp.type': topic(
    oneOf({
      words: ['CreateTime', 'LogAppendTime'],
      default: 'CreateTime',
      documentation: 'Whether record timestamps are set by the producer or the leader.',
    }),
    'log.message.timestamp.type',
  ),
  'min.cleanable.dirty.ratio': topic(
    ratio({
      default: 0.5,
      documentation: 'Fraction of a partition that must be new since the last compaction to trigger the next.',
    }),
    'log.cleaner.min.cleanable.ratio',
  ),
  'min.compaction.lag.ms': topic(
    long({ default: 0, min: 0, documentation: 'Minimum age before compaction may remove a record.' }),
    'log.cleaner.min.compaction.lag.ms',
  ),
  'min.insync.replicas': topic(
    int({
      default: 1,
      min: 1,
      documentation:
        'Replicas that must flush a record before acks=all is acknowledged. A majority is always required, even if this is lower.',
    }),
    'min.insync.replicas',
  ),
  ...MIRROR_TOPIC_CONFIGS,
  'remote.log.copy.disable': topic(
    boolean({
      default: false,
      documentation: 'Stops uploads to tiered storage. Uploaded records stay readable until retention deletes them.',
    }),
  ),
  'remote.log.delete.on.disable': topic(
    boolean({
      default: false,
      documentation:
        'Must be true to turn off remote.storage.enable, which deletes all records that exist only in the bucket.',
    }),
  ),
  'remote.storage.enable': topic(
    boolean({
      default: false,
      documentation:
        'Enables tiered storage: records are uploaded to remote.storage.url, so brokers can delete their copies (see local.retention.ms). Consumers read both tiers transparently.',
    }),
  ),
  'retention.bytes': topic(RETENTION_BYTES, 'log.retention.bytes'),
  'retention.future.timestamps': topic(
    oneOf({
      words: ['auto', 'expire', 'keep'],
      default: 'auto',
      documentation:
        'How retention.ms treats a segment with a timestamp more than an hour in the future. `expire` ages it from its last write. `keep` waits for that timestamp, which also keeps all later segments. `auto` is `expire`, except for some topics from before an upgrade, which flotilla doctor reports when it matters.',
    }),
  ),
  'retention.ms': topic(
    long({ default: 604_800_000, min: -1, documentation: 'Age at which records are deleted; -1: never.' }),
    'log.retention.ms',
    { property: 'log.retention.minutes', factor: 60_000 },
    { property: 'log.retention.hours', factor: 3_600_000 },
  ),
  'retention.unfinished.ms': topic(
    long({
      default: 0,
      min: 0,
      documentation:
        'How much longer than retention.ms the log is kept from the oldest record that a share group has not finished. Without a share group, all records are unfinished, except in a dead-letter topic. Jobs stay even longer, unless the topic has its own retention.ms, or this is set to anything but 30 days.',
    }),
  ),
  'segment.bytes': topic(
    int({ default: 2 ** 30, min: 14, documentation: 'Size at which a partition rolls a new segment.' }),
    'log.segment.bytes',
  ),
  'segment.ms': topic(
    long({ default: 604_800_000, min: 1, documentation: 'Age at which a partition rolls a new segment.' }),
    'log.roll.ms',
    { property: 'log.roll.hours', factor: 3_600_000 },
  ),
  'errors.deadletterqueue.group.enable': topic(
    boolean({ default: false, documentation: 'Share groups may write their dead letters to this topic.' }),
  ),
  ...INERT_TOPIC_CONFIGS,
};

export function isInBackup({ configs }: { readonly configs: ReadonlyMap<string, string> }): boolean {
  return TOPIC_CONFIGS['backup.enable'].parse(configs.get('backup.enable') ?? 'true');
}

export type TopicConfigName = keyof typeof TOPIC_CONFIGS;

/** Broker properties that can be changed cluster-wide at run time. */
export const DYNAMIC_BROKER_PROPERTIES: ReadonlySet<BrokerPropertyName> = new Set([
  ...Object.values(TOPIC_CONFIGS)
    .flatMap((definition): readonly Synonym[] => definition.synonyms)
    .filter((synonym) => synonym.factor === undefined)
    .map((synonym) => synonym.property),
  'log.cleaner.io.max.bytes.per.second',
  'gateway.exempt.client.ids',
  'errors.deadletterqueue.auto.create.topics.enable',
  'errors.deadletterqueue.topic.name.prefix',
  'group.consumer.assignment.interval.ms',
]);

/** A property's value. One that was set for all brokers at run time, which `ofAll` has, overrides the broker's file. */
export function clusterWide<Name extends BrokerPropertyName>(
  name: Name,
  ofAll: ReadonlyMap<string, string> | undefined,
  config: Pick<BrokerConfig, Name>,
): BrokerConfig[Name] {
  const value = ofAll?.get(name);
  return value === undefined ? config[name] : (BROKER_PROPERTIES[name].parse(value) as BrokerConfig[Name]);
}

export interface ConfigCandidate {
  readonly name: string;
  readonly value: string;
  readonly source: ConfigSource;
  /** `value` was converted from the unit of the named property. */
  readonly isConverted?: boolean;
}

/** The sources that override a topic config's built-in default. */
export interface ConfigLayers {
  /** Empty for a topic that does not exist yet. */
  readonly topicConfigs: ReadonlyMap<string, string>;
  /** MetadataImage.brokerConfigs. */
  readonly dynamicBrokerConfigs: ReadonlyMap<string, ReadonlyMap<string, string>>;
  readonly brokerConfig: Pick<BrokerConfig, 'fileValues'>;
}

/** All candidates for one topic config, the effective one first; never empty. */
export function topicConfigCandidates(name: TopicConfigName, layers: ConfigLayers): readonly ConfigCandidate[] {
  const definition: TopicConfigDefinition<unknown> = TOPIC_CONFIGS[name];
  const candidates: ConfigCandidate[] = [];
  const own = layers.topicConfigs.get(name);
  if (own !== undefined) candidates.push({ name, value: own, source: CONFIG_SOURCE.topic });
  // A default that changes later must not start to compact delayed jobs, or records that are in the bucket.
  const excludesCompaction = (['remote.storage.enable', 'delayed.delivery.enable'] as const).some(
    (each) => `${TOPIC_CONFIGS[each].parse(layers.topicConfigs.get(each) ?? 'false')}` === 'true',
  );
  const isInherited = (value: string): boolean =>
    !(excludesCompaction && name === 'cleanup.policy' && value.includes('compact'));
  const clusterDefault = layers.dynamicBrokerConfigs.get('');
  for (const [configs, source] of [
    [clusterDefault, CONFIG_SOURCE.dynamicClusterDefault],
    [layers.brokerConfig.fileValues, CONFIG_SOURCE.brokerFile],
  ] as const) {
    for (const { property, factor } of definition.synonyms) {
      const value = configs?.get(property);
      if (value !== undefined && isInherited(value)) candidates.push(candidate(property, value, source, factor));
    }
  }
  const { property, factor } = definition.synonyms.findLast((synonym) => defaultOf(synonym) !== null) ?? {};
  const inherited = property === undefined ? null : BROKER_PROPERTIES[property].defaultText;
  candidates.push(
    property === undefined || inherited === null
      ? { name, value: definition.defaultText ?? '', source: CONFIG_SOURCE.default }
      : candidate(property, inherited, CONFIG_SOURCE.default, factor),
  );
  return candidates;
}

export function resolveTopicSettings(
  topicConfigs: ReadonlyMap<string, string>,
  dynamicBrokerConfigs: ReadonlyMap<string, ReadonlyMap<string, string>>,
  brokerConfig: Pick<BrokerConfig, 'fileValues'>,
): TopicSettings {
  const layers = { topicConfigs, dynamicBrokerConfigs, brokerConfig };
  const value = <Name extends TopicConfigName>(name: Name): ReturnType<(typeof TOPIC_CONFIGS)[Name]['parse']> =>
    TOPIC_CONFIGS[name].parse(topicConfigCandidates(name, layers)[0]!.value) as ReturnType<
      (typeof TOPIC_CONFIGS)[Name]['parse']
    >;
  const policy = value('cleanup.policy');
  const type = value('compression.type');
  const level = type === 'gzip' || type === 'zstd' ? value(`compression.${type}.level`) : 0;
  const cleanupPolicy = policy === 'none' ? 'delete' : policy;
  const mirror = mirrorIn(topicConfigs);
  const mirrorOf = mirror?.promotedOffsets === undefined ? mirror?.topicId : undefined;
  // A mirror's segments end elsewhere than the source's, so its retention would delete records that the source still has.
  const keepsAll = policy === 'none' || mirrorOf !== undefined;
  const retentionMs = keepsAll ? -1 : value('retention.ms');
  const retentionBytes = keepsAll ? -1 : Math.max(-1, value('retention.bytes'));
  const unfinishedRetentionMs = value('retention.unfinished.ms');
  const isTimeChosen =
    topicConfigs.has('retention.ms') ||
    (topicConfigs.has('retention.unfinished.ms') && unfinishedRetentionMs !== QUEUE_UNFINISHED_MS);
  const delayMode = value('delayed.delivery.enable');
  return Object.freeze({
    cleanupPolicy,
    compaction: {
      dirtyShareMin: value('min.cleanable.dirty.ratio'),
      deleteRetentionMs: value('delete.retention.ms'),
      lagMinMs: value('min.compaction.lag.ms'),
      lagMaxMs: value('max.compaction.lag.ms'),
    },
    retentionMs,
    retentionBytes,
    unfinishedRetentionMs,
    jobBounds: {
      retentionMs: isTimeChosen && retentionMs >= 0 ? retentionMs + unfinishedRetentionMs : -1,
      retentionBytes: topicConfigs.has('retention.bytes') ? retentionBytes : -1,
    },
    takesDeadLetters: value('errors.deadletterqueue.group.enable'),
    delays:
      delayMode === 'auto' && cleanupPolicy !== 'delete'
        ? undefined
        : { mode: delayMode, maxMs: value('delayed.delivery.max.ms') },
    futureTimestamps: value('retention.future.timestamps'),
    segmentBytes: value('segment.bytes'),
    segmentMs: value('segment.ms'),
    indexIntervalBytes: value('index.interval.bytes'),
    maxMessageBytes: Math.min(value('max.message.bytes'), BATCH_BYTES_MAX),
    compression: type === 'producer' ? undefined : { type, level },
    timestampType: value('message.timestamp.type'),
    timestampBeforeMaxMs: value('message.timestamp.before.max.ms'),
    timestampAfterMaxMs: value('message.timestamp.after.max.ms'),
    minInsyncReplicas: value('min.insync.replicas'),
    remoteStorage: {
      isEnabled: value('remote.storage.enable'),
      isCopyDisabled: value('remote.log.copy.disable'),
      isDeletedOnDisable: value('remote.log.delete.on.disable'),
      localRetentionMs: value('local.retention.ms'),
      localRetentionBytes: value('local.retention.bytes'),
    },
    ...(mirrorOf !== undefined && { mirrorOf }),
    isExported: value('iceberg.enable'),
    icebergExport: {
      mode: value('iceberg.mode'),
      schemaSubject: value('iceberg.schema.subject'),
      schemaVersion: value('iceberg.schema.version'),
      messageNames: { key: value('iceberg.key.message'), value: value('iceberg.schema.message') },
      decodesKeys: value('iceberg.key.decode'),
      hasDebeziumTypes: { auto: undefined, true: true, false: false }[value('iceberg.debezium.types')],
      table: value('iceberg.table'),
      ...tableLayout(value('iceberg.partition.spec'), value('iceberg.columns')),
      commitIntervalMs: value('iceberg.commit.interval.ms'),
      isPaused: value('iceberg.pause'),
    },
  });
}

function topic<Value>(
  definition: ConfigDefinition<Value>,
  ...synonyms: (BrokerPropertyName | Synonym)[]
): TopicConfigDefinition<Value> {
  return {
    ...definition,
    synonyms: synonyms.map((synonym) => (typeof synonym === 'string' ? { property: synonym } : synonym)),
  };
}

function defaultOf(synonym: Synonym): string | null {
  return BROKER_PROPERTIES[synonym.property].defaultText;
}

function candidate(
  name: BrokerPropertyName,
  value: string,
  source: ConfigSource,
  factor: number | undefined,
): ConfigCandidate {
  if (factor === undefined) return { name, value, source };
  // -1 ("never") has no unit.
  return { name, value: Number(value) < 0 ? value : String(Number(value) * factor), source, isConverted: true };
}
