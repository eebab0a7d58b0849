/**
 * The configs that AlterConfigs resets unless a request names them. A tool for Kafka knows nothing of Flotilla's own
 * configs, so those stay. So do the configs of dead letters, whose reset would drop failed jobs.
 */
import { INERT_GROUP_CONFIGS } from './inert-group-configs.ts';
import { INERT_TOPIC_CONFIGS } from './inert-topic-configs.ts';
import { DYNAMIC_BROKER_PROPERTIES, TOPIC_CONFIGS, type TopicConfigName } from './topic-config.ts';

const OF_TOPICS: readonly TopicConfigName[] = [
  'cleanup.policy',
  'compression.gzip.level',
  'compression.lz4.level',
  'compression.type',
  'compression.zstd.level',
  'delete.retention.ms',
  'follower.replication.throttled.replicas',
  'index.interval.bytes',
  'leader.replication.throttled.replicas',
  'local.retention.bytes',
  'local.retention.ms',
  'max.compaction.lag.ms',
  'max.message.bytes',
  'message.timestamp.after.max.ms',
  'message.timestamp.before.max.ms',
  'message.timestamp.type',
  'min.cleanable.dirty.ratio',
  'min.compaction.lag.ms',
  'min.insync.replicas',
  'remote.log.copy.disable',
  'remote.log.delete.on.disable',
  'remote.storage.enable',
  'retention.bytes',
  'retention.ms',
  'segment.bytes',
  'segment.ms',
];

const OF_GROUPS: readonly string[] = [
  'consumer.assignment.interval.ms',
  'consumer.heartbeat.interval.ms',
  'consumer.session.timeout.ms',
  'share.auto.offset.reset',
  'share.delivery.count.limit',
  'share.heartbeat.interval.ms',
  'share.isolation.level',
  'share.partition.max.record.locks',
  'share.record.lock.duration.ms',
  'share.renew.acknowledge.enable',
  'share.session.timeout.ms',
];

const OF_BROKERS: readonly string[] = [
  ...OF_TOPICS.flatMap((name) => TOPIC_CONFIGS[name].synonyms.map(({ property }) => property)),
  'errors.deadletterqueue.auto.create.topics.enable',
  'errors.deadletterqueue.topic.name.prefix',
  'group.consumer.assignment.interval.ms',
  'log.cleaner.io.max.bytes.per.second',
];

export function isKafkaConfig(resource: 'topic' | 'group' | 'broker', name: string): boolean {
  if (resource === 'topic') return isAmong(OF_TOPICS, name) || Object.hasOwn(INERT_TOPIC_CONFIGS, name);
  if (resource === 'group') return OF_GROUPS.includes(name) || Object.hasOwn(INERT_GROUP_CONFIGS, name);
  // The other names are throttles, or have no effect here.
  return OF_BROKERS.includes(name) || !isAmong([...DYNAMIC_BROKER_PROPERTIES], name);
}

function isAmong(names: readonly string[], name: string): boolean {
  return names.includes(name);
}
