/**
 * A cluster whose brokers run under supervisors (brokers.per.host), one for each host. A host has the number of its
 * first broker. Its processes are one process group, and its output is split into a log for each broker.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { hostedFolder, hostedId, ID_STEP } from '../../../src/broker/config/host-layout.ts';
import { until } from '../../support/until.ts';
import {
  ChaosCluster,
  type ChaosClusterOptions,
  HTTP_PORT_OFFSET,
  processState,
  RAFT_PORT_OFFSET,
} from './chaos-cluster.ts';

const START_TIMEOUT_MS = 90_000;
const END_TIMEOUT_MS = 40_000;

interface LogLine {
  readonly node?: number;
  readonly event?: string;
  readonly broker?: number;
  readonly pid?: number;
}

export class HostCluster extends ChaosCluster {
  readonly #brokersPerHost: number;
  /** Host → its supervisor, until all processes of the host have closed their output. */
  readonly #supervisors = new Map<number, ChildProcess>();
  readonly #pids = new Map<number, number>();

  constructor(options: ChaosClusterOptions, brokersPerHost: number) {
    super(options);
    this.#brokersPerHost = brokersPerHost;
  }

  get hosts(): number[] {
    return Array.from({ length: this.options.nodes / this.#brokersPerHost }, (_, index) => index + 1);
  }

  hostOf(id: number): number {
    return id % ID_STEP;
  }

  brokersOf(host: number): number[] {
    return Array.from({ length: this.#brokersPerHost }, (_, index) => hostedId(host, index));
  }

  override get ids(): number[] {
    return this.hosts.flatMap((host) => this.brokersOf(host));
  }

  override kafkaPort(id: number): number {
    return this.options.port + this.ids.indexOf(id);
  }

  override dataDirectory(id: number): string {
    const host = this.hostOf(id);
    return join(this.options.directory, `host-${host}`, 'data', id === host ? '' : hostedFolder(id));
  }

  override logFile(id: number): string {
    return join(this.options.directory, `broker-${id}.log`);
  }

  override pid(id: number): number | undefined {
    const pid = this.#pids.get(id);
    return pid === undefined || ['Z', undefined].includes(processState(pid)) ? undefined : pid;
  }

  override async start(): Promise<void> {
    await Promise.all(this.hosts.map((host) => this.restart(host)));
  }

  override heal(): Promise<void> {
    return this.start();
  }

  /** Starts the broker's host unless it runs, and resolves when all its brokers are ready. */
  override async restart(id: number): Promise<void> {
    const host = this.hostOf(id);
    if (!this.#supervisors.has(host)) this.#spawn(host);
    for (const broker of this.brokersOf(host)) {
      await until(() => this.isReady(broker), START_TIMEOUT_MS);
      this.revive(broker);
    }
  }

  /** A supervisor dies in the same instant if all its brokers are named. Otherwise it restarts them. */
  override async kill(...ids: number[]): Promise<void> {
    const whole = this.hosts.filter((host) => this.brokersOf(host).every((id) => ids.includes(id)));
    await Promise.all([
      ...whole.map((host) => this.#end(host, (pid) => process.kill(-pid, 'SIGKILL'))),
      super.kill(...ids.filter((id) => !whole.includes(this.hostOf(id)))),
    ]);
  }

  /** Rejects if a broker outlives it. */
  async killSupervisor(host: number): Promise<void> {
    await this.#end(host, (pid) => process.kill(pid, 'SIGKILL'));
  }

  override async stopAll(): Promise<void> {
    const codes = await Promise.all(this.hosts.map((host) => this.#end(host, (pid) => process.kill(pid, 'SIGTERM'))));
    if (codes.some((code) => code !== 0)) throw new Error(`The supervisors exited with ${codes.join(', ')}`);
  }

  override async wipe(): Promise<void> {
    rmSync(this.options.directory, { recursive: true, force: true });
  }

  /** Resolves to the supervisor's exit code when no process of the host is left. */
  async #end(host: number, signal: (pid: number) => void): Promise<number | null> {
    const supervisor = this.#supervisors.get(host);
    if (supervisor === undefined) return null;
    for (const id of this.brokersOf(host)) this.mayEnd(id);
    const closed = once(supervisor, 'close', { signal: AbortSignal.timeout(END_TIMEOUT_MS) });
    signal(supervisor.pid!);
    await closed.catch(() => {
      throw new Error(`Processes of host ${host} are still running`);
    });
    return supervisor.exitCode;
  }

  #spawn(host: number): void {
    const program = join(dirname(this.options.program), 'dist', 'src', 'flotilla.cjs');
    const supervisor = spawn(process.execPath, [program, 'broker', this.#writeProperties(host)], {
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#supervisors.set(host, supervisor);
    supervisor.on('close', () => this.#supervisors.delete(host));
    for (const input of [supervisor.stdout, supervisor.stderr]) {
      createInterface({ input }).on('line', (text) => {
        const { node, event, broker, pid } = parseLine(text);
        if (event === 'broker-spawned') this.#pids.set(broker!, pid!);
        appendFileSync(this.logFile(node ?? broker ?? host), `${text}\n`);
      });
    }
  }

  #writeProperties(host: number): string {
    const address = (id: number, offset: number): string => `127.0.0.1:${this.kafkaPort(id) + offset}`;
    const properties = {
      'node.id': host,
      'broker.host': `host-${host}`,
      'brokers.per.host': this.#brokersPerHost,
      listeners: `PLAINTEXT://${address(host, 0)}`,
      'raft.listener': address(host, RAFT_PORT_OFFSET),
      'http.listener': address(host, HTTP_PORT_OFFSET),
      'controller.quorum.voters': this.hosts.map((id) => `${id}@${address(id, RAFT_PORT_OFFSET)}`).join(','),
      'log.dirs': this.dataDirectory(host),
      'wal.dir': join(dirname(this.dataDirectory(host)), 'wal'),
      ...this.options.properties,
    };
    const path = join(this.options.directory, `host-${host}.properties`);
    mkdirSync(this.options.directory, { recursive: true });
    const lines = Object.entries(properties).map(([name, value]) => `${name}=${value}\n`);
    writeFileSync(path, lines.join(''));
    return path;
  }
}

function parseLine(text: string): LogLine {
  try {
    return JSON.parse(text) as LogLine;
  } catch {
    // A refusal, or Node's own crash output.
    return {};
  }
}
