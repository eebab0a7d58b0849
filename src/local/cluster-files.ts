/** A local cluster's directory (FLOTILLA_DIR), ports (FLOTILLA_PORT), manifest and broker properties. */

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { stringify } from 'dot-properties';
import { parseEndpoint } from '../broker/config/endpoint.ts';
import { PACKAGE_ROOT } from '../node/built-program.ts';
import { LOCAL_NODES_DEFAULT, LOCAL_NODES_MAX, LOCAL_PORT_DEFAULT } from '../node/local-cluster.ts';
import { clusterDirectory } from './cluster-directory.ts';
import { ClusterError } from './cluster-error.ts';
import { SecureCluster, secureProperties } from './secure-cluster.ts';
import { typedCommand } from './typed-command.ts';

export const NODES_DEFAULT = LOCAL_NODES_DEFAULT;
export const NODES_MAX = LOCAL_NODES_MAX;
/** From a broker's Kafka port to its other ports. */
export const PORT_OFFSETS = { kafka: 0, raft: 100, http: 200, registry: 250 } as const;
const HOST = '127.0.0.1';
const REGISTRY_LISTENER = 'schema.registry.listener';

/** Properties that are set for each broker, and that users cannot override. */
const OWN_PROPERTIES = new Set([
  'node.id',
  'listeners',
  'advertised.listeners',
  'controller.quorum.voters',
  'raft.listener',
  'raft.advertised.listener',
  'http.listener',
  'log.dirs',
]);

/** cluster.json */
interface Manifest {
  readonly nodes: number;
  /** The broker count at the first start, if it has changed since. */
  readonly firstNodes?: number;
  readonly port: number;
  /** The KEY=VALUE arguments of all starts so far. */
  readonly properties: Readonly<Record<string, string>>;
  /** Clients authenticate with SASL over TLS. */
  readonly secure?: boolean;
}

export interface BrokerPorts {
  readonly kafka: number;
  readonly raft: number;
  readonly http: number;
  /** Absent if the cluster's properties turn the built-in registry off. */
  readonly registry?: number;
}

export class ClusterFiles {
  readonly directory: string;
  readonly nodes: number;
  readonly port: number;
  readonly properties: Readonly<Record<string, string>>;
  readonly #firstNodes: number;
  /** Undefined if the cluster has no authentication. */
  readonly secure: SecureCluster | undefined;

  private constructor(directory: string, manifest: Manifest) {
    this.directory = directory;
    this.nodes = manifest.nodes;
    this.#firstNodes = manifest.firstNodes ?? manifest.nodes;
    this.port = manifest.port;
    this.properties = manifest.properties;
    this.secure = manifest.secure === true ? new SecureCluster(directory) : undefined;
  }

  static directoryOf(environment: NodeJS.ProcessEnv): string {
    return clusterDirectory(environment, PACKAGE_ROOT);
  }

  static find(environment: NodeJS.ProcessEnv): ClusterFiles | undefined {
    const directory = ClusterFiles.directoryOf(environment);
    const path = join(directory, 'cluster.json');
    if (!existsSync(path)) return undefined;
    const manifest = JSON.parse(readFileSync(path, 'utf8')) as Manifest;
    const port = portIn(environment);
    if (port !== undefined && port !== manifest.port) {
      throw new ClusterError(
        `The ports of the cluster in ${directory} start at ${manifest.port}, but FLOTILLA_PORT is ${port}; for a second cluster set FLOTILLA_DIR too`,
      );
    }
    return new ClusterFiles(directory, manifest);
  }

  static open(environment: NodeJS.ProcessEnv): ClusterFiles {
    const files = ClusterFiles.find(environment);
    if (files !== undefined) return files;
    throw new ClusterError(
      `There is no cluster in ${ClusterFiles.directoryOf(environment)}; create one with ${typedCommand()} start`,
    );
  }

