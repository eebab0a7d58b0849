/**
 * In-process brokers with real sockets and disks, for tests with real clients. {@link TestCluster.close} removes their
 * temporary data directories.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { type RequestOptions, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseBrokerConfig } from '../../src/broker/config/parse-broker-config.ts';
import type { RaftDriver } from '../../src/raft/driver/raft-driver.ts';
import { BrokerInstance } from '../../src/server/broker-instance.ts';
import type { NodeMachine } from '../../src/server/node/node-machine.ts';
import { openNodeMachine } from '../../src/server/node/node-machine.ts';
import type { Log } from '../../src/std/log.ts';
import { type ClaimedPorts, claimPorts } from './claim-ports.ts';

/** A small WAL is enough, and groups need not wait for more members. */
const PROPERTIES = {
  'wal.segment.bytes': 2 ** 22,
  'wal.max.bytes': 2 ** 25,
  'disk.reserve.bytes': 0,
  'disk.free.min.bytes': 0,
  'offsets.topic.num.partitions': 3,
  'transaction.state.log.num.partitions': 3,
  'group.initial.rebalance.delay.ms': 0,
  'raft.heartbeat.interval.ms': 50,
  'raft.liveness.timeout.ms': 3000,
  'raft.election.timeout.ms': 300,
  'shutdown.transfer.timeout.ms': 2000,
};

interface Ports {
  readonly kafka: number;
  /** The port of the second listener, EXTERNAL. */
  readonly external: number;
  readonly raft: number;
  readonly http: number;
}

export class TestCluster {
  /** The warnings and errors that brokers logged. */
  readonly lines: string[] = [];
  /** The fields of the audit lines for changes and logins. */
  readonly audited: object[] = [];
  /** Fatal errors that stopped brokers. Most tests should assert that there are none. */
  readonly failures: unknown[] = [];
  readonly #directory: string;
  readonly #claimed: ClaimedPorts;
  readonly #ports: readonly Ports[];
  readonly #properties: Record<string, string | number | boolean>;
  readonly #instances = new Map<number, BrokerInstance>();
  readonly #machines = new Map<number, NodeMachine>();

