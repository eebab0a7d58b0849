import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { isInternalTopic } from '../../../kafka-protocol/internal-topics.ts';
import { LEVEL, needsLevel } from '../../../std/feature-level.ts';
import { levelRefusal } from '../../config/config-effects.ts';
import { remoteStorageFlaw } from '../../config/remote-storage-rules.ts';
import { resolveTopicSettings, TOPIC_CONFIGS } from '../../config/topic-config.ts';
import type { Outcome } from '../change-outcomes.ts';
import { refuse } from '../change-outcomes.ts';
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
  const { state, hasLake } = context;
  const tooNew = levelRefusal(TOPIC_CONFIGS, configs, state.featureLevel);
  if (tooNew !== undefined) return refuse(ErrorCode.INVALID_CONFIG, tooNew);
  const compaction = unservedCompaction(context, topic, configs);
  if (compaction !== undefined) return refuse(ErrorCode.INVALID_CONFIG, compaction);
  const remoteStorage = unservedRemoteStorage(context, topic, configs);
  if (remoteStorage !== undefined) return refuse(ErrorCode.INVALID_CONFIG, remoteStorage);
  const isExported = TOPIC_CONFIGS['iceberg.enable'].parse(configs.get('iceberg.enable') ?? 'false');
  if (!isExported || hasLake) return undefined;
  return refuse(
    ErrorCode.INVALID_CONFIG,
    'Config iceberg.enable requires a table location: set iceberg.warehouse or iceberg.catalog.uri in the properties of all brokers',
  );
}

/** Tiered objects are never rewritten, so tiering and compaction exclude each other. */
function unservedCompaction(
  { state, defaults }: Context,
  topic: ChangedTopic,
  configs: ReadonlyMap<string, string>,
): string | undefined {
  const settingsOf = (own: ReadonlyMap<string, string>) => resolveTopicSettings(own, state.brokerConfigs, defaults);
  const { remoteStorage } = settingsOf(configs);
  const wasTiered = topic.configs !== undefined && settingsOf(topic.configs).remoteStorage.isEnabled;
  // A tiered topic does not inherit compaction, so one that becomes tiered would silently lose that policy.
  const { cleanupPolicy } = settingsOf(wasTiered ? configs : new Map([...configs, ['remote.storage.enable', 'false']]));
  if (cleanupPolicy === 'delete' || (isInternalTopic(topic.name) && !configs.has('cleanup.policy'))) return undefined;
  if (state.featureLevel < LEVEL.compaction) {
    return needsLevel('Config cleanup.policy=compact', LEVEL.compaction, state.featureLevel);
  }
  if (!remoteStorage.isEnabled && !wasTiered) return undefined;
  return 'Remote log storage is unsupported for the compacted topics: a topic has either remote.storage.enable=true or cleanup.policy=compact';
}

function unservedRemoteStorage(
  { state, hasBucket, defaults }: Context,
  topic: ChangedTopic,
  configs: ReadonlyMap<string, string>,
): string | undefined {
  const settingsOf = (own: ReadonlyMap<string, string>) => resolveTopicSettings(own, state.brokerConfigs, defaults);
  const settings = settingsOf(configs);
  const before = topic.configs === undefined ? undefined : settingsOf(topic.configs);
  if (settings.remoteStorage.isEnabled && before?.remoteStorage.isEnabled !== true) {
    if (isInternalTopic(topic.name)) return 'Config remote.storage.enable is not supported for internal topics';
    if (!hasBucket) {
      return 'Config remote.storage.enable requires an object store: set remote.storage.url in the properties of all brokers';
    }
  }
  return remoteStorageFlaw(settings, before);
}
