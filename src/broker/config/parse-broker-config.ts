import { isLoopback } from '../../std/is-loopback.ts';
import { BATCH_BYTES_MAX } from '../../std/size-limits.ts';
import type { BrokerConfig } from './broker-config.ts';
import { BROKER_PROPERTIES, type BrokerProperties, type BrokerPropertyName } from './broker-properties.ts';
import { BrokerConfigError, refusal } from './broker-property.ts';
import type { ConfigDefinition } from './config-definition.ts';
import { withoutEffect } from './config-effects.ts';
import { type Endpoint, isWildcard } from './endpoint.ts';
import { groupTimeWarnings } from './group-config-rules.ts';
import { hostedId } from './host-layout.ts';
import { hostProblem } from './host-problem.ts';
import { hostedValues } from './hosted-values.ts';
import { lakeProblem } from './lake-properties.ts';
import {
  HTTP_LISTENER,
  type NamedEndpoint,
  RAFT_LISTENER,
  REGISTRY_LISTENER,
  refuseProtocol,
  securityOf,
} from './listener.ts';
import { parseListenerPropertyName } from './listener-properties.ts';
import { saslProblem } from './listener-sasl.ts';
import { raftTlsProblem, tlsProblem } from './listener-tls.ts';
import {
  controllerListenerWarnings,
  openListeners,
  rejectClearPasswords,
  rejectOpenController,
} from './open-listeners.ts';
import type { ReferencedValues } from './references.ts';
import { localRetentionFlaw } from './remote-storage-rules.ts';
import { defaultReplicationFactor, REPLICATION_FACTORS, type ReplicationFactorName } from './replication-factor.ts';
import { type PropertySource, parseValue, readSetValues, type SetValues } from './set-values.ts';
import { resolveTopicSettings } from './topic-config.ts';

/**
 * Parses a properties file. Throws {@link BrokerConfigError} for the first invalid property. Warnings are complete
 * sentences. References are resolved from `elsewhere`; without it they are taken literally. `index` chooses among the
 * brokers of a host (brokers.per.host).
 */
export function parseBrokerConfig(
  file: PropertySource,
  elsewhere?: ReferencedValues,
  index = 0,
): { config: BrokerConfig; warnings: string[] } {
  const values = readSetValues(file, elsewhere);
  const first = parseValues(withValues(values, replacedDirectory(values, 0)));
  if (index === 0) return first;
  const { config } = first;
  if (index >= config['brokers.per.host']) {
    throw new BrokerConfigError(
      `Broker ${hostedId(config['node.id'], index)} is not one of this file's brokers any more, because brokers.per.host=${config['brokers.per.host']}`,
    );
  }
  return parseValues(
    withValues(values, { ...hostedValues(config, index), ...replacedDirectory(values, index) }),
    false,
  );
}

/** With several brokers, replaced.directory.id may list an id for each, in their order. */
function replacedDirectory({ fileValues }: SetValues, index: number): Record<string, string | undefined> {
  const name = 'replaced.directory.id';
  const ids = fileValues.get(name)?.split(',') ?? [];
  const isList = ids.length > 1 && Number(fileValues.get('brokers.per.host')) > 1;
  return isList ? { [name]: ids[index]?.trim() || undefined } : {};
}

function withValues(values: SetValues, changes: Readonly<Record<string, string | undefined>>): SetValues {
  const fileValues = new Map(values.fileValues);
  const references = new Map(values.references);
  for (const [name, text] of Object.entries(changes)) {
    references.delete(name);
    if (text === undefined) fileValues.delete(name);
    else fileValues.set(name, text);
  }
  return { ...values, fileValues, references };
}

