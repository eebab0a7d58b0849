import { mkdtempSync, rmSync } from 'node:fs';
import { type RequestOptions, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BrokerConfig } from '../../src/broker/config/broker-config.ts';
import type { RaftDriver } from '../../src/raft/driver/raft-driver.ts';
import { type NodeMachine, openNodeMachine } from '../../src/server/node/node-machine.ts';
import { EmbeddedCluster } from '../../src/testing/cluster/embedded-cluster.ts';
import { TEST_DEFAULTS } from '../../src/testing/cluster/test-properties.ts';
import type { Configs } from '../../src/testing/testing.d.cts';
import { until } from './until.ts';

/** Coordinators on several brokers, and patience with real disks and links. */
const PROPERTIES = {
  ...TEST_DEFAULTS,
  'wal.segment.bytes': 2 ** 22,
  'offsets.topic.num.partitions': 3,
  'transaction.state.log.num.partitions': 3,
  'raft.liveness.timeout.ms': 3000,
  'raft.election.timeout.ms': 300,
  'shutdown.transfer.timeout.ms': 2000,
  'listener.security.protocol.map': 'EXTERNAL:PLAINTEXT',
};

/**
 * The cluster of `flotilla/testing` for tests that look inside the brokers. It runs in the test's own thread, and on
 * production machines: with gRPC, HTTP and real disks, and with nothing between clients and handlers.
 */
export class InspectedCluster extends EmbeddedCluster {
  /** The warnings and errors that brokers logged. */
  readonly lines: string[] = [];
  /** The fields of the audit lines for changes and logins. */
  readonly audited: object[] = [];
  readonly #directory: string;
  readonly #machines = new Map<number, NodeMachine>();

  private constructor(brokers: number, properties: Configs, directory: string) {
    super({
      brokers,
      listeners: { PLAINTEXT: '127.0.0.1', EXTERNAL: 'localhost' },
      hasServicePorts: true,
      hasRegistry: properties['schema.registry.url'] === undefined,
      directory,
      properties: { ...PROPERTIES, ...properties },
      openMachine: (config) => this.#openMachine(config),
    });
    this.#directory = directory;
  }

  /** Resolves when every broker is ready. `prepare` may put something into their data directories before they start. */
  static async start(brokers: number, properties: Configs = {}, prepare = (_dataDirectory: string): void => {}) {
    const cluster = await InspectedCluster.create(brokers, properties);
    for (const id of cluster.ids) prepare(cluster.dataDirectory(id));
    await Promise.all(cluster.ids.map((id) => cluster.startBroker(id)));
    await Promise.all(cluster.ids.map((id) => cluster.untilReady(id)));
    return cluster;
  }

  /** Creates the cluster without starting its brokers. */
  static async create(brokers: number, properties: Configs = {}) {
    const cluster = new InspectedCluster(brokers, properties, mkdtempSync(join(tmpdir(), 'flotilla-cluster-')));
    await cluster.reservePorts();
    return cluster;
  }

  get bootstrap(): string[] {
    return this.addresses('PLAINTEXT');
  }

  get externalBootstrap(): string[] {
    return this.addresses('EXTERNAL');
  }

  kafkaPort(id: number): number {
    return this.port(id, 'PLAINTEXT');
  }

  httpPort(id: number): number {
    return this.port(id, 'http');
  }

  /** The broker must be running. */
  driver(id: number): RaftDriver {
    return this.broker(id)!.instance!.driver!;
  }

  /** Makes the brokers check for new Raft certificates now. */
  async checkPeerCertificates(): Promise<void> {
    for (const [id, machine] of this.#machines) if (this.broker(id)) await machine.checkCertificates();
  }

  async http(id: number, path: string): Promise<{ status: number; text: string }> {
    const response = await fetch(`http://127.0.0.1:${this.httpPort(id)}${path}`);
    return { status: response.status, text: await response.text() };
  }

  /** For headers that fetch does not send. */
  httpStatus(id: number, options: Pick<RequestOptions, 'path' | 'method' | 'headers'>): Promise<number | undefined> {
    return new Promise((resolve, reject) => {
      request({ ...options, host: '127.0.0.1', port: this.httpPort(id) }, (response) => {
        response.resume();
        resolve(response.statusCode);
      })
        .on('error', reject)
        .end();
    });
  }

  /** Values of a metric by its labels as text, e.g. `api="Produce"`. */
  async metric(id: number, name: string): Promise<Map<string, number>> {
    const { text } = await this.http(id, '/metrics');
    const values = new Map<string, number>();
    for (const line of text.split('\n')) {
      const match = /^(\w+)(?:\{(.*)\})? (\S+)$/.exec(line);
      if (match?.[1] === `flotilla_${name}`) values.set(match[2] ?? '', Number(match[3]));
    }
    return values;
  }

  /** Sum of a metric over its label sets and all live brokers. */
  async total(name: string): Promise<number> {
    let sum = 0;
    for (const id of this.ids.filter((each) => this.broker(each)))
      for (const value of (await this.metric(id, name)).values()) sum += value;
    return sum;
  }

  async untilReady(id: number): Promise<void> {
    await until(async () => (await this.http(id, '/readyz')).status === 200);
  }

  override async close(): Promise<void> {
    await Promise.all(this.ids.map((id) => this.stopBroker(id)));
    await super.close();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #openMachine(config: BrokerConfig): Promise<NodeMachine> {
    const note = (fields: object, message: string) => void this.lines.push(`${message} ${JSON.stringify(fields)}`);
    const info = (fields: object) => void ('audit' in fields && this.audited.push(fields));
    const machine = await openNodeMachine(config, { log: { debug() {}, info, warn: note, error: note } });
    this.#machines.set(config['node.id'], machine);
    return machine;
  }
}
