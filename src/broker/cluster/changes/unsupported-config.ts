import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { isInternalTopic } from '../../../kafka-protocol/internal-topics.ts';
import { tablePath } from '../../../std/table-settings.ts';
import { BROKER_PROPERTIES } from '../../config/broker-properties.ts';
import { levelRefusal } from '../../config/config-effects.ts';
import { remoteStorageFlaw } from '../../config/remote-storage-rules.ts';
import { tableLayoutFlaw } from '../../config/table-configs.ts';
import { resolveTopicSettings, TOPIC_CONFIGS } from '../../config/topic-config.ts';
import type { TopicSettings } from '../../config/topic-settings.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { refuse } from '../controller/change-outcomes.ts';
import type { PlanContext } from './plan.ts';

type Context = Pick<PlanContext, 'state' | 'hasLake' | 'hasBucket' | 'defaults'>;

interface ChangedTopic {
  readonly name: string;
  /** Undefined for a new topic. */
  readonly configs?: ReadonlyMap<string, string>;
}

/** Returns an error if the cluster's setup or feature level does not support these topic configs. */
export function unsupportedConfig(
  context: Context,
  topic: ChangedTopic,
  configs: ReadonlyMap<string, string>,
): Outcome | undefined {
  const { state } = context;
  const tooNew = levelRefusal(TOPIC_CONFIGS, configs, state.featureLevel);
  if (tooNew !== undefined) return refuse(ErrorCode.INVALID_CONFIG, tooNew);
  const compaction = unservedCompaction(context, topic, configs);
  if (compaction !== undefined) return refuse(ErrorCode.INVALID_CONFIG, compaction);
  const remoteStorage = unservedRemoteStorage(context, topic, configs);
  if (remoteStorage !== undefined) return refuse(ErrorCode.INVALID_CONFIG, remoteStorage);
  const delays = unservedDelays(context, topic, configs);
  if (delays !== undefined) return refuse(ErrorCode.INVALID_CONFIG, delays);
  const table = unservedTable(context, topic, configs);
  return table === undefined ? undefined : refuse(ErrorCode.INVALID_CONFIG, table);
}

function unservedDelays(
  context: Context,
  topic: ChangedTopic,
  configs: ReadonlyMap<string, string>,
): string | undefined {
  const settings = settingsOf(context, configs);
  const before = topic.configs && settingsOf(context, topic.configs);
  if (settings.delays?.mode !== 'true') {
    if (before?.delays?.mode !== 'true') return undefined;
    return 'Config delayed.delivery.enable must stay true, because waiting jobs would run early. To reject new delays, set delayed.delivery.max.ms=0';
  }
  if (isInternalTopic(topic.name)) return 'Config delayed.delivery.enable is not supported for internal topics';
  // An existing topic would silently lose a policy that it has inherited.
  const { cleanupPolicy } = configs.has('cleanup.policy') ? settings : (before ?? settings);
  if (cleanupPolicy === 'delete') return undefined;
  return 'Config delayed.delivery.enable requires cleanup.policy=delete, because compaction would remove waiting jobs';
}

function unservedTable(
  context: Context,
  topic: ChangedTopic,
  configs: ReadonlyMap<string, string>,
): string | undefined {
  const { isExported, icebergExport } = settingsOf(context, configs);
  if (!isExported) return undefined;
  if (!context.hasLake) {
    return 'Config iceberg.enable requires a table location: set iceberg.warehouse or iceberg.catalog.uri in the properties of all brokers';
  }
  const isSameTable = ['iceberg.enable', 'iceberg.table'].every(
    (name) => configs.get(name) === topic.configs?.get(name),
  );
  return (
    tableLayoutFlaw(icebergExport) ?? (isSameTable ? undefined : takenTable(context, { name: topic.name, configs }))
  );
}

/** A table must not be inside another one's folder either, where its files would count as orphans. */
function takenTable({ state, defaults }: Context, topic: Required<ChangedTopic>): string | undefined {
  const property = BROKER_PROPERTIES['iceberg.namespace'];
  const namespace = property.parse(defaults.fileValues.get('iceberg.namespace') ?? property.defaultText!).split('.');
  const pathOf = ({ name, configs }: Required<ChangedTopic>): readonly string[] =>
    tablePath(namespace, name, TOPIC_CONFIGS['iceberg.table'].parse(configs.get('iceberg.table') ?? ''));
  const own = pathOf(topic);
  for (const other of state.topics.values()) {
    const isExported = TOPIC_CONFIGS['iceberg.enable'].parse(other.configs.get('iceberg.enable') ?? 'false');
    if (!isExported || other.name === topic.name) continue;
    if (pathOf(other).every((part, at) => part === (own[at] ?? part))) {
      return `Topic ${other.name} is exported to ${pathOf(other).join('.')}, so this one cannot use ${own.join('.')}: set another iceberg.table`;
    }
  }
  return undefined;
}

/** Tiered objects are never rewritten, so tiering and compaction exclude each other. */
function unservedCompaction(
  context: Context,
  topic: ChangedTopic,
  configs: ReadonlyMap<string, string>,
): string | undefined {
  const { remoteStorage } = settingsOf(context, configs);
  const wasTiered = topic.configs !== undefined && settingsOf(context, topic.configs).remoteStorage.isEnabled;
  // A tiered topic does not inherit compaction, so one that becomes tiered would silently lose that policy.
  const { cleanupPolicy } = settingsOf(
    context,
    wasTiered ? configs : new Map([...configs, ['remote.storage.enable', 'false']]),
  );
  if (cleanupPolicy === 'delete' || (isInternalTopic(topic.name) && !configs.has('cleanup.policy'))) return undefined;
  if (!remoteStorage.isEnabled && !wasTiered) return undefined;
  return 'Remote log storage is unsupported for the compacted topics: a topic has either remote.storage.enable=true or cleanup.policy=compact';
}

function unservedRemoteStorage(
  context: Context,
  topic: ChangedTopic,
  configs: ReadonlyMap<string, string>,
): string | undefined {
  const settings = settingsOf(context, configs);
  const before = topic.configs === undefined ? undefined : settingsOf(context, topic.configs);
  if (settings.remoteStorage.isEnabled && before?.remoteStorage.isEnabled !== true) {
    if (isInternalTopic(topic.name)) return 'Config remote.storage.enable is not supported for internal topics';
    if (!context.hasBucket) {
      return 'Config remote.storage.enable requires an object store: set remote.storage.url in the properties of all brokers';
    }
  }
  return remoteStorageFlaw(settings, before);
}

function settingsOf({ state, defaults }: Context, configs: ReadonlyMap<string, string>): TopicSettings {
  return resolveTopicSettings(configs, state.brokerConfigs, defaults);
}