  /** Computes the cluster's configuration for this start, without writing anything. */
  static plan(
    environment: NodeJS.ProcessEnv,
    request: {
      nodes: number | undefined;
      properties: Readonly<Record<string, string>>;
      secure?: boolean;
      mayShrink?: boolean;
    },
  ): ClusterFiles {
    const existing = ClusterFiles.find(environment);
    if (existing !== undefined && request.nodes !== undefined && request.nodes < existing.nodes && !request.mayShrink) {
      throw new ClusterError(
        `The cluster in ${existing.directory} has ${existing.nodes} brokers. To shrink it, keep it running and first remove the highest-numbered brokers with flotilla decommission; ${typedCommand()} wipe deletes it with its data`,
      );
    }
    if (existing !== undefined && request.secure === true && existing.secure === undefined) {
      throw new ClusterError(
        `The cluster in ${existing.directory} was created without --secure, so it has no users; ${typedCommand()} wipe deletes it with its data`,
      );
    }
    return new ClusterFiles(ClusterFiles.directoryOf(environment), {
      secure: existing === undefined ? request.secure === true : existing.secure !== undefined,
      nodes: request.nodes ?? existing?.nodes ?? NODES_DEFAULT,
      ...(existing === undefined ? {} : { firstNodes: existing.#firstNodes }),
      port: existing?.port ?? portIn(environment) ?? LOCAL_PORT_DEFAULT,
      properties: {
        ...(existing === undefined && request.secure ? secureProperties() : existing?.properties),
        ...request.properties,
      },
    });
  }

  get ids(): number[] {
    return Array.from({ length: this.nodes }, (_, i) => i + 1);
  }

  /** Includes brokers that have left the cluster, whose directories remain until it is wiped. */
  get storedIds(): number[] {
    const all = Array.from({ length: NODES_MAX }, (_, i) => i + 1);
    return all.filter((id) => id <= this.nodes || existsSync(this.propertiesFile(id)));
  }

  /** The 1, 3 or 5 initial metadata voters. Brokers added later join through them. */
  get voters(): number[] {
    return [1, 2, 3, 4, 5].slice(0, this.#firstNodes >= 5 ? 5 : this.#firstNodes >= 3 ? 3 : 1);
  }

  get bootstrapServers(): string {
    const host = this.secure === undefined ? HOST : 'localhost';
    return this.ids.map((id) => `${host}:${this.ports(id).kafka}`).join(',');
  }

  ports(id: number): BrokerPorts {
    const kafka = this.port + id - 1;
    const registry = this.#firstRegistry;
    return {
      kafka,
      raft: kafka + PORT_OFFSETS.raft,
      http: kafka + PORT_OFFSETS.http,
      ...(registry && { registry: registry.port + id - 1 }),
    };
  }

  /** One for each broker, unless the registry is off. */
  get registryUrls(): string[] {
    const start = this.secure === undefined ? `http://${HOST}` : 'https://localhost';
    return this.#firstRegistry === undefined ? [] : this.ids.map((id) => `${start}:${this.ports(id).registry}`);
  }

  /** A given schema.registry.listener is that of broker 1, and an empty one turns the registry off. */
  get #firstRegistry(): { host: string; port: number } | undefined {
    const { [REGISTRY_LISTENER]: given, 'schema.registry.url': url } = this.properties;
    if (given === undefined) return url ? undefined : { host: HOST, port: this.port + PORT_OFFSETS.registry };
    return given === '' ? undefined : parseEndpoint(given);
  }

  kafkaEndpoint(id: number): { host: string; port: number } {
    return { host: HOST, port: this.ports(id).kafka };
  }

  url(id: number, path: string): string {
    return `http://${HOST}:${this.ports(id).http}${path}`;
  }

  get httpHeaders(): Record<string, string> {
    const token = this.properties['http.token'];
    return token === undefined ? {} : { authorization: `Bearer ${token}` };
  }

  brokerDirectory(id: number): string {
    return join(this.directory, `broker-${id}`);
  }

  dataDirectory(id: number): string {
    return join(this.brokerDirectory(id), 'data');
  }

  propertiesFile(id: number): string {
    return join(this.brokerDirectory(id), 'broker.properties');
  }

  logFile(id: number): string {
    return join(this.brokerDirectory(id), 'broker.log');
  }

  pidFile(id: number): string {
    return join(this.brokerDirectory(id), 'broker.pid');
  }

  checkId(id: number): void {
    if (id > this.nodes) {
      throw new ClusterError(
        `There is no broker ${id}: the cluster in ${this.directory} has brokers 1 to ${this.nodes}`,
      );
    }
  }

  /** Writes cluster.json and the properties of all brokers. */
  write(): void {
    mkdirSync(this.directory, { recursive: true, mode: 0o700 });
    for (const id of this.ids) {
      mkdirSync(this.brokerDirectory(id), { recursive: true });
      const text = `${stringify(this.#brokerProperties(id), { lineWidth: null })}\n`;
      // The file may contain passwords.
      writeFileSync(this.propertiesFile(id), text, { mode: 0o600 });
    }
    const { nodes, port, properties } = this;
    const manifest: Manifest = {
      nodes,
      ...(nodes === this.#firstNodes ? {} : { firstNodes: this.#firstNodes }),
      port,
      properties,
      ...(this.secure === undefined ? {} : { secure: true }),
    };
    const path = join(this.directory, 'cluster.json');
    writeFileSync(`${path}.tmp`, `${JSON.stringify(manifest, null, 2)}\n`);
    renameSync(`${path}.tmp`, path);
  }

  #brokerProperties(id: number): Record<string, string> {
    const { kafka, raft, http, registry } = this.ports(id);
    const { [REGISTRY_LISTENER]: _, ...given } = this.properties;
    const host = this.#firstRegistry?.host.replace(/.*:.*/, '[$&]');
    return {
      'node.id': `${id}`,
      listeners: `PLAINTEXT://${HOST}:${kafka}`,
      'advertised.listeners': `PLAINTEXT://${HOST}:${kafka}`,
      'raft.listener': `${HOST}:${raft}`,
      'http.listener': `${HOST}:${http}`,
      'controller.quorum.voters': this.voters.map((voter) => `${voter}@${HOST}:${this.ports(voter).raft}`).join(','),
      'log.dirs': this.dataDirectory(id),
      ...this.secure?.brokerProperties(kafka),
      ...(registry !== undefined && { [REGISTRY_LISTENER]: `${host}:${registry}` }),
      ...given,
    };
  }
}

/** KEY=VALUE arguments. */
export function parseProperties(args: readonly string[]): Record<string, string> {
  const command = basename(typedCommand());
  const properties: Record<string, string> = {};
  for (const arg of args) {
    const match = /^([A-Za-z0-9._-]+)=(.*)$/s.exec(arg);
    if (match === null) throw new ClusterError(`"${arg}" is not KEY=VALUE`);
    const [, key, value] = match as unknown as [string, string, string];
    if (key === 'http.security.protocol') {
      throw new ClusterError(`${key} is not supported here: ${command} queries the brokers over plain HTTP`);
    }
    if (OWN_PROPERTIES.has(key)) throw new ClusterError(`${key} is set by ${command} and cannot be overridden`);
    properties[key] = value;
  }
  return properties;
}

export function parseNodes(text: string): number {
  const nodes = Number(text);
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > NODES_MAX) {
    throw new ClusterError(`--nodes ${text} is not a number from 1 to ${NODES_MAX}`);
  }
  return nodes;
}

export function parseId(text: string): number {
  const id = Number(text);
  if (!Number.isInteger(id) || id < 1) throw new ClusterError(`"${text}" is not a broker id`);
  return id;
}

function portIn(environment: NodeJS.ProcessEnv): number | undefined {
  const text = environment.FLOTILLA_PORT;
  if (text === undefined || text === '') return undefined;
  const port = Number(text);
  if (!Number.isInteger(port) || port < 1 || port > 65_535 - 300) {
    throw new ClusterError(`FLOTILLA_PORT=${text} is not a port from 1 to ${65_535 - 300}`);
  }
  return port;
}
