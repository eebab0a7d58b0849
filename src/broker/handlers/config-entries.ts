/** Builds the config entries of DescribeConfigs and CreateTopics responses. */

import { withNoEffectNote } from '../../kafka-protocol/config-note.ts';
import type { DescribeConfigsResponse } from '../../kafka-protocol/messages/describe-configs.ts';
import { hostCount } from '../cluster/placement/hosts.ts';
import { BROKER_PROPERTIES, type BrokerPropertyName } from '../config/broker-properties.ts';
import { definitionOf } from '../config/broker-property.ts';
import { CLUSTER_CONFIGS } from '../config/config-change.ts';
import type { ConfigDefinition } from '../config/config-definition.ts';
import { whyNoEffect } from '../config/config-effects.ts';
import { boundedTime, GROUP_CONFIGS, isGroupTime } from '../config/group-config.ts';
import { outOfBounds } from '../config/group-config-rules.ts';
import { defaultBudget, isBudget } from '../config/memory-budgets.ts';
import { PER_BROKER_CONFIGS } from '../config/per-broker-configs.ts';
import { defaultReplicationFactor, isReplicationFactor } from '../config/replication-factor.ts';
import { isInheritedShareConfig } from '../config/share-configs.ts';
import {
  CONFIG_SOURCE,
  type ConfigCandidate,
  DYNAMIC_BROKER_PROPERTIES,
  TOPIC_CONFIGS,
  type TopicConfigName,
  topicConfigCandidates,
} from '../config/topic-config.ts';
import type { HandlerServices } from './handler-services.ts';

export type ConfigEntry = DescribeConfigsResponse['results'][number]['configs'][number];

/** `topicConfigs` are the topic's own overrides. */
export function describeTopicConfigs(
  { cluster, config }: Pick<HandlerServices, 'cluster' | 'config'>,
  topicConfigs: ReadonlyMap<string, string>,
): ConfigEntry[] {
  const layers = { topicConfigs, dynamicBrokerConfigs: cluster.image.brokerConfigs, brokerConfig: config };
  // Configs without a default are internal to Kafka, or were removed from it.
  const isShown = (name: TopicConfigName): boolean =>
    TOPIC_CONFIGS[name].defaultText !== null || topicConfigs.has(name);
  return (Object.keys(TOPIC_CONFIGS) as TopicConfigName[]).filter(isShown).map((name) =>
    toEntry(name, TOPIC_CONFIGS[name], topicConfigCandidates(name, layers), {
      readOnly: false,
      ownSource: CONFIG_SOURCE.topic,
    }),
  );
}

/** The group need not exist. As in Kafka, a value is shown as it was set, even if it is clamped. */
export function describeGroupConfigs(
  { cluster, config }: Pick<HandlerServices, 'cluster' | 'config'>,
  groupId: string,
): ConfigEntry[] {
  const configs = cluster.image.groupConfigs.get(groupId);
  return Object.entries(GROUP_CONFIGS).map(([name, definition]) => {
    const value = configs?.get(name);
    const candidates: ConfigCandidate[] =
      isGroupTime(name) || isInheritedShareConfig(name)
        ? propertyCandidates({ cluster, config }, `group.${name}`)
        : [{ name, value: definition.defaultText!, source: CONFIG_SOURCE.default }];
    if (value !== undefined) candidates.unshift({ name, value, source: CONFIG_SOURCE.group });
    const entry = toEntry(name, definition, candidates, { readOnly: false, ownSource: CONFIG_SOURCE.group });
    if (value === undefined || !isGroupTime(name)) return entry;
    const beyond = outOfBounds(name, Number(value), config);
    const why = beyond && `It is ${beyond}, so ${boundedTime(name, value, config)} applies`;
    return { ...entry, documentation: withNoEffectNote(definition.documentation, why) };
  });
}

