/** Three local broker processes, for benchmarks that start and kill them. */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ALLOCATOR_ENVIRONMENT } from '../../src/node/tuning/allocator-environment.ts';
import type { Endpoint } from '../../test/support/clients/raw-client.ts';
import { childrenOf, cpuSecondsOf } from './machine.ts';

const HOST = '127.0.0.1';
const POLL_MS = 10;
const READY_TIMEOUT_MS = 120_000;
/** The same as in cluster.sh. */
const THREAD_POOL_SIZE = 24;

export interface BenchClusterOptions {
  readonly directory: string;
  /** The first Kafka port. Raft ports are 100 higher, and HTTP ports 200. */
  readonly port: number;
  /** The broker's main file. */
  readonly main: string;
  /** For example, to write profiles. */
  readonly nodeArguments: readonly string[];
  /** Makes each of the three a host with so many brokers. */
  readonly brokersPerHost?: number;
  readonly properties?: (id: number) => Readonly<Record<string, string | number>>;
}

export class BenchCluster {
  readonly ids: readonly number[] = [1, 2, 3];
  readonly #options: BenchClusterOptions;
  readonly #running = new Map<number, ChildProcess>();

  constructor(options: BenchClusterOptions) {
    this.#options = options;
    for (const id of this.ids) {
      mkdirSync(this.#brokerDirectory(id), { recursive: true });
      writeFileSync(this.#propertiesFile(id), this.#properties(id));
    }
  }

  get endpoints(): Endpoint[] {
    return this.ids.map((id) => ({ host: HOST, port: this.#port(id) }));
  }

  startAll(): void {
    for (const id of this.ids) this.start(id);
  }

  start(id: number): void {
    const directory = this.#brokerDirectory(id);
    const log = openSync(join(directory, 'broker.log'), 'a');
    const child = spawn(
      process.execPath,
      [...this.#options.nodeArguments, this.#options.main, this.#propertiesFile(id)],
      {
        cwd: directory,
        // The scheduler divides the CPU among sessions, so each broker gets its own, as in production.
        detached: true,
        stdio: ['ignore', log, log],
        env: {
          ...ALLOCATOR_ENVIRONMENT,
          ...process.env,
          UV_THREADPOOL_SIZE: `${THREAD_POOL_SIZE}`,
          NODE_ENV: 'production',
        },
      },
    );
    closeSync(log);
    this.#running.set(id, child);
  }

  async kill(ids: readonly number[]): Promise<void> {
    await this.end(ids, 'SIGKILL');
  }

  async stopAll(): Promise<void> {
    await this.end(this.ids, 'SIGTERM');
  }

  /** Resolves when one broker says that it is ready. */
  async firstReady(): Promise<void> {
    await Promise.race(this.ids.map((id) => this.readyMs(id, 0)));
  }

  /** Milliseconds from `sinceMs` until every broker was ready. */
  async allReadyMs(sinceMs: number): Promise<number> {
    const lanes = Array.from({ length: this.#options.brokersPerHost ?? 1 }, (_, lane) => lane);
    const ready = this.ids.flatMap((id) => lanes.map((lane) => this.readyMs(id, sinceMs, lane)));
    return Math.max(...(await Promise.all(ready)));
  }

  async readyMs(id: number, sinceMs: number, lane = 0): Promise<number> {
    const url = `http://${HOST}:${this.#port(id) + 200 + lane}/readyz`;
    const limitMs = performance.now() + READY_TIMEOUT_MS;
    for (;;) {
      const isReady = await fetch(url).then(
        async (response) => {
          await response.arrayBuffer();
          return response.ok;
        },
        () => false,
      );
      if (isReady) return performance.now() - sinceMs;
      if (performance.now() > limitMs) throw new Error(`Broker ${id} was not ready in ${READY_TIMEOUT_MS / 1000} s`);
      await sleep(POLL_MS);
    }
  }

  signal(id: number, signal: NodeJS.Signals): void {
    process.kill(this.#pid(id), signal);
  }

  async metrics(id: number): Promise<string> {
    return (await fetch(`http://${HOST}:${this.#port(id) + 200}/metrics`)).text();
  }

  /** The processes that were started, and the brokers that they supervise. */
  pids(ids: readonly number[] = this.ids): number[] {
    return ids.flatMap((id) => [this.#pid(id), ...childrenOf(this.#pid(id))]);
  }

  cpuSeconds(ids: readonly number[] = this.ids): number {
    return cpuSecondsOf(this.pids(ids));
  }

  rssMb(id: number): number {
    return this.#memoryMb(id, 'VmRSS');
  }

  peakRssMb(id: number): number {
    return this.#memoryMb(id, 'VmHWM');
  }

  walMb(id: number): number {
    const directory = join(this.#brokerDirectory(id), 'data', 'wal');
    const files = readdirSync(directory).filter((name) => name.endsWith('.wal'));
    return files.reduce((sum, name) => sum + statSync(join(directory, name)).size, 0) / 1e6;
  }

  async end(ids: readonly number[], signal: NodeJS.Signals): Promise<void> {
    await Promise.all(
      ids.map(async (id) => {
        const child = this.#running.get(id);
        if (child === undefined) return;
        this.#running.delete(id);
        if (child.exitCode !== null || child.signalCode !== null) return;
        const ended = new Promise((resolve) => child.once('exit', resolve));
        if (signal === 'SIGKILL') for (const pid of childrenOf(child.pid!)) process.kill(pid, signal);
        child.kill(signal);
        await ended;
      }),
    );
  }

  #memoryMb(id: number, field: string): number {
    const status = readFileSync(`/proc/${this.#pid(id)}/status`, 'utf8');
    return Number(new RegExp(`^${field}:\\s+(\\d+) kB`, 'm').exec(status)?.[1]) / 1024;
  }

  #pid(id: number): number {
    const pid = this.#running.get(id)?.pid;
    if (pid === undefined) throw new Error(`Broker ${id} is not running`);
    return pid;
  }

  #port(id: number): number {
    return this.#options.port + (id - 1) * (this.#options.brokersPerHost ?? 1);
  }

  #brokerDirectory(id: number): string {
    return join(this.#options.directory, `broker-${id}`);
  }

  #propertiesFile(id: number): string {
    return join(this.#brokerDirectory(id), 'broker.properties');
  }

  #properties(id: number): string {
    const port = this.#port(id);
    const { brokersPerHost } = this.#options;
    const voters = this.ids.map((voter) => `${voter}@${HOST}:${this.#port(voter) + 100}`);
    const lines = {
      'node.id': id,
      listeners: `PLAINTEXT://${HOST}:${port}`,
      'advertised.listeners': `PLAINTEXT://${HOST}:${port}`,
      'raft.listener': `${HOST}:${port + 100}`,
      'http.listener': `${HOST}:${port + 200}`,
      'controller.quorum.voters': voters.join(','),
      'log.dirs': join(this.#brokerDirectory(id), 'data'),
      'default.replication.factor': 3,
      'offsets.topic.replication.factor': 3,
      ...(brokersPerHost && { 'broker.host': `host-${id}`, 'brokers.per.host': brokersPerHost }),
      ...this.#options.properties?.(id),
    };
    return Object.entries(lines)
      .map(([key, value]) => `${key}=${value}\n`)
      .join('');
  }
}
