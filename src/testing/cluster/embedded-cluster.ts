import { join } from 'node:path';
import { stringify } from 'dot-properties';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { parseBrokerConfig } from '../../broker/config/parse-broker-config.ts';
import type { ClosableMachine } from '../../server/broker-machine.ts';
import { assert } from '../../std/assert.ts';
import { LOOPBACK, type ReservedPort, reservePort } from '../machine/reserve-port.ts';
import type { Configs } from '../testing.d.cts';
import { EmbeddedBroker } from './embedded-broker.ts';

/** The properties that differ between the brokers. */
export const OWN_PROPERTIES = [
  'node.id',
  'listeners',
  'advertised.listeners',
  'raft.listener',
  'http.listener',
  'controller.quorum.voters',
  'log.dirs',
] as const;

export interface EmbeddedClusterOptions {
  readonly brokers: number;
  /** The advertised host of each listener, by its name. */
  readonly listeners: Readonly<Record<string, string>>;
  /** The port of broker 1's first listener. */
  readonly port?: number | undefined;
  /** Whether the machines open a Raft port and an HTTP port. */
  readonly hasServicePorts: boolean;
  /** Whether each broker serves the schema registry. */
  readonly hasRegistry?: boolean;
  /** The port of broker 1's registry. */
  readonly registryPort?: number | undefined;
  readonly directory: string;
  readonly properties: Configs;
  openMachine(config: BrokerConfig): Promise<ClosableMachine>;
}

/** Brokers in this thread, each with ports and a data directory that it keeps through restarts. */
export class EmbeddedCluster {
  readonly ids: number[];
  /** The errors with which running brokers have stopped themselves. */
  readonly failures: unknown[] = [];
  readonly #options: EmbeddedClusterOptions;
  readonly #ports = new Map<string, ReservedPort>();
  readonly #brokers = new Map<number, EmbeddedBroker>();
  #isClosed = false;

  constructor(options: EmbeddedClusterOptions) {
    this.#options = options;
    this.ids = Array.from({ length: options.brokers }, (_, index) => index + 1);
  }

  /** The number of voters is odd, so the last of four brokers does not vote. */
  get voters(): number[] {
    return this.ids.length % 2 === 1 ? this.ids : this.ids.slice(0, -1);
  }

  /** Call once, before any broker starts. */
  async reservePorts(): Promise<void> {
    const { listeners, hasServicePorts, hasRegistry, port, registryPort } = this.#options;
    const names = [
      ...Object.keys(listeners),
      ...(hasServicePorts ? ['raft', 'http'] : []),
      ...(hasRegistry ? ['registry'] : []),
    ];
    const keys = this.ids.flatMap((id) => names.map((name) => `${id} ${name}`));
    const fixed: Record<string, number | undefined> = { [keys[0]!]: port, '1 registry': registryPort };
    // The fixed ports come first, or the system could hand them out as free ones.
    for (const key of new Set([...keys.filter((each) => fixed[each]), ...keys])) {
      this.#ports.set(key, await reservePort(fixed[key]));
    }
  }

  /** `name` is that of a listener, `raft`, `http` or `registry`. */
  port(id: number, name: string): number {
    return this.#ports.get(`${id} ${name}`)!.port;
  }

  addresses(listener: string): string[] {
    return this.ids.map((id) => `${this.#options.listeners[listener]}:${this.port(id, listener)}`);
  }

  /** Empty without a registry. */
  registryUrls(): string[] {
    const { hasRegistry, properties } = this.#options;
    const scheme = properties['schema.registry.security.protocol'] === 'SSL' ? 'https' : 'http';
    return hasRegistry ? this.ids.map((id) => `${scheme}://${LOOPBACK}:${this.port(id, 'registry')}`) : [];
  }

  dataDirectory(id: number): string {
    return join(this.#options.directory, `broker-${id}`);
  }

  /** Undefined while the broker is down. */
  broker(id: number): EmbeddedBroker | undefined {
    const broker = this.#brokers.get(id);
    return broker?.isAlive ? broker : undefined;
  }

  /** `changes` are properties for this start alone. */
  async startBroker(id: number, changes: Configs = {}): Promise<void> {
    assert(!this.#isClosed && this.broker(id) === undefined, `Broker ${id} is running, or its cluster is closed`);
    const registry = this.#options.hasRegistry && {
      'schema.registry.listener': `${LOOPBACK}:${this.port(id, 'registry')}`,
    };
    const properties = Object.entries({
      ...this.#ownProperties(id),
      ...registry,
      ...this.#options.properties,
      ...changes,
    });
    const lines = properties.map(([name, value]) => [name, `${value}`]);
    const { config } = parseBrokerConfig(stringify(lines, { lineWidth: null }));
    const machine = this.killBroker(id).then(() => this.#options.openMachine(config));
    const broker = new EmbeddedBroker(config, machine, (error) => this.failures.push(error));
    this.#brokers.set(id, broker);
    await broker.started;
  }

  /** A graceful stop. */
  async stopBroker(id: number): Promise<void> {
    await this.#brokers.get(id)?.stop();
  }

  /** Like kill -9. */
  async killBroker(id: number): Promise<void> {
    await this.#brokers.get(id)?.kill();
  }

  /** Kills the brokers, which is as safe as stopping them and much faster. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.ids.map((id) => this.killBroker(id)));
    for (const { release } of this.#ports.values()) release();
  }

  #ownProperties(id: number): Record<(typeof OWN_PROPERTIES)[number], string> {
    const { listeners, hasServicePorts } = this.#options;
    const names = Object.keys(listeners);
    // Without a port, the Raft address is only a name.
    const raft = (broker: number): string => `${LOOPBACK}:${hasServicePorts ? this.port(broker, 'raft') : broker}`;
    return {
      'node.id': `${id}`,
      listeners: names.map((name) => `${name}://${LOOPBACK}:${this.port(id, name)}`).join(),
      'advertised.listeners': names.map((name) => `${name}://${listeners[name]}:${this.port(id, name)}`).join(),
      'raft.listener': raft(id),
      'http.listener': `${LOOPBACK}:${hasServicePorts ? this.port(id, 'http') : 0}`,
      'controller.quorum.voters': this.voters.map((voter) => `${voter}@${raft(voter)}`).join(),
      'log.dirs': this.dataDirectory(id),
    };
  }
}
