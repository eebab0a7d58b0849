/**
 * The brokers of a run, optionally with the shim and proxies. cluster.sh starts and stops them. Kills and pauses use
 * signals directly, for exact timing.
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { builtFile } from '../../support/build.ts';
import type { Endpoint } from '../../support/clients/raw-client.ts';
import { pairsOf } from '../../support/cluster-layout.ts';
import { type Output, ScriptCluster } from '../../support/script-cluster.ts';
import { pause } from '../clients/network.ts';
import { Cable } from '../faults/cable.ts';
import { shimEnvironment } from '../faults/compile.ts';
import { FaultyLink, type LinkCounters, type LinkRule } from '../faults/faulty-link.ts';
import { losePower, type PowerLossReport } from '../faults/power-loss.ts';
import { ShimControl } from '../faults/shim-control.ts';

const END_TIMEOUT_MS = 5_000;
/** How long a process that must refuse to start may take on a busy machine. */
const REFUSAL_TIMEOUT_MS = 30_000;

export interface ChaosClusterOptions {
  readonly directory: string;
  /** Control pages and journals. On tmpfs, for speed. */
  readonly chaosDirectory: string;
  readonly port: number;
  readonly nodes: number;
  readonly properties: Readonly<Record<string, string>>;
  readonly seed: number;
  /** The library to preload, if any. */
  readonly shim?: string | undefined;
  /** Keeps the undo journal for simulating power loss. */
  readonly journal?: boolean;
  /** Proxies on the links between brokers; needs the shim. */
  readonly brokerLinks?: boolean;
  /** Proxies between clients and brokers. */
  readonly clientLinks?: boolean;
  readonly heapMegabytes?: number;
  /** cluster.sh, if not that of this work tree. */
  readonly program?: string;
  /** The packet forwarder. Needs the shim and a network namespace. */
  readonly cable?: string;
}

export interface ScrubbedReplica {
  readonly name: string;
  readonly broker: number;
  readonly state: string;
  /** Corrupt ranges. */
  readonly found: number;
  /** Ranges that differ between replicas. */
  readonly mismatches: number;
  readonly repaired: number;
}

export class ChaosCluster extends ScriptCluster {
  readonly options: ChaosClusterOptions;
  readonly controls = new Map<number, ShimControl>();
  /** `from/to` → proxy of the connections that `from` opens to `to`. */
  readonly #brokerLinks = new Map<string, FaultyLink>();
  readonly #clientLinks = new Map<number, FaultyLink>();
  readonly #closers: (() => void)[] = [];
  readonly #afterStop: (() => void)[] = [];
  #cable: Cable | undefined;
  /** Brokers that were stopped on purpose. Any other exit is a crash. */
  readonly #expectedDead = new Set<number>();
  /** Each broker's count of shim-injected crashes at its last start. */
  readonly #deathsAtStart = new Map<number, number>();

  protected constructor(options: ChaosClusterOptions) {
    const { directory, chaosDirectory, shim, heapMegabytes, program } = options;
    const variables = {
      ...(shim === undefined ? {} : shimEnvironment(shim, chaosDirectory, directory)),
      ...(heapMegabytes === undefined ? {} : { NODE_OPTIONS: `--max-old-space-size=${heapMegabytes}` }),
    };
    super({ ...options, variables, ...(program && { root: dirname(program) }) });
    this.options = options;
  }

  static async open(options: ChaosClusterOptions): Promise<ChaosCluster> {
    const cluster = new ChaosCluster(options);
    const random = new SeededRandom(options.seed);
    rmSync(options.chaosDirectory, { recursive: true, force: true });
    mkdirSync(options.chaosDirectory, { recursive: true });
    for (const id of cluster.ids) {
      if (options.shim !== undefined) {
        const control = new ShimControl(join(options.chaosDirectory, `broker-${id}.control`));
        control.set('journal', options.journal ? 1 : 0);
        cluster.controls.set(id, control);
      }
      if (options.clientLinks)
        cluster.#clientLinks.set(id, await FaultyLink.open(cluster.kafkaPort(id), random.fork()));
    }
    if (options.brokerLinks) await cluster.#openBrokerLinks(random);
    if (options.cable !== undefined) await cluster.#openCable(options.cable);
    return cluster;
  }

  /** Where a client goes to reach the broker at `endpoint`. */
  route(endpoint: Endpoint): Endpoint {
    const link = this.#clientLinks.get(endpoint.port - this.options.port + 1);
    return link === undefined ? endpoint : { host: endpoint.host, port: link.port };
  }

  /** Resolves when all brokers are serving. */
  async start(): Promise<void> {
    const { nodes, properties } = this.options;
    await this.command('start', '--no-console', '--nodes', `${nodes}`, ...pairsOf(properties));
  }

