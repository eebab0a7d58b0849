/**
 * A cluster whose brokers run under supervisors (brokers.per.host), one for each host. A host has the number of its
 * first broker. Its processes are one process group, and its output is split into a log for each broker.
 */
import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { hostedFolder, ID_STEP } from '../../../src/broker/config/host-layout.ts';
import { builtFile } from '../../support/build.ts';
import { ProcessCluster } from '../../support/process-cluster.ts';
import { until } from '../../support/until.ts';
import { ChaosCluster, type ChaosClusterOptions } from './chaos-cluster.ts';

const START_TIMEOUT_MS = 90_000;
const END_TIMEOUT_MS = 40_000;

interface LogLine {
  readonly node?: number;
  readonly event?: string;
  readonly broker?: number;
  readonly pid?: number;
}

export class HostCluster extends ChaosCluster {
  readonly #supervisors: ProcessCluster;
  /** The hosts of which a process still has its output open. */
  readonly #running = new Set<number>();
  readonly #pids = new Map<number, number>();

  constructor(options: ChaosClusterOptions, brokersPerHost: number) {
    super(options);
    this.#supervisors = new ProcessCluster({
      directory: this.directory,
      port: this.port,
      nodes: options.nodes / brokersPerHost,
      brokersPerHost,
      program: { command: [process.execPath, builtFile('flotilla.cjs', this.root), 'broker'], detached: true },
      properties: (host) => ({ 'wal.dir': this.fileOf(host, 'wal'), ...options.properties }),
    });
  }

  get hosts(): number[] {
    return this.#supervisors.ids;
  }

  hostOf(id: number): number {
    return id % ID_STEP;
  }

  brokersOf(host: number): number[] {
    return this.#supervisors.brokersOf(host);
  }

  override get ids(): number[] {
    return this.hosts.flatMap((host) => this.brokersOf(host));
  }

  override kafkaPort(id: number): number {
    return this.#supervisors.kafkaPort(id);
  }

  override dataDirectory(id: number): string {
    const host = this.hostOf(id);
    return join(super.dataDirectory(host), id === host ? '' : hostedFolder(id));
  }

  override logFile(id: number): string {
    return join(this.directory, `broker-${id}.log`);
  }

  override lastPid(id: number): number | undefined {
    return this.#pids.get(id);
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
    if (!this.#running.has(host)) this.#spawn(host);
    for (const broker of this.brokersOf(host)) {
      await until(() => this.isReady(broker), START_TIMEOUT_MS);
      this.revive(broker);
    }
  }

  /** A supervisor dies in the same instant if all its brokers are named. Otherwise it restarts them. */
  override async kill(...ids: number[]): Promise<void> {
    const whole = this.hosts.filter((host) => this.brokersOf(host).every((id) => ids.includes(id)));
    await Promise.all([
      ...whole.map((host) => this.#end(host, 'SIGKILL')),
      super.kill(...ids.filter((id) => !whole.includes(this.hostOf(id)))),
    ]);
  }

  /** Rejects if a broker outlives it. */
  async killSupervisor(host: number): Promise<void> {
    await this.#end(host, 'SIGKILL', { isAlone: true });
  }

  override async stopAll(): Promise<void> {
    const codes = await Promise.all(this.hosts.map((host) => this.#end(host, 'SIGTERM')));
    if (codes.some((code) => code !== 0)) throw new Error(`The supervisors exited with ${codes.join(', ')}`);
  }

  override async wipe(): Promise<void> {
    rmSync(this.directory, { recursive: true, force: true });
  }

  /** Resolves to the supervisor's exit code when no process of the host is left. */
  async #end(host: number, signal: NodeJS.Signals, { isAlone = false } = {}): Promise<number | null> {
    if (!this.#running.has(host)) return null;
    for (const id of this.brokersOf(host)) this.mayEnd(id);
    const supervisor = this.#supervisors.broker(host);
    if (!isAlone) return supervisor.end(signal, END_TIMEOUT_MS);
    supervisor.signal(signal);
    return supervisor.ended(END_TIMEOUT_MS);
  }

  #spawn(host: number): void {
    const { child } = this.#supervisors.spawn(host);
    this.#running.add(host);
    child.on('close', () => this.#running.delete(host));
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (text) => {
        const { node, event, broker, pid } = parseLine(text);
        if (event === 'broker-spawned') this.#pids.set(broker!, pid!);
        appendFileSync(this.logFile(node ?? broker ?? host), `${text}\n`);
      });
    }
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
