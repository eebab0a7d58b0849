/** Validates the configs in CreateTopics, AlterConfigs and IncrementalAlterConfigs. */
import { STRING_BYTES_MAX } from '../../kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { BROKER_PROPERTIES, type BrokerPropertyName } from './broker-properties.ts';
import { closestName } from './closest-name.ts';
import { CONFIG_TYPE, type ConfigDefinition } from './config-definition.ts';
import { GROUP_CONFIGS } from './group-config.ts';
import { INERT_CLUSTER_CONFIGS } from './inert-broker-properties.ts';
import { PER_BROKER_CONFIGS } from './per-broker-configs.ts';
import { RefusedConfigError } from './refused-config-error.ts';
import { DYNAMIC_BROKER_PROPERTIES, TOPIC_CONFIGS } from './topic-config.ts';

/** Has every name that the cluster's dynamic broker configs can have. */
export const CLUSTER_CONFIGS: Readonly<Record<string, ConfigDefinition<unknown>>> = {
  ...BROKER_PROPERTIES,
  ...INERT_CLUSTER_CONFIGS,
};

export interface ConfigOperation {
  readonly name: string;
  readonly operation: 'set' | 'delete' | 'append' | 'subtract';
  readonly value: string | null;
}

/** `configs` is the complete set after the change. */
export type ConfigChangeOutcome =
  | { readonly kind: 'configs'; readonly configs: ReadonlyMap<string, string> }
  | { readonly kind: 'refused'; readonly errorCode: ErrorCode; readonly message: string };

/** Applies all operations or none. `current` is empty for a new topic. */
export function changeTopicConfigs(
  current: ReadonlyMap<string, string>,
  operations: readonly ConfigOperation[],
): ConfigChangeOutcome {
  return change(current, operations, topicDefinition);
}

/** Applies operations to the cluster's dynamic broker configs. */
export function changeBrokerConfigs(
  current: ReadonlyMap<string, string>,
  operations: readonly ConfigOperation[],
): ConfigChangeOutcome {
  return change(current, operations, brokerDefinition);
}

/** Applies operations to a group's configs. Values are trimmed, which keeps every valid one short. */
export function changeGroupConfigs(
  current: ReadonlyMap<string, string>,
  operations: readonly ConfigOperation[],
): ConfigChangeOutcome {
  const trimmed = operations.map((operation) => ({ ...operation, value: operation.value?.trim() ?? null }));
  return change(current, trimmed, groupDefinition);
}

/** Applies operations to one broker's configs. Deleting any unset name succeeds, as tools clean up blindly. */
export function changePerBrokerConfigs(
  current: ReadonlyMap<string, string>,
  operations: readonly ConfigOperation[],
): ConfigChangeOutcome {
  const effective = operations.filter(({ name, operation }) => operation !== 'delete' || current.has(name));
  const stranger = effective.find(({ name }) => !Object.hasOwn(PER_BROKER_CONFIGS, name));
  if (stranger === undefined) {
    return change(current, effective, (name) => PER_BROKER_CONFIGS[name as keyof typeof PER_BROKER_CONFIGS]);
  }
  return refused(
    ErrorCode.INVALID_REQUEST,
    `Config ${stranger.name} cannot be set for a single broker at run time; only ${Object.keys(PER_BROKER_CONFIGS).join(' and ')} can. Use the properties file, or set it for all brokers (empty resource name)`,
  );
}

function change(
  current: ReadonlyMap<string, string>,
  operations: readonly ConfigOperation[],
  definitionOf: (name: string) => ConfigDefinition<unknown>,
): ConfigChangeOutcome {
  const configs = new Map(current);
  const seen = new Set<string>();
  for (const { name, operation, value } of operations) {
    if (seen.has(name)) return refused(ErrorCode.INVALID_REQUEST, `Config ${name} is listed twice`);
    seen.add(name);
    if (value === null && operation !== 'delete') {
      return refused(ErrorCode.INVALID_REQUEST, `Config ${name} has no value; delete it to restore the default`);
    }
  }
  for (const { name, operation, value } of operations) {
    // The name is not checked: tools such as MirrorMaker delete every config that should have its default.
    if (operation === 'delete' || value === null) {
      configs.delete(name);
      continue;
    }
    try {
      const definition = definitionOf(name);
      const next = operation === 'set' ? value : edited(name, definition, configs.get(name), operation, value);
      if (Buffer.byteLength(next) > STRING_BYTES_MAX) {
        throw new RefusedConfigError(`Config ${name} would be longer than ${STRING_BYTES_MAX} bytes`);
      }
      try {
        definition.parse(next);
      } catch (error) {
        if (!(error instanceof RefusedConfigError)) throw error;
        throw new RefusedConfigError(
          `Invalid value ${next} for configuration ${name}: ${error.message}. Allowed: ${definition.allowed}`,
        );
      }
      const earlier = configs.get(name);
      if (earlier !== undefined && definition.mayFollow?.(earlier, next) === false)
        throw new RefusedConfigError(`Config ${name} cannot go back from ${earlier} to ${next}`);
      configs.set(name, next);
    } catch (error) {
      if (!(error instanceof RefusedConfigError)) throw error;
      return refused(ErrorCode.INVALID_CONFIG, error.message);
    }
  }
  return { kind: 'configs', configs };
}

function refused(errorCode: ErrorCode, message: string): ConfigChangeOutcome {
  return { kind: 'refused', errorCode, message };
}

function edited(
  name: string,
  definition: ConfigDefinition<unknown>,
  current: string | undefined,
  operation: 'append' | 'subtract',
  value: string,
): string {
  if (definition.type !== CONFIG_TYPE.list)
    throw new RefusedConfigError(`Config ${name} is not a list, so it can only be set or deleted`);
  const items = (text: string): string[] =>
    text
      .split(',')
      .map((item) => item.trim())
      .filter((item) => item !== '');
  const before = items(current ?? definition.defaultText ?? '');
  const change = items(value);
  const after =
    operation === 'append' ? [...new Set([...before, ...change])] : before.filter((item) => !change.includes(item));
  return after.join(',');
}

function topicDefinition(name: string): ConfigDefinition<unknown> {
  if (Object.hasOwn(TOPIC_CONFIGS, name)) return TOPIC_CONFIGS[name as keyof typeof TOPIC_CONFIGS];
  throw unknownConfig('topic', name, Object.keys(TOPIC_CONFIGS));
}

function groupDefinition(name: string): ConfigDefinition<unknown> {
  if (Object.hasOwn(GROUP_CONFIGS, name)) return GROUP_CONFIGS[name]!;
  throw unknownConfig('group', name, Object.keys(GROUP_CONFIGS));
}

function brokerDefinition(name: string): ConfigDefinition<unknown> {
  if (DYNAMIC_BROKER_PROPERTIES.has(name as BrokerPropertyName)) return BROKER_PROPERTIES[name as BrokerPropertyName];
  if (Object.hasOwn(INERT_CLUSTER_CONFIGS, name)) return INERT_CLUSTER_CONFIGS[name]!;
  if (Object.hasOwn(BROKER_PROPERTIES, name)) {
    throw new RefusedConfigError(
      `Property ${name} cannot be changed at run time, only in the properties file of each broker`,
    );
  }
  throw unknownConfig('broker', name, DYNAMIC_BROKER_PROPERTIES);
}

function unknownConfig(kind: string, name: string, known: Iterable<string>): RefusedConfigError {
  const closest = closestName(name, known);
  const hint = closest === undefined ? '' : `; did you mean ${closest}?`;
  return new RefusedConfigError(`Unknown ${kind} config name: ${name}${hint}`);
}