function parseValues(
  { fileValues, references, controllerNames, warnings }: SetValues,
  isFirst = true,
): { config: BrokerConfig; warnings: string[] } {
  const parsed: Record<string, unknown> = {};
  for (const [name, definition] of Object.entries<ConfigDefinition<unknown>>(BROKER_PROPERTIES)) {
    const text = fileValues.get(name) ?? definition.defaultText;
    if (text !== null) parsed[name] = parseValue(name, text, references);
    else if (definition.required)
      throw new BrokerConfigError(`Property ${name} is not set. Allowed: ${definition.allowed}`);
  }
  const listenerValues = new Map<string, unknown>();
  for (const [name, text] of fileValues) {
    if (Object.hasOwn(BROKER_PROPERTIES, name)) continue;
    listenerValues.set(name.toLowerCase(), parseValue(name, text, references));
  }
  const properties = parsed as BrokerProperties;
  const config: BrokerConfig = Object.freeze({
    ...properties,
    ...factorsOfVoters(properties, fileValues),
    'queued.max.request.bytes': Math.max(
      properties['queued.max.request.bytes'],
      properties['socket.request.max.bytes'],
    ),
    fileValues,
    listenerValues,
    references,
    advertised: advertisedOf(properties),
    raftAdvertised: raftAddressOf(properties),
  });
  checkTogether(config);
  rejectOpenController(config, controllerNames);
  rejectClearPasswords(config);
  const problem = isFirst ? hostProblem(config) : undefined;
  if (problem !== undefined) throw refusal(problem.name, textOf(config, problem.name), problem.why, problem.allowed);
  return {
    config,
    warnings: [
      ...warnings,
      ...propertiesOfNoListener(config),
      ...replicasThatMayBeMissing(config),
      ...valuesThatAreCapped(config),
      ...groupTimeWarnings(config),
      ...withoutEffect(BROKER_PROPERTIES, fileValues).map((sentence) => `Property ${sentence}`),
      ...controllerListenerWarnings(config),
      ...openListeners(config).map(({ warning }) => warning),
    ],
  };
}

/** Caps unset replication factors at the number of voters, so that a single broker works with a minimal file. */
function factorsOfVoters(
  properties: BrokerProperties,
  fileValues: ReadonlyMap<string, string>,
): Partial<Record<ReplicationFactorName, number>> {
  const unset = REPLICATION_FACTORS.filter((name) => !fileValues.has(name));
  return Object.fromEntries(unset.map((name) => [name, defaultReplicationFactor(properties)]));
}

/** In the order of `listeners`. A listener without an advertised address advertises its bind address. */
function advertisedOf(properties: BrokerProperties): readonly NamedEndpoint[] {
  const advertised = properties['advertised.listeners'] ?? [];
  const isListener = ({ name }: NamedEndpoint): boolean => properties.listeners.some((each) => each.name === name);
  return [
    ...properties.listeners.map((listener) => advertised.find(({ name }) => name === listener.name) ?? listener),
    ...advertised.filter((endpoint) => !isListener(endpoint)),
  ];
}

/** A wildcard address cannot be advertised, so the host then comes from this broker's entry in the voter list. */
function raftAddressOf(properties: BrokerProperties): Endpoint {
  const advertised = properties['raft.advertised.listener'];
  if (advertised !== undefined) return advertised;
  const listener = properties['raft.listener'];
  if (!isWildcard(listener.host)) return listener;
  const own = properties['controller.quorum.voters'].find((voter) => voter.brokerId === properties['node.id']);
  return own === undefined ? listener : { host: own.host, port: listener.port };
}

const NEEDS_REPLICAS: Readonly<Record<ReplicationFactorName, string>> = {
  'default.replication.factor': 'Topics without a replication factor',
  'offsets.topic.replication.factor': 'Consumer groups',
  'transaction.state.log.replication.factor': 'Transactions',
};

/** Topics are never created with fewer replicas than requested, so too high a factor blocks their creation. */
function replicasThatMayBeMissing(config: BrokerConfig): string[] {
  const voters = config['controller.quorum.voters'].length;
  return REPLICATION_FACTORS.filter((name) => config[name] > voters).map((name) => {
    return `${NEEDS_REPLICAS[name]} need ${name}=${config[name]} brokers, but controller.quorum.voters lists only ${voters}; they are unavailable until more brokers join`;
  });
}

