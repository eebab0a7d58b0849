/** Translates the properties of a Kafka node in KRaft's combined mode. Its controller listener becomes the Raft listener. */
import { formatEndpoint } from '../../std/format-endpoint.ts';
import { isLoopback } from '../../std/is-loopback.ts';
import { BROKER_PROPERTIES } from './broker-properties.ts';
import { BrokerConfigError, readProperty, refusal } from './broker-property.ts';
import { type Endpoint, isWildcard, parseEndpoint, parseNodes, quorumSizeFor, type Voter } from './endpoint.ts';
import { formatListeners, type NamedEndpoint, parseListeners, parseProtocolMap, RAFT_LISTENER } from './listener.ts';
import { nameInFile, parseListenerPropertyName } from './listener-properties.ts';
import { protects } from './unserved-properties.ts';

/** Returns a property's value with its references resolved. */
export type Resolve = (name: string, value: string) => string;

const VOTERS = 'controller.quorum.voters';
const BOOTSTRAP_SERVERS = 'controller.quorum.bootstrap.servers';
const CONTROLLER_NAMES = 'controller.listener.names';
const PROTOCOLS = 'listener.security.protocol.map';
const DEFAULT_RAFT_PORT = parseEndpoint(BROKER_PROPERTIES['raft.listener'].defaultText!).port;
const COMBINED_MODE = `nodes with process.roles=broker,controller, each with a controller listener in listeners and ${CONTROLLER_NAMES}, and all of them in ${VOTERS}`;

const SYNONYMS = { 'broker.id': 'node.id', 'log.dir': 'log.dirs' };
/** Kafka's own clients and administrators rely on these to reject requests. */
const POLICIES = ['create.topic.policy.class.name', 'alter.config.policy.class.name'];

/**
 * Whether a file needs the translation. That is so only for files that are invalid without it, because in a valid one
 * the controller listener has always served clients.
 */
export function isKafkaFile(values: ReadonlyMap<string, string>, resolve: Resolve): boolean {
  if (values.has('raft.listener') || values.has('raft.advertised.listener')) return false;
  if (!values.has(CONTROLLER_NAMES) && !values.has('zookeeper.connect')) return false;
  if (!values.has(VOTERS) || !values.has('node.id')) return true;
  const properties = new KraftProperties(values, resolve);
  const { length } = properties.voters();
  const own = properties.ownVoter();
  return length !== quorumSizeFor(length) || (own !== undefined && own.port !== DEFAULT_RAFT_PORT);
}

/** Throws {@link BrokerConfigError} for what cannot be translated. */
export function translateKraft(
  values: ReadonlyMap<string, string>,
  resolve: Resolve,
): { values: Map<string, string>; warnings: string[] } {
  return new KraftProperties(values, resolve).translate();
}

export function rejectPolicies(values: ReadonlyMap<string, string>): void {
  const policy = POLICIES.find((name) => values.get(name)?.trim());
  if (policy === undefined) return;
  throw new BrokerConfigError(
    `Property ${policy} is not supported, and ignoring it would admit the requests that it rejects. Allowed: ACLs; or remove the property`,
  );
}

class KraftProperties {
  readonly #values: Map<string, string>;
  readonly #resolve: Resolve;

  constructor(values: ReadonlyMap<string, string>, resolve: Resolve) {
    this.#values = new Map(values);
    this.#resolve = resolve;
  }

  voters(): readonly Voter[] {
    return this.#parsed(VOTERS, parseNodes) ?? [];
  }