export function describeBrokerConfigs({ cluster, config }: Pick<HandlerServices, 'cluster' | 'config'>): ConfigEntry[] {
  const ofAll = (Object.keys(BROKER_PROPERTIES) as BrokerPropertyName[]).map((name) =>
    toEntry(name, BROKER_PROPERTIES[name], propertyCandidates({ cluster, config }, name), {
      readOnly: !DYNAMIC_BROKER_PROPERTIES.has(name),
      ownSource: CONFIG_SOURCE.dynamicBroker,
    }),
  );
  const ofListeners = [...config.fileValues.keys()]
    .filter((name) => !Object.hasOwn(BROKER_PROPERTIES, name))
    .map((name) =>
      toEntry(
        name,
        definitionOf(name)!,
        [{ name, value: writtenValue(config, name)!, source: CONFIG_SOURCE.brokerFile }],
        { readOnly: true, ownSource: CONFIG_SOURCE.dynamicBroker },
      ),
    );
  const own = Object.entries(PER_BROKER_CONFIGS).map(([name, definition]) => {
    const value = cluster.image.brokerConfigs.get(`${cluster.brokerId}`)?.get(name);
    const candidates = value === undefined ? [] : [{ name, value, source: CONFIG_SOURCE.dynamicBroker }];
    return toEntry(name, definition, candidates, { readOnly: false, ownSource: CONFIG_SOURCE.dynamicBroker });
  });
  const inert = describeClusterDefaults({ cluster }).filter(({ name }) => !Object.hasOwn(BROKER_PROPERTIES, name));
  return [...ofAll, ...ofListeners, ...own, ...inert];
}

/** The effective value comes first. */
function propertyCandidates(
  { cluster, config }: Pick<HandlerServices, 'cluster' | 'config'>,
  name: BrokerPropertyName,
): ConfigCandidate[] {
  const candidates: ConfigCandidate[] = [];
  const changed = cluster.image.brokerConfigs.get('')?.get(name);
  if (changed !== undefined) candidates.push({ name, value: changed, source: CONFIG_SOURCE.dynamicClusterDefault });
  const set = writtenValue(config, name);
  if (set !== undefined) candidates.push({ name, value: set, source: CONFIG_SOURCE.brokerFile });
  const inherited = defaultText({ cluster, config }, name);
  if (inherited !== null) candidates.push({ name, value: inherited, source: CONFIG_SOURCE.default });
  return candidates;
}

function defaultText(
  { cluster, config }: Pick<HandlerServices, 'cluster' | 'config'>,
  name: BrokerPropertyName,
): string | null {
  if (isReplicationFactor(name)) return `${defaultReplicationFactor(config, hostCount(cluster.image))}`;
  return isBudget(name) ? `${defaultBudget(name, config)}` : BROKER_PROPERTIES[name].defaultText;
}

/** Shows references unresolved, because a referenced value may be a secret, whichever property uses it. */
function writtenValue({ references, fileValues }: HandlerServices['config'], name: string): string | undefined {
  return references.get(name) ?? fileValues.get(name);
}

/** The dynamic cluster-wide configs. */
export function describeClusterDefaults({ cluster }: Pick<HandlerServices, 'cluster'>): ConfigEntry[] {
  const dynamic = cluster.image.brokerConfigs.get('') ?? new Map<string, string>();
  return [...dynamic].map(([name, value]) =>
    toEntry(name, CLUSTER_CONFIGS[name]!, [{ name, value, source: CONFIG_SOURCE.dynamicClusterDefault }], {
      readOnly: false,
      ownSource: CONFIG_SOURCE.dynamicClusterDefault,
    }),
  );
}

function toEntry(
  name: string,
  definition: ConfigDefinition<unknown>,
  candidates: readonly ConfigCandidate[],
  options: { readOnly: boolean; ownSource: number },
): ConfigEntry {
  const effective = candidates[0];
  const isSet = effective !== undefined && effective.source !== CONFIG_SOURCE.default;
  // An unresolved reference cannot be parsed.
  const why = isSet && !effective.value.includes('${') ? whyNoEffect(definition, effective.value) : undefined;
  const isSensitive = definition.isSecret === true;
  return {
    name,
    value: isSensitive ? null : (effective?.value ?? null),
    readOnly: options.readOnly,
    isDefault: effective === undefined || effective.source !== options.ownSource,
    configSource: effective?.source ?? CONFIG_SOURCE.default,
    isSensitive,
    // As in Kafka, synonyms with a different unit are omitted.
    synonyms: candidates
      .filter(({ isConverted }) => isConverted !== true && !isSensitive)
      .map(({ name, value, source }) => ({ name, value, source })),
    configType: definition.type,
    documentation: withNoEffectNote(definition.documentation, why),
  };
}