/** Only warnings, because an earlier release accepted these values without honoring them. */
function valuesThatAreCapped(config: BrokerConfig): string[] {
  return Object.entries<ConfigDefinition<unknown>>(BROKER_PROPERTIES).flatMap(([name, { settableMax }]) => {
    const value = config[name as BrokerPropertyName] as number;
    return settableMax === undefined || value <= settableMax
      ? []
      : [`Property ${name}=${value} is capped at the maximum of ${settableMax}`];
  });
}

/** A misspelled listener name could leave a listener unprotected, so it is fatal unless all are PLAINTEXT. */
function propertiesOfNoListener(config: BrokerConfig): string[] {
  const registry = config['schema.registry.listener'] === undefined ? [] : [REGISTRY_LISTENER];
  const names = [HTTP_LISTENER, RAFT_LISTENER, ...registry, ...config.listeners.map(({ name }) => name)];
  const isOpen = config.listeners.every(({ name }) => securityOf(config, name).protocol === 'PLAINTEXT');
  return [...config.listenerValues.keys()]
    .filter((name) => !names.includes(parseListenerPropertyName(name)!.listener))
    .map((name) => {
      const sentence = `Property ${name} refers to an unknown listener`;
      if (isOpen) return sentence;
      throw new BrokerConfigError(`${sentence}. Allowed: ${names.join(', ').toLowerCase()}`);
    });
}