  ownVoter(): Voter | undefined {
    const id = Number(this.#text('node.id'));
    return this.voters().find(({ brokerId }) => brokerId === id);
  }

  translate(): { values: Map<string, string>; warnings: string[] } {
    this.#rejectOtherModes();
    rejectPolicies(this.#values);
    this.#mergeSynonyms();
    const names = wordsOf(this.#text(CONTROLLER_NAMES)?.toUpperCase());
    const listeners = this.#parsed('listeners', parseListeners) ?? [];
    const controller = listeners.find(({ name }) => name === names[0]);
    if (controller === undefined) {
      throw new BrokerConfigError(
        `Property ${CONTROLLER_NAMES} names no listener in listeners, so this node has no controller listener. Allowed: ${COMBINED_MODE}`,
      );
    }
    const advertised = this.#parsed('advertised.listeners', parseListeners) ?? [];
    this.#keepProtocol(controller.name, listeners);
    const warnings = this.#dropIdleSuperUsers();
    this.#keepForClients('listeners', listeners, names);
    this.#keepForClients('advertised.listeners', advertised, names);
    if (!this.#values.has('listeners')) {
      throw new BrokerConfigError(`Property listeners has only controller listeners. Allowed: ${COMBINED_MODE}`);
    }
    const advertisedController = advertised.find(({ name }) => name === controller.name);
    this.#findVoters(controller, advertisedController);
    const address = this.ownVoter() ?? advertisedController;
    this.#values.set('raft.listener', formatEndpoint(controller));
    warnings.push(...this.#protectRecords(controller, listeners));
    if (address !== undefined) this.#setDefault('raft.advertised.listener', formatEndpoint(address));
    warnings.push(...this.#limitVoters());
    this.#moveListenerProperties(controller.name, names);
    for (const name of ['process.roles', CONTROLLER_NAMES]) this.#values.delete(name);
    return { values: this.#values, warnings };
  }

  #rejectOtherModes(): void {
    if (this.#text('zookeeper.connect') && !this.#values.has(VOTERS)) {
      throw new BrokerConfigError(
        `Property zookeeper.connect is set, but Flotilla does not use ZooKeeper. Remove the property and ZooKeeper, and configure KRaft's combined mode. Allowed: ${COMBINED_MODE}`,
      );
    }
    const roles = this.#text('process.roles');
    if (roles !== undefined && wordsOf(roles).sort().join() !== 'broker,controller') {
      const why = ['broker', 'controller'].includes(roles)
        ? 'Flotilla has no separate controllers, so remove the nodes that are only controllers'
        : 'It must list both roles, without quotes';
      throw new BrokerConfigError(`Property process.roles=${roles} is not allowed: ${why}. Allowed: ${COMBINED_MODE}`);
    }
  }

  #mergeSynonyms(): void {
    const [brokerId, nodeId] = [this.#text('broker.id'), this.#text('node.id')];
    if (brokerId !== undefined && nodeId !== undefined && brokerId !== nodeId) {
      throw new BrokerConfigError(
        `Property broker.id=${brokerId} differs from node.id=${nodeId}. Allowed: only node.id`,
      );
    }
    for (const [synonym, name] of Object.entries(SYNONYMS)) this.#rename(synonym, name);
  }

  /** It only grants access, which every user has without an authorizer, here as on Kafka. Returns warnings. */
  #dropIdleSuperUsers(): string[] {
    if (!this.#text('super.users') || this.#values.has('authorizer.class.name')) return [];
    this.#values.delete('super.users');
    return [
      'Property super.users is set without an authorizer, so every user has full access, as on Kafka. To restrict the others, set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    ];
  }

  /** Gives the Raft listener at least the protection of the controller listener. */
  #keepProtocol(name: string, listeners: readonly NamedEndpoint[]): void {
    const protocols = this.#parsed(PROTOCOLS, parseProtocolMap);
    // Kafka assumes PLAINTEXT only if there is no map, and no listener is secured.
    const isAssumed = protocols === undefined && !listeners.some((listener) => /^(SSL$|SASL_)/.test(listener.name));
    const protocol = isAssumed ? 'PLAINTEXT' : this.#protocolOf(name);
    if (protocol === 'SSL') this.#requireTls(name);
    else if (protocol !== 'PLAINTEXT') {
      const why = protocol.startsWith('SASL_')
        ? `The controller listener ${name} uses SASL, but brokers authenticate each other only by certificates`
        : `The controller listener ${name} has no valid security protocol`;
      const allowed = `${name}:SSL for mutual TLS, or ${name}:PLAINTEXT with raft.network.trusted=true if only brokers can reach it`;
      throw refusal(PROTOCOLS, this.#text(PROTOCOLS) ?? '', why, allowed);
    }
  }

  /**
   * The Raft listener also carries the records, so it needs the protection of Kafka's inter-broker listener. TLS is never
   * turned on for that, because it would cut the broker off from its peers. Returns warnings.
   */
  #protectRecords(controller: NamedEndpoint, listeners: readonly NamedEndpoint[]): string[] {
    const { name, host, port } = controller;
    const isDecided = this.#values.has('raft.network.trusted') || this.#text('raft.tls.mode') === 'required';
    if (isDecided || isLoopback(host)) return [];
    const own = this.ownVoter();
    if (own !== undefined && isLoopback(own.host) && this.voters().length === 1) {
      this.#values.set('raft.listener', formatEndpoint({ host: own.host, port }));
      return [];
    }
    const secured = this.#interBrokerListeners(listeners).find((each) => this.#protocolOf(each) !== 'PLAINTEXT');
    if (secured !== undefined) {
      throw new BrokerConfigError(
        `The controller listener ${name} is PLAINTEXT, but brokers replicate all records over it, and not over ${secured} (${this.#protocolOf(secured)}). A cluster that already runs needs three rolling restarts first, on 0.5.0 or with raft.network.trusted=true: raft.tls.mode=accept, then dial, then required (docs/security.md). Allowed: ${name}:SSL in ${PROTOCOLS} for a new cluster; raft.tls.mode=required after those restarts; or raft.network.trusted=true if only brokers can reach port ${port}`,
      );
    }
    this.#values.set('raft.network.trusted', 'true');
    return [
      `The controller listener ${name} on port ${port} is PLAINTEXT, so anyone who can reach it can read and change all data. Use ${name}:SSL, or set raft.network.trusted=true if this is intended`,
    ];
  }

  /** Kafka's inter-broker listener. If the file has none, it may have been any of them. */
  #interBrokerListeners(listeners: readonly NamedEndpoint[]): string[] {
    const named = this.#text('inter.broker.listener.name') || this.#text('security.inter.broker.protocol');
    if (named) return [named.toUpperCase()];
    const controllers = wordsOf(this.#text(CONTROLLER_NAMES)?.toUpperCase());
    const names = listeners.map(({ name }) => name).filter((name) => !controllers.includes(name));
    return names.includes('PLAINTEXT') ? ['PLAINTEXT'] : names;
  }

  #protocolOf(listener: string): string {
    return this.#parsed(PROTOCOLS, parseProtocolMap)?.get(listener) ?? listener;
  }

  #requireTls(listener: string): void {
    const mode = this.#text('raft.tls.mode') ?? 'required';
    if (mode !== 'required') {
      throw refusal('raft.tls.mode', mode, `The controller listener ${listener} is SSL`, 'required');
    }
    const stores = ['ssl.truststore.location', 'ssl.truststore.certificates'].flatMap((store) => [
      store,
      ...[listener, RAFT_LISTENER].map((each) => nameInFile(store, { listener: each })),
    ]);
    if (!stores.some((name) => this.#values.has(name))) {
      throw new BrokerConfigError(
        `Property ssl.truststore.location is not set, but the controller listener ${listener} is SSL, and brokers verify each other's certificates. Allowed: a file with their CA`,
      );
    }
    this.#values.set('raft.tls.mode', mode);
  }

  #keepForClients(property: string, listeners: readonly NamedEndpoint[], controllers: readonly string[]): void {
    const kept = listeners.filter(({ name }) => !controllers.includes(name));
    if (kept.length === 0) this.#values.delete(property);
    else this.#values.set(property, formatListeners(kept));
  }

  /** A dynamic quorum names no node ids. So it is translated only if this node is evidently its only voter. */
  #findVoters(controller: Endpoint, advertised: Endpoint | undefined): void {
    const servers = this.#text(BOOTSTRAP_SERVERS);
    if (this.#values.has(VOTERS) || servers === undefined) return;
    const [server, ...others] = wordsOf(servers).map((each) => this.#parse(BOOTSTRAP_SERVERS, each, parseEndpoint));
    const isOwnHost = (host: string): boolean =>
      isLoopback(host) || ([controller.host, advertised?.host].includes(host) && !isWildcard(host));
    if (server?.port !== controller.port || !isOwnHost(server.host) || others.length > 0) {
      const allowed = `${VOTERS} instead, with id@host:port for each node's controller listener`;
      throw refusal(BOOTSTRAP_SERVERS, servers, 'The nodes need the ids of all voters to form a cluster', allowed);
    }
    this.#values.delete(BOOTSTRAP_SERVERS);
    this.#values.set(VOTERS, `${this.#text('node.id') ?? 1}@${formatEndpoint(server)}`);
  }

  /** Every node chooses the same voters, and the others join as brokers. Returns warnings. */
  #limitVoters(): string[] {
    const listed = this.voters();
    const voters = listed.slice(0, quorumSizeFor(listed.length));
    if (voters.length === listed.length) return [];
    this.#values.set(VOTERS, voters.map((voter) => `${voter.brokerId}@${formatEndpoint(voter)}`).join(','));
    const ids = voters.map(({ brokerId }) => brokerId).join(', ');
    return [
      `Property ${VOTERS} lists ${listed.length} nodes, but a metadata quorum has 1, 3 or 5. Its voters are: ${ids}. The other nodes are ordinary brokers`,
    ];
  }

  /** Kafka's nodes connect only to the first controller listener, so the properties of further ones are not needed. */
  #moveListenerProperties(controller: string, controllers: readonly string[]): void {
    for (const name of [...this.#values.keys()]) {
      const { listener = '', mechanism, property = '' } = parseListenerPropertyName(name) ?? {};
      if (!controllers.includes(listener) || listener === RAFT_LISTENER) continue;
      const isNeeded = listener === controller && mechanism === undefined && protects(property);
      if (isNeeded) this.#rename(name, nameInFile(property, { listener: RAFT_LISTENER }));
      this.#values.delete(name);
    }
  }

  #rename(from: string, to: string): void {
    const value = this.#values.get(from);
    if (value !== undefined) this.#setDefault(to, value);
    this.#values.delete(from);
  }

  #setDefault(name: string, value: string): void {
    if (!this.#values.has(name)) this.#values.set(name, value);
  }

  #text(name: string): string | undefined {
    const value = this.#values.get(name);
    return value === undefined ? undefined : this.#resolve(name, value).trim();
  }

  #parsed<T>(name: keyof typeof BROKER_PROPERTIES, parse: (text: string) => T): T | undefined {
    const text = this.#text(name);
    return text === undefined ? undefined : this.#parse(name, text, parse, BROKER_PROPERTIES[name].allowed);
  }

  #parse<T>(name: string, text: string, parse: (text: string) => T, allowed = 'host:port'): T {
    return readProperty(name, this.#values.get(name)!, allowed, () => parse(text));
  }
}

function wordsOf(list: string | undefined): string[] {
  return (list ?? '').split(',').flatMap((word) => word.trim() || []);
}