  /** Resolves when the broker is serving or, without a quorum, listening. `processesFile` selects a cgroup. */
  async restart(id: number, processesFile?: string): Promise<void> {
    this.#deathsAtStart.set(id, this.#deathsByOrder(id));
    this.#expectedDead.add(id);
    const wrapper = processesFile === undefined ? [] : ['sh', '-c', 'echo $$ > "$0" && exec "$@"', processesFile];
    await this.commandThrough(wrapper, 'restart', `${id}`);
    this.#expectedDead.delete(id);
  }

  /**
   * Starts a second process on a broker's data in a new network namespace, like a container that shares the volume.
   * Resolves to its output, or rejects if it does not exit.
   */
  startTwice(id: number): Promise<string> {
    const command = builtFile('flotilla-broker.cjs', this.root);
    const properties = this.fileOf(id, 'broker.properties');
    return new Promise((resolve, reject) => {
      execFile(
        'unshare',
        ['--net', '--map-root-user', process.execPath, command, properties],
        { timeout: REFUSAL_TIMEOUT_MS, killSignal: 'SIGKILL' },
        (error, stdout, stderr) => {
          if (error?.killed === true) reject(new Error(`A second process runs on the data of broker ${id}: ${stdout}`));
          else resolve(stderr || stdout);
        },
      );
    });
  }

  /** Allows the broker to exit. */
  mayEnd(id: number): void {
    this.#expectedDead.add(id);
  }

  /** Undoes {@link mayEnd}. */
  revive(id: number): void {
    this.#expectedDead.delete(id);
  }

  /** Runs `act` after the final stop, before the replicas are compared. */
  onStop(act: () => void): void {
    this.#afterStop.push(act);
  }

  onDestroy(close: () => void): void {
    this.#closers.push(close);
  }

  async stop(id: number): Promise<void> {
    this.#expectedDead.add(id);
    await this.command('stop', `${id}`);
  }

