/** Builds a broker's properties as Kafka's images do, from variables and mounted files. */
import { formatEndpoint } from '../../../std/format-endpoint.ts';
import { BROKER_PROPERTIES } from '../broker-properties.ts';
import { BrokerConfigError, definitionOf, readProperty } from '../broker-property.ts';
import { isWildcard, parseEndpoint } from '../endpoint.ts';
import { rejectPolicies, translateKraft } from '../kraft-properties.ts';
import { formatListeners, type NamedEndpoint, parseListeners, parseProtocolMap } from '../listener.ts';
import { withoutAliases } from '../provider-aliases.ts';
import { readLines, rejectUnserved, textOf } from '../set-values.ts';
import { asksForProtection } from '../unserved-properties.ts';
import {
  applyBitnamiTls,
  applyBitnamiUsers,
  BITNAMI_LISTENERS,
  BITNAMI_PREFIX,
  rejectBitnamiLeftovers,
  withoutBitnamiPrefix,
} from './bitnami.ts';
import { type ContainerFacts, readNamedFile } from './container-facts.ts';
import { dataVolume, developmentDirectory, rejectDevelopmentData, rejectUnusedVolume } from './data-volume.ts';
import { applyJaasFile, namesJaasFile, rejectTlsOptions } from './java-options.ts';
import { applyMountedSecrets } from './mounted-secrets.ts';
import { describeUnused, mayMatter, rejectMisspelledListeners } from './unused-settings.ts';
import { propertiesOfVariables, variableOf } from './variables.ts';

/** Each image reads its file, and lets variables override it. */
const APACHE_FILE = '/mnt/shared/config/server.properties';
const BITNAMI_FILE = '/bitnami/kafka/config/server.properties';
const KAFKA_MODES = [
  'process.roles',
  'controller.listener.names',
  'controller.quorum.bootstrap.servers',
  'zookeeper.connect',
];

/** Throws {@link BrokerConfigError}. The result has only properties that the broker knows. */
export function containerProperties(facts: ContainerFacts): { values: Map<string, string>; warnings: string[] } {
  const { given, written, variables, isBitnami } = readSettings(facts);
  const isKafka = isForKafka(given);
  const isForDevelopment = !isKafka && !given.has('controller.quorum.voters');
  if (!isKafka) rejectPolicies(given);

  completeListeners(given, facts, isForDevelopment ? 'localhost' : facts.hostname);
  const listeners = listenersIn(given, 'listeners', facts);
  const ports = listeners.map(({ port }) => port);
  const listenerNames = listeners.map(({ name }) => name);
  rejectMisspelledListeners(variables, listenerNames);
  const unusedSecrets = applySecrets(given, listenerNames, facts, isBitnami);
  chooseDirectory(given, facts, isForDevelopment);
  const { values, warnings } = isKafka
    ? translateKraft(given, (name, value) => textOf(name, value, facts))
    : { values: given, warnings: [] as string[] };
  if (isForDevelopment) warnings.push(runAlone(values, ports));
  if (!values.has('http.listener')) values.set('http.listener', unusedDefault('http.listener', ports));

  rejectUnserved(values);
  const unknown = [...values.keys()].filter((name) => definitionOf(name) === undefined);
  for (const name of unknown) values.delete(name);
  const ignored = [...unknown.sort().map((name) => describeUnused(name, written, listenerNames)), ...unusedSecrets];
  if (facts.environment.CLUSTER_ID) ignored.unshift('CLUSTER_ID (the cluster generates its own id)');
  if (ignored.length > 0) warnings.push(`These settings have no effect: ${ignored.join(', ')}`);
  return { values, warnings };
}

/** The file is the whole configuration. Returns warnings, or throws if only the variables would protect the broker. */
export function variablesBesideFile({ environment }: ContainerFacts, path: string, text: string): string[] {
  const unread = [...propertiesOfVariables(environment)].filter(
    ([name, value]) => (mayMatter(name) || namesJaasFile(value)) && !text.includes(`\${env:${variableOf(name)}}`),
  );
  if (unread.length === 0) return [];
  const sentence = `These variables have no effect, because ${path} exists: ${unread.map(([name]) => variableOf(name)).join(', ')}`;
  if (!asksForProtection(new Map(unread)) || asksForProtection(readLines(text).values)) return [sentence];
  throw new BrokerConfigError(
    `${sentence}. That would leave the broker unprotected. Allowed: only the file, or only variables`,
  );
}

interface Settings {
  readonly given: Map<string, string>;
  /** Those of `given` that come from variables. */
  readonly variables: ReadonlyMap<string, string>;
  /** The same, with any prefix of Bitnami's. */
  readonly written: ReadonlyMap<string, string>;
  readonly isBitnami: boolean;
}

function readSettings(facts: ContainerFacts): Settings {
  const read = (path: string): ReadonlyMap<string, string> =>
    readLines(facts.exists(path) ? readNamedFile(facts, 'The container', path) : '').values;
  const mounted = read(APACHE_FILE);
  const written = propertiesOfVariables(facts.environment);
  const isApache = isForKafka(new Map([...mounted, ...written]));
  const isBitnami = !isApache && [...written.keys()].some((name) => name.startsWith(BITNAMI_PREFIX));
  if (isApache) rejectBitnamiLeftovers(written);
  const variables = isBitnami ? withoutBitnamiPrefix(written) : written;
  const given = withoutAliases(new Map([...(isBitnami ? read(BITNAMI_FILE) : []), ...mounted, ...variables]));
  if (isBitnami && isForKafka(given) && !given.has('listeners')) given.set('listeners', BITNAMI_LISTENERS);
  return { given, variables, written, isBitnami };
}