  private constructor(claimed: ClaimedPorts, properties: Record<string, string | number | boolean>) {
    this.#directory = mkdtempSync(join(tmpdir(), 'flotilla-cluster-'));
    this.#claimed = claimed;
    const { ports } = claimed;
    this.#ports = Array.from({ length: ports.length / 4 }, (_, index) => ({
      kafka: ports[4 * index]!,
      external: ports[4 * index + 1]!,
      raft: ports[4 * index + 2]!,
      http: ports[4 * index + 3]!,
    }));
    this.#properties = properties;
  }

  /** Resolves when every broker is ready. `prepare` may put something into their data directories before they start. */
  static async start(
    brokers: number,
    properties: Record<string, string | number | boolean> = {},
    prepare: (dataDirectory: string) => void = () => {},
  ): Promise<TestCluster> {
    const cluster = await TestCluster.create(brokers, properties);
    for (const id of cluster.ids) prepare(cluster.dataDirectory(id));
    await Promise.all(cluster.ids.map((id) => cluster.startBroker(id)));
    await Promise.all(cluster.ids.map((id) => cluster.untilReady(id)));
    return cluster;
  }

  /** Creates the cluster without starting its brokers. */
  static async create(
    brokers: number,
    properties: Record<string, string | number | boolean> = {},
  ): Promise<TestCluster> {
    const replicas = Math.min(3, brokers);
    return new TestCluster(await claimPorts(4 * brokers), {
      ...PROPERTIES,
      'default.replication.factor': replicas,
      'offsets.topic.replication.factor': replicas,
      ...properties,
    });
  }

  get ids(): number[] {
    return this.#ports.map((_, index) => index + 1);
  }

  get bootstrap(): string[] {
    return this.#ports.map(({ kafka }) => `127.0.0.1:${kafka}`);
  }

  /** The addresses of the EXTERNAL listener. */
  get externalBootstrap(): string[] {
    return this.#ports.map(({ external }) => `localhost:${external}`);
  }

  dataDirectory(id: number): string {
    return join(this.#directory, `${id}`);
  }

  kafkaPort(id: number): number {
    return this.#ports[id - 1]!.kafka;
  }

  httpPort(id: number): number {
    return this.#ports[id - 1]!.http;
  }

  /** `changes`: properties for this start alone. */
  async startBroker(id: number, changes: Record<string, string> = {}): Promise<void> {
    const { kafka, external, raft, http } = this.#ports[id - 1]!;
    const directory = this.dataDirectory(id);
    // The number of voters is odd, so the last of four brokers does not vote.
    const voters = this.#ports.slice(0, this.#ports.length - 1 + (this.#ports.length % 2));
    const properties = {
      'node.id': id,
      listeners: `PLAINTEXT://127.0.0.1:${kafka},EXTERNAL://127.0.0.1:${external}`,
      'advertised.listeners': `PLAINTEXT://127.0.0.1:${kafka},EXTERNAL://localhost:${external}`,
      'listener.security.protocol.map': 'EXTERNAL:PLAINTEXT',
      'raft.listener': `127.0.0.1:${raft}`,
      'http.listener': `127.0.0.1:${http}`,
      'controller.quorum.voters': voters.map((ports, index) => `${index + 1}@127.0.0.1:${ports.raft}`).join(','),
      'log.dirs': directory,
      ...this.#properties,
      ...changes,
    };
    const text = Object.entries(properties).map(([name, value]) => `${name}=${value}`);
    const { config } = parseBrokerConfig(text.join('\n'));
    const note = (fields: object, message: string): void =>
      void this.lines.push(`${message} ${JSON.stringify(fields)}`);
    const info = (fields: object): void => void ('audit' in fields && this.audited.push(fields));
    const log: Log = { debug: () => {}, info, warn: note, error: note };
    const machine = await openNodeMachine(config, { log });
    this.#machines.set(id, machine);
    const instance = new BrokerInstance(config, machine, (error) => this.failures.push(error));
    this.#instances.set(id, instance);
    await instance.start();
  }

  /** The broker must be running. */
  driver(id: number): RaftDriver {
    return this.#instances.get(id)!.driver!;
  }

  /** Makes the brokers check for new Raft certificates now. */
  async checkPeerCertificates(): Promise<void> {
    for (const machine of this.#machines.values()) await machine.checkCertificates();
  }

  /** Graceful stop. */
  async stopBroker(id: number): Promise<void> {
    const instance = this.#instances.get(id);
    this.#instances.delete(id);
    await instance?.stop();
    await this.killBroker(id);
  }

  /** Like kill -9. */
  async killBroker(id: number): Promise<void> {
    const machine = this.#machines.get(id);
    this.#instances.delete(id);
    this.#machines.delete(id);
    await machine?.close();
  }

  async http(id: number, path: string): Promise<{ status: number; text: string }> {
    const response = await fetch(`http://127.0.0.1:${this.#ports[id - 1]!.http}${path}`);
    return { status: response.status, text: await response.text() };
  }

  /** For headers that fetch does not send. */
  httpStatus(id: number, options: Pick<RequestOptions, 'path' | 'method' | 'headers'>): Promise<number | undefined> {
    return new Promise((resolve, reject) => {
      request({ ...options, host: '127.0.0.1', port: this.#ports[id - 1]!.http }, (response) => {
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
    for (const id of this.#instances.keys()) for (const value of (await this.metric(id, name)).values()) sum += value;
    return sum;
  }

  async untilReady(id: number): Promise<void> {
    await until(async () => (await this.http(id, '/readyz')).status === 200);
  }

  async close(): Promise<void> {
    await Promise.all(this.ids.map((id) => this.stopBroker(id)));
    this.#claimed.release();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

/** Polls until the condition holds or the test times out. */
export async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await condition())) await new Promise((resolve) => setTimeout(resolve, 20));
}
