/** Brokers that run as child processes, from any program and with any properties. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { hostedId, ID_STEP } from '../../src/broker/config/host-layout.ts';
import { BrokerProcess, type Program } from './broker-process.ts';
import { claimPorts } from './claim-ports.ts';
import { ClusterLayout, type LayoutOptions, type Properties, pairsOf } from './cluster-layout.ts';

/** So many brokers fit into a block of claimed ports. */
const CLAIMED_SPACING = 9;

export interface ProcessClusterOptions extends LayoutOptions {
  readonly program: Program;
  /** They add to, or replace, the broker's id, listeners, voters and data directory. */
  readonly properties?: (id: number, layout: ClusterLayout) => Properties;
  /** Makes each process a host with so many brokers. */
  readonly brokersPerHost?: number;
}

export class ProcessCluster extends ClusterLayout {
  readonly #options: ProcessClusterOptions;
  readonly #started: { readonly id: number; readonly broker: BrokerProcess }[] = [];
  #releasePorts = (): void => {};

  constructor(options: ProcessClusterOptions) {
    super(options);
    this.#options = options;
  }

  /** Claims ports that no other test uses, and starts nothing yet. */
  static async create(options: Omit<ProcessClusterOptions, 'port'>): Promise<ProcessCluster> {
    const { ports, release } = await claimPorts(3 * CLAIMED_SPACING);
    const cluster = new ProcessCluster({ ...options, port: ports[0]!, spacing: CLAIMED_SPACING });
    cluster.#releasePorts = release;
    return cluster;
  }

  /** What all processes have written, including those that have ended. */
  get output(): string {
    return this.#started.map(({ broker }) => broker.output).join('');
  }

  /** The end of each process's output, for a failed test to show. */
  get lastOutput(): string {
    return this.#started.map(({ id, broker }) => `Broker ${id}: ${broker.output.slice(-4_000)}`).join('\n');
  }

  override kafkaPort(id: number): number {
    const host = id % ID_STEP;
    const brokers = this.brokersOf(host);
    return this.port + (host - 1) * brokers.length + brokers.indexOf(id);
  }

  brokersOf(host: number): number[] {
    return Array.from({ length: this.#options.brokersPerHost ?? 1 }, (_, index) => hostedId(host, index));
  }

  /** The process that was started last with this id. */
  broker(id: number): BrokerProcess {
    const last = this.#started.findLast((each) => each.id === id);
    if (last === undefined) throw new Error(`Broker ${id} was never started`);
    return last.broker;
  }

  /** Starts a process with a properties file of its own, and does not wait for it. */
  spawn(id: number, changes: Properties = {}, program = this.#options.program): BrokerProcess {
    const { brokersPerHost, properties } = this.#options;
    const lines = pairsOf({
      'node.id': id,
      listeners: `PLAINTEXT://${this.address(id, 'kafka')}`,
      'raft.listener': this.address(id, 'raft'),
      'http.listener': this.address(id, 'http'),
      'controller.quorum.voters': this.ids.map((voter) => `${voter}@${this.address(voter, 'raft')}`).join(),
      'log.dirs': this.dataDirectory(id),
      ...(brokersPerHost && { 'broker.host': `host-${id}`, 'brokers.per.host': brokersPerHost }),
      ...properties?.(id, this),
      ...changes,
    });
    const file = this.fileOf(id, `${this.#started.length}.properties`);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `${lines.join('\n')}\n`, { mode: 0o600 });
    const broker = new BrokerProcess(file, program);
    this.#started.push({ id, broker });
    return broker;
  }

  /** Resolves when these brokers are ready. */
  async start(ids: readonly number[] = this.ids): Promise<void> {
    for (const id of ids) this.spawn(id);
    await this.untilReady(ids);
  }

  async untilReady(ids: readonly number[] = this.ids): Promise<void> {
    await Promise.all(
      ids.flatMap((id) => this.brokersOf(id).map((each) => this.broker(id).until(() => this.isReady(each)))),
    );
  }

  /** Resolves to the exit codes of all processes that were ever started. */
  endAll(signal: NodeJS.Signals): Promise<(number | null)[]> {
    return Promise.all(this.#started.map(({ broker }) => broker.end(signal)));
  }

  /** Kills the brokers and deletes their files. */
  async close(): Promise<void> {
    await this.endAll('SIGKILL');
    this.#releasePorts();
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }
}