function isForKafka(values: ReadonlyMap<string, string>): boolean {
  return KAFKA_MODES.some((name) => values.has(name)) && !values.has('raft.listener');
}

/** The images bind what is advertised, and Kafka advertises the machine's name for a listener without a host. */
function completeListeners(values: Map<string, string>, facts: ContainerFacts, hostname: string): void {
  const advertised = listenersIn(values, 'advertised.listeners', facts);
  if (!values.has('listeners')) {
    const bound = advertised.map((listener) => ({ ...listener, host: '' }));
    values.set('listeners', formatListeners(bound) || 'PLAINTEXT://:9092');
  }
  const unnamed = listenersIn(values, 'listeners', facts).filter(
    ({ name, host }) => isWildcard(host) && !advertised.some((listener) => listener.name === name),
  );
  const all = [
    ...advertised.map((listener) => ({ ...listener, host: listener.host || hostname })),
    ...unnamed.map((listener) => ({ ...listener, host: hostname })),
  ];
  if (all.length > 0) values.set('advertised.listeners', formatListeners(all));
}

function chooseDirectory(values: Map<string, string>, facts: ContainerFacts, isForDevelopment: boolean): void {
  // The images take an empty variable for an unset one.
  const chosen = values.get('log.dirs') || undefined;
  const logDir = textOf('log.dirs', values.get('log.dir') ?? '', facts) || undefined;
  values.delete('log.dir');
  const written = chosen ?? dataVolume(facts, logDir);
  const directory = textOf('log.dirs', written, facts);
  if (chosen === undefined) rejectUnusedVolume(directory, [...values.values()], facts);
  // An empty value is left for the property's own error.
  const isSeparate = isForDevelopment && directory !== '';
  if (!isForDevelopment) rejectDevelopmentData(directory, facts);
  values.set('log.dirs', isSeparate ? developmentDirectory(directory, facts) : written);
}

/** Returns the settings that it could not use. */
function applySecrets(
  values: Map<string, string>,
  names: readonly string[],
  facts: ContainerFacts,
  isBitnami: boolean,
): string[] {
  const map = parsed(values, 'listener.security.protocol.map', facts, parseProtocolMap);
  const protocolOf = (name: string): string => map?.get(name) ?? name;
  const hasOwnTls = [...values].some(
    ([name, value]) =>
      /^raft\.tls\.mode$|\.security\.protocol$/.test(name) && /^(ssl|accept|dial|required)$/i.test(value),
  );
  const usesTls = hasOwnTls || names.some((name) => protocolOf(name).endsWith('SSL'));
  if (usesTls) rejectTlsOptions(facts);
  const withSasl = names.filter((name) => protocolOf(name).startsWith('SASL_'));
  const unused = [...applyMountedSecrets(values, facts, usesTls), ...applyJaasFile(values, withSasl, facts)];
  if (isBitnami && usesTls) applyBitnamiTls(values);
  if (isBitnami) applyBitnamiUsers(values, withSasl);
  return unused;
}

/** Makes the broker the only voter, on a port that nothing outside the container can reach. Returns a warning. */
function runAlone(values: Map<string, string>, takenPorts: readonly number[]): string {
  const id = values.get('node.id') ?? values.get('broker.id') ?? '1';
  if (id.trim() !== '1') {
    throw new BrokerConfigError(
      `Property controller.quorum.voters is not set, but node ${id} seems to be part of a cluster. Allowed: id@host:port for each node; or node.id=1 for a single development broker`,
    );
  }
  const address = values.get('raft.listener') ?? unusedDefault('raft.listener', takenPorts);
  values.delete('broker.id');
  values.set('node.id', id).set('raft.listener', address).set('controller.quorum.voters', `1@${address}`);
  return `Starting a single broker for development, because the container has no properties file and no voters. Its data in ${values.get('log.dirs')} is not replicated`;
}

/** The property's default address, or the next port that no client listener has taken. */
function unusedDefault(name: 'http.listener' | 'raft.listener', takenPorts: readonly number[]): string {
  let { host, port } = parseEndpoint(BROKER_PROPERTIES[name].defaultText!);
  while (takenPorts.includes(port)) port++;
  return formatEndpoint({ host, port });
}

function listenersIn(
  values: ReadonlyMap<string, string>,
  name: string,
  facts: ContainerFacts,
): readonly NamedEndpoint[] {
  return parsed(values, name, facts, parseListeners) ?? [];
}

function parsed<T>(
  values: ReadonlyMap<string, string>,
  name: string,
  facts: ContainerFacts,
  parse: (text: string) => T,
): T | undefined {
  const value = values.get(name);
  if (value === undefined) return undefined;
  return readProperty(name, value, definitionOf(name)!.allowed, () => parse(textOf(name, value, facts)));
}