/** Checks constraints between properties. */
function checkTogether(config: BrokerConfig): void {
  const registry = config['schema.registry.listener'];
  if (registry !== undefined && config['schema.registry.url'] !== undefined) {
    throw refusal(
      'schema.registry.url',
      textOf(config, 'schema.registry.url'),
      'With schema.registry.listener set too, a schema id would have two meanings',
      'only one of the two',
    );
  }
  const taken = new Map<string, string>();
  const addresses = [
    ...config.listeners.map((listener) => ['listeners', listener] as const),
    ...(['raft.listener', 'http.listener'] as const).map((name) => [name, config[name]] as const),
    ...(registry === undefined ? [] : [['schema.registry.listener', registry] as const]),
  ];
  for (const [name, { host, port }] of addresses) {
    if (port === 0) continue;
    const address = `${host}:${port}`;
    const other = taken.get(address);
    if (other !== undefined) {
      throw refusal(
        name,
        textOf(config, name),
        `${other} has the same address`,
        'an address that no other listener uses',
      );
    }
    taken.set(address, name);
  }
  const spoken = config['http.security.protocol'] === 'SSL' ? [HTTP_LISTENER] : [];
  if (registry !== undefined && config['schema.registry.security.protocol'] === 'SSL') spoken.push(REGISTRY_LISTENER);
  for (const { name } of config.listeners) {
    const reason = refuseProtocol(name, config['listener.security.protocol.map']);
    if (reason !== undefined)
      throw refusal(
        'listeners',
        textOf(config, 'listeners'),
        reason,
        'listeners whose protocol is PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL',
      );
    if (securityOf(config, name).isTls) spoken.push(name);
  }
  for (const name of spoken) {
    const problem = tlsProblem(config, name);
    if (problem === undefined) continue;
    throw new BrokerConfigError(
      `Property ${problem.name} is misconfigured: ${problem.why}. Allowed: ${problem.allowed}`,
    );
  }
  const login = saslProblem(config);
  if (login !== undefined) {
    throw new BrokerConfigError(`Property ${login.name} is misconfigured: ${login.why}. Allowed: ${login.allowed}`);
  }
  const stray = config.advertised.find(({ name }) => !config.listeners.some((listener) => listener.name === name));
  if (stray !== undefined) {
    throw refusal(
      'advertised.listeners',
      textOf(config, 'advertised.listeners'),
      `There is no listener ${stray.name}`,
      `an address for each of ${config.listeners.map(({ name }) => name).join(', ')}`,
    );
  }
  const unreachable = config.advertised.find(({ host }) => isWildcard(host))?.name;
  if (unreachable !== undefined) {
    const orRemoval =
      unreachable === 'CONTROLLER' ? '; or no controller listener, because brokers use raft.listener' : '';
    throw refusal(
      'listeners',
      textOf(config, 'listeners'),
      `Listener ${unreachable} listens on all interfaces, so advertised.listeners must give the address for clients`,
      `a host that clients can connect to, unless advertised.listeners has ${unreachable}${orRemoval}`,
    );
  }
  const raft = config['raft.listener'];
  if (isWildcard(config.raftAdvertised.host)) {
    throw refusal(
      'raft.listener',
      textOf(config, 'raft.listener'),
      'It listens on all interfaces, so raft.advertised.listener must give the address for other brokers',
      'a host that other brokers can connect to, unless raft.advertised.listener is set',
    );
  }
  const raftTls = raftTlsProblem(config);
  if (raftTls !== undefined) {
    throw new BrokerConfigError(
      `Property ${raftTls.name} is misconfigured: ${raftTls.why}. Allowed: ${raftTls.allowed}`,
    );
  }
  if (!isLoopback(raft.host) && !config['raft.network.trusted'] && config['raft.tls.mode'] !== 'required') {
    throw refusal(
      'raft.listener',
      textOf(config, 'raft.listener'),
      'Brokers do not authenticate each other, so other machines could change the data',
      'a loopback address, raft.tls.mode=required, or raft.network.trusted=true',
    );
  }
  const own = config['controller.quorum.voters'].find((voter) => voter.brokerId === config['node.id']);
  if (own !== undefined && own.port !== config.raftAdvertised.port) {
    throw refusal(
      'controller.quorum.voters',
      textOf(config, 'controller.quorum.voters'),
      `It lists port ${own.port} for this broker, but the Raft listener uses ${config.raftAdvertised.port}`,
      'the Raft address of each voter',
    );
  }
  const flaw = localRetentionFlaw(resolveTopicSettings(new Map(), new Map(), config));
  if (flaw !== undefined) throw new BrokerConfigError(`Properties log.local.retention.* are misconfigured: ${flaw}`);
  const problem = lakeProblem(config, (name) => config.fileValues.has(name));
  if (problem !== undefined) {
    throw refusal(problem.name, textOf(config, problem.name), problem.why, problem.allowed);
  }
  atMost(config, 'group.min.session.timeout.ms', 'group.max.session.timeout.ms');
  if (config['socket.request.max.bytes'] < BATCH_BYTES_MAX)
    atMost(config, 'message.max.bytes', 'socket.request.max.bytes');
  if (config['raft.liveness.timeout.ms'] < 3 * config['raft.heartbeat.interval.ms']) {
    throw refusal(
      'raft.liveness.timeout.ms',
      textOf(config, 'raft.liveness.timeout.ms'),
      'A single lost heartbeat could trigger an election',
      'at least three times raft.heartbeat.interval.ms',
    );
  }
  if (config['wal.max.bytes'] < 4 * config['wal.segment.bytes']) {
    throw refusal(
      'wal.max.bytes',
      textOf(config, 'wal.max.bytes'),
      'The WAL needs room to reuse segments',
      'at least four times wal.segment.bytes',
    );
  }
}

function atMost(config: BrokerConfig, lower: BrokerPropertyName, upper: BrokerPropertyName): void {
  if ((config[lower] as number) <= (config[upper] as number)) return;
  throw refusal(lower, textOf(config, lower), `It is above ${upper}`, `at most ${upper}=${textOf(config, upper)}`);
}

function textOf(config: Pick<BrokerConfig, 'fileValues'>, name: BrokerPropertyName): string {
  return config.fileValues.get(name) ?? BROKER_PROPERTIES[name].defaultText ?? '';
}