  /** Stops all gracefully. */
  async stopAll(): Promise<void> {
    for (const id of this.ids) this.#expectedDead.add(id);
    await this.command('stop');
    for (const act of this.#afterStop.splice(0)) act();
  }

  async wipe(): Promise<void> {
    for (const id of this.ids) if (this.isPaused(id)) this.resume(id);
    await this.command('wipe');
  }

  /** SIGKILL; resolves when the processes are gone. */
  async kill(...ids: number[]): Promise<void> {
    for (const id of ids) {
      this.#expectedDead.add(id);
      const pid = this.pid(id);
      if (pid !== undefined) process.kill(pid, 'SIGKILL');
    }
    for (const id of ids) await this.awaitEnd(id);
  }

  /** Waits for an expected exit. Throws on timeout. */
  async awaitEnd(id: number, timeoutMs = END_TIMEOUT_MS): Promise<void> {
    this.#expectedDead.add(id);
    const deadlineMs = performance.now() + timeoutMs;
    while (this.pid(id) !== undefined) {
      if (performance.now() > deadlineMs) throw new Error(`Broker ${id} is still running`);
      await pause(5);
    }
  }

  pause(id: number): void {
    process.kill(this.#requirePid(id), 'SIGSTOP');
  }

  resume(id: number): void {
    process.kill(this.#requirePid(id), 'SIGCONT');
  }

  isPaused(id: number): boolean {
    const pid = this.pid(id);
    return pid !== undefined && processState(pid) === 'T';
  }

  /** Undefined if it is dead. */
  pid(id: number): number | undefined {
    const pid = this.lastPid(id);
    return pid === undefined || ['Z', undefined].includes(processState(pid)) ? undefined : pid;
  }

  get alive(): number[] {
    return this.ids.filter((id) => this.pid(id) !== undefined);
  }

  /** Brokers that exited unexpectedly. */
  get exitedUnexpectedly(): number[] {
    return this.ids.filter(
      (id) =>
        this.pid(id) === undefined &&
        !this.#expectedDead.has(id) &&
        // An injected crash may happen after the start was reported.
        this.#deathsByOrder(id) === (this.#deathsAtStart.get(id) ?? 0),
    );
  }

  #deathsByOrder(id: number): number {
    return this.controls.get(id)?.count('deaths') ?? 0;
  }

  /** Verifies, compares and repairs all segment files. */
  async scrub(): Promise<ScrubbedReplica[]> {
    // The exit code is nonzero if it found corruption.
    const report = await this.command('scrub', '--json').catch(
      (error: Output) => error.stdout || Promise.reject(error),
    );
    return JSON.parse(report) as ScrubbedReplica[];
  }

  /** Discards a dead broker's unflushed writes. */
  losePower(id: number, tear?: SeededRandom): PowerLossReport {
    if (this.pid(id) !== undefined) throw new Error(`Broker ${id} must be killed before it can lose power`);
    return losePower({
      journal: join(this.options.chaosDirectory, `broker-${id}.journal`),
      directory: this.dataDirectory(id),
      ...(tear === undefined ? {} : { tear }),
    });
  }

  control(id: number): ShimControl {
    const control = this.controls.get(id);
    if (control === undefined) throw new Error('This scenario runs without the shim');
    return control;
  }

  /** Sets what happens to bytes from one broker to another, on all their connections. */
  setLink(from: number, to: number, rule: LinkRule): void {
    this.#link(from, to).setRules({ up: rule });
    this.#link(to, from).setRules({ down: rule });
  }

  /** Nothing passes between the two, in both directions. */
  cut(a: number, b: number): void {
    this.setLink(a, b, { held: true });
    this.setLink(b, a, { held: true });
  }

  resetLink(a: number, b: number): void {
    this.#link(a, b).reset();
    this.#link(b, a).reset();
  }

  get cable(): Cable {
    if (this.#cable === undefined) throw new Error('This scenario has no cable for packets');
    return this.#cable;
  }

  clientLink(id: number): FaultyLink {
    const link = this.#clientLinks.get(id);
    if (link === undefined) throw new Error('This scenario has no proxies for clients');
    return link;
  }

  /** Sums over all links. */
  get linkCounters(): LinkCounters {
    const sum: LinkCounters = { delayedChunks: 0, heldChunks: 0, corruptedChunks: 0, resets: 0, refused: 0 };
    for (const { counters } of [...this.#brokerLinks.values(), ...this.#clientLinks.values()]) {
      for (const name of Object.keys(sum) as (keyof LinkCounters)[]) sum[name] += counters[name];
    }
    return sum;
  }

  healLinks(): void {
    this.#cable?.heal();
    for (const link of [...this.#brokerLinks.values(), ...this.#clientLinks.values()]) link.heal();
  }

  /** Clears all faults and restarts dead brokers. Resolves when all are serving. */
  async heal(): Promise<void> {
    this.healLinks();
    for (const control of this.controls.values()) control.heal();
    for (const id of this.ids) if (this.isPaused(id)) this.resume(id);
    await this.command('start', '--no-console');
    this.#expectedDead.clear();
  }

  async destroy(): Promise<void> {
    await this.kill(...this.ids);
    for (const act of this.#afterStop.splice(0)) act();
    await this.wipe();
    for (const link of [...this.#brokerLinks.values(), ...this.#clientLinks.values()]) link.close();
    for (const control of this.controls.values()) control.close();
    this.#cable?.close();
    for (const close of this.#closers) close();
    rmSync(this.options.directory, { recursive: true, force: true });
    rmSync(this.options.chaosDirectory, { recursive: true, force: true });
  }

  #link(from: number, to: number): FaultyLink {
    const link = this.#brokerLinks.get(`${from}/${to}`);
    if (link === undefined) throw new Error(`There is no proxy from broker ${from} to ${to}`);
    return link;
  }

  async #openBrokerLinks(random: SeededRandom): Promise<void> {
    for (const from of this.ids) {
      const redirections = new Map<number, { port: number }>();
      for (const to of this.ids) {
        if (to === from) continue;
        const port = this.portOf(to, 'raft');
        const link = await FaultyLink.open(port, random.fork());
        this.#brokerLinks.set(`${from}/${to}`, link);
        redirections.set(port, { port: link.port });
      }
      this.control(from).redirect(redirections);
    }
  }

  async #openCable(program: string): Promise<void> {
    this.#cable = await Cable.open(program, join(this.options.chaosDirectory, 'cable'));
    for (const from of this.ids) {
      const raftPort = (id: number): number => this.portOf(id, 'raft');
      const others = this.ids.filter((to) => to !== from);
      this.control(from).set('bindAny', raftPort(from));
      this.control(from).redirect(
        new Map(others.map((to) => [raftPort(to), { port: raftPort(to), host: Cable.address(from, to) }])),
      );
    }
  }

  #requirePid(id: number): number {
    const pid = this.pid(id);
    if (pid === undefined) throw new Error(`Broker ${id} is not running`);
    return pid;
  }
}

/** The letter of /proc/PID/stat; undefined if there is no such process. */
export function processState(pid: number): string | undefined {
  const path = `/proc/${pid}/stat`;
  if (!existsSync(path)) return undefined;
  try {
    const text = readFileSync(path, 'utf8');
    return text.slice(text.lastIndexOf(')') + 2)[0];
  } catch {
    // The process has just exited.
    return undefined;
  }
}
