/** A simulated machine. Its disk and clocks outlive its process, which is the production {@link BrokerInstance}. */

import type { BrokerConfig } from '../../../src/broker/config/broker-config.ts';
import { parseBrokerConfig } from '../../../src/broker/config/parse-broker-config.ts';
import { hasRegistry } from '../../../src/broker/config/registry-properties.ts';
import type { LogCleaner } from '../../../src/broker/partition/compaction/log-cleaner.ts';
import type { Collector } from '../../../src/broker/partition/kept/collector.ts';
import type { KeptFiles } from '../../../src/broker/partition/kept/kept-files.ts';
import { answerRecompression } from '../../../src/broker/partition/recompression/recompression-calls.ts';
import { createRegistry } from '../../../src/modules/schema-registry/create-registry.ts';
import { answerSchemaCall } from '../../../src/modules/schema-registry/thread/answer-schema-call.ts';
import type { RaftDriver } from '../../../src/raft/driver/raft-driver.ts';
import type { RaftGroup } from '../../../src/raft/raft-group.ts';
import type { StateMachine } from '../../../src/raft/state-machine.ts';
import { BrokerInstance } from '../../../src/server/broker-instance.ts';
import { createModules } from '../../../src/server/modules.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../../src/std/feature-level.ts';
import type { HttpServer } from '../../../src/std/http.ts';
import type { HttpClient } from '../../../src/std/http-client.ts';
import type { Log } from '../../../src/std/log.ts';
import type { MemoryPool } from '../../../src/std/memory-pool.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import type { WorkBudgets } from '../../../src/std/work-budgets.ts';
import { Violation } from '../raft-oracle.ts';
import type { SimulatedMachineTime, SimulatedTime } from '../simulated-clock.ts';
import { type DiskFault, type DiskOperation, SimulatedDisk } from '../simulated-disk.ts';
import type { SimulatedBucket } from '../simulated-object-store.ts';
import { SimulatedThread } from '../simulated-thread.ts';
import { isKeptPath, isWalPath } from './disk-damage.ts';
import { DurableTail } from './durable-tail.ts';
import { type KeptPlan, keptSettingsOf } from './kept/kept-plan.ts';
import type { BudgetPlan } from './large-data/budget-plan.ts';
import type { SimulatedBackup } from './simulated-backup.ts';
import type { SimulatedClientNetwork } from './simulated-client-network.ts';
import type { SimulatedLake } from './simulated-lake.ts';
import type { SimulatedPeerPorts } from './simulated-peer-network.ts';
import { type UsersPlan, userProperties } from './users-plan.ts';

export interface SimulatedNodeOptions {
  readonly time: SimulatedTime;
  readonly peers: SimulatedPeerPorts;
  readonly clients: SimulatedClientNetwork;
  readonly random: SeededRandom;
  readonly brokerId: number;
  /** Broker properties other than addresses. `overrides` can go below the minimums of a properties file, but reach no topic. */
  readonly properties: Readonly<Record<string, string>>;
  readonly overrides: Partial<BrokerConfig>;
  /** Undefined: clients are anonymous. */
  readonly users?: UsersPlan | undefined;
  /** Undefined: those of production. */
  readonly budgets?: BudgetPlan | undefined;
  readonly kept?: KeptPlan | undefined;
  readonly onBudgetFilled?: WorkBudgets['filled'];
  readonly voters: readonly number[];
  /** Clock speed. 1 is exact. */
  readonly clockRate: number;
  readonly lake?: SimulatedLake | undefined;
  /** The bucket to restore from. */
  readonly backups?: SimulatedBucket | undefined;
  /** The cluster's own backup. */
  readonly backup?: SimulatedBackup | undefined;
  readonly log: (brokerId: number, level: string, message: string, fields: object) => void;
  readonly watch: (node: SimulatedNode, group: RaftGroup, machine: StateMachine) => void;
  /** Called on a fatal error of the broker. */
  readonly failed: (node: SimulatedNode, error: unknown) => void;
}

export interface Volumes {
  readonly data: SimulatedDisk;
  readonly wal: SimulatedDisk | undefined;
}

export const CLIENT_PORT_FIRST = 9_000;
const PEER_PORT_FIRST = 19_000;

export const NO_HTTP: HttpServer = {
  listen: () => Promise.resolve({ port: 0, close: () => Promise.resolve() }),
};

const NO_HTTP_CLIENT: HttpClient = { send: () => Promise.reject(new Error('The simulation has no HTTP')) };

/** The share of reads that `slowReadMs` affects. */
const SLOW_READS = 0.25;

export class SimulatedNode {
  readonly brokerId: number;
  readonly port: number;
  disk: SimulatedDisk;
  /** The volume of `wal.dir`. Setting it also sets the property, from the next start. */
  walDisk: SimulatedDisk | undefined;
  /** What the next start gets in place of the node's volumes. It must refuse them. */
  wrongVolumes: Volumes | undefined;
  #mounted: readonly SimulatedDisk[] = [];
  #hasWrongVolumes = false;
  readonly #options: SimulatedNodeOptions;
  #machine: SimulatedMachineTime | undefined;
  #instance: BrokerInstance | undefined;
  #isServing = false;
  #wallOffsetMs: number;
  #wallOffsetMaxMs: number;
  /** Applies from the next start. */
  highestFeatureLevel = HIGHEST_FEATURE_LEVEL;
  starts = 0;
  /** Time of a sync on a slow disk, in milliseconds. */
  slowDiskMs = 0;
  /** The longest time of a read, in milliseconds. Most reads stay quick, so they overtake the others. */
  slowReadMs = 0;
  /** Syncs that begin before this time take until then. */
  stalledUntilMs = 0;
  /** With two volumes, the one whose syncs are neither slow nor stalled. */
  spared: keyof Volumes | undefined;
  /** The next operation of this kind fails, which ends the process. */
  failNext: 'write' | 'sync' | 'read' | undefined;
  /** Kills the process in the middle of a disk operation, after this many more operations. */
  haltAfter: number | undefined;
  /** The same, in the next operation of this name ({@link operationName}). */
  haltAt: string | undefined;
  onHalt: (operation: string, isNamed: boolean) => void = () => undefined;
  /** That of the latest start. */
  recompressionThread: SimulatedThread | undefined;
  readonly durableWal = new DurableTail();

  constructor(options: SimulatedNodeOptions) {
    this.#options = options;
    this.brokerId = options.brokerId;
    this.port = CLIENT_PORT_FIRST + options.brokerId;
    this.#wallOffsetMs = options.random.between(-2_000, 2_000);
    this.#wallOffsetMaxMs = this.#wallOffsetMs;
    this.disk = this.newDisk();
    if (options.properties['wal.dir'] !== undefined) this.walDisk = this.newDisk();
  }

  /** The process was started with {@link wrongVolumes}. */
  get hasWrongVolumes(): boolean {
    return this.#hasWrongVolumes;
  }

  /** How its wall clock differs from the true time. `offsetMaxMs` is the highest offset so far. */
  get clock(): Readonly<Record<'rate' | 'offsetMs' | 'offsetMaxMs', number>> {
    return { rate: this.#options.clockRate, offsetMs: this.#wallOffsetMs, offsetMaxMs: this.#wallOffsetMaxMs };
  }

  get isReady(): boolean {
    return this.state === 'running' && this.#instance!.reasonNotReady() === undefined;
  }

  get state(): 'down' | 'starting' | 'running' | 'paused' {
    if (this.#machine === undefined) return 'down';
    if (this.#machine.state === 'paused') return 'paused';
    return this.#isServing ? 'running' : 'starting';
  }

  /** Undefined unless its process runs. */
  get driver(): RaftDriver | undefined {
    return this.state === 'running' ? this.#instance?.driver : undefined;
  }

  /** Undefined unless its process runs. */
  get cleaner(): LogCleaner | undefined {
    return this.state === 'running' ? this.#instance?.cleaner : undefined;
  }

  /** Undefined unless its process runs. */
  get collector(): Collector | undefined {
    return this.state === 'running' ? this.#instance?.assembly?.partitions.collector : undefined;
  }

  /** Undefined unless its process runs. */
  get keptFiles(): KeptFiles | undefined {
    return this.state === 'running' ? this.#instance?.assembly?.membership.keeper.files : undefined;
  }

  /** Empty unless the process is running. */
  memoryPools(): readonly MemoryPool[] {
    return this.state === 'running' ? this.#instance!.memoryPools() : [];
  }

  start(): void {
    const { time, random, clients, peers, clockRate, lake, backups, backup, log, watch, failed } = this.#options;
    const { budgets, kept, onBudgetFilled = () => undefined } = this.#options;
    this.starts++;
    const machine = time.machine({
      wallOffsetMs: this.#wallOffsetMs,
      monotonicOffsetMs: random.below(100_000),
      rate: clockRate,
    });
    this.#machine = machine;
    const isCurrent = (): boolean => this.#machine === machine;
    const guarded = (error: unknown): void => {
      if (isCurrent()) failed(this, error);
    };
    const say =
      (level: string): Log['info'] =>
      (fields, message) => {
        if (isCurrent()) log(this.brokerId, level, message, fields);
      };
    const { data, wal } = this.wrongVolumes ?? { data: this.disk, wal: this.walDisk };
    this.#hasWrongVolumes = this.wrongVolumes !== undefined;
    this.wrongVolumes = undefined;
    this.#mounted = wal === undefined ? [data] : [data, wal];
    // A fork of `random` would change the runs of all recorded seeds.
    const threadRandom = new SeededRandom(Math.floor(Math.abs(this.#wallOffsetMs)) + this.starts);
    this.recompressionThread = new SimulatedThread(answerRecompression, machine, threadRandom);
    const config = this.config();
    const registry = {
      http: NO_HTTP,
      thread: new SimulatedThread(answerSchemaCall, machine, threadRandom),
      httpClient: NO_HTTP_CLIENT,
    };
    const instance = new BrokerInstance(
      config,
      {
        clock: machine,
        timers: machine,
        random: random.fork(),
        disk: data.mount(machine),
        walDirectory: wal && { disk: wal.mount(machine), isInDataDirectory: false },
        network: clients.process(this.brokerId, machine),
        peers: peers.process(this.brokerId, machine),
        http: NO_HTTP,
        recompressionThread: this.recompressionThread,
        log: { debug: say('debug'), info: say('info'), warn: say('warn'), error: say('error') },
        highestFeatureLevel: this.highestFeatureLevel,
        budgets: budgets && { ...budgets.sizes, filled: onBudgetFilled },
        raftSettings: budgets?.raft,
        keptSettings: kept && keptSettingsOf(kept, random.fork()),
        createModules: (core) =>
          createModules(core, {
            createExports: lake && ((options) => lake.connect(options, machine)),
            createRegistry: hasRegistry(config) ? () => createRegistry(core, registry) : undefined,
            createRemoteStorage: backup && (() => backup.connect(core, machine)),
            openStore: () => {
              if (backup !== undefined) return backup.open(machine);
              if (backups === undefined) return Promise.reject(new Error('This broker reads no backups'));
              return Promise.resolve({ store: backups.connect(machine), prefix: '' });
            },
          }),
        watchReturnedPage: (page) => page.fill(0xdb),
        watchStateMachine: (group, stateMachine) => watch(this, group, stateMachine),
        processFacts: () => ({
          residentBytes: 0,
          heapUsedBytes: 0,
          externalBytes: 0,
          unaccountedBytes: 0,
          cpuSeconds: 0,
        }),
      },
      guarded,
    );
    this.#instance = instance;
    instance.start().then(() => {
      if (!isCurrent()) return;
      this.#isServing = true;
      if (this.#hasWrongVolumes) guarded(new Violation(`Broker ${this.brokerId} starts with the wrong volumes`));
    }, guarded);
  }

  /** kill -9, or a power loss if `power` is set. */
  crash(random: SeededRandom, power: boolean): void {
    const machine = this.#machine;
    if (machine === undefined) return;
    machine.kill();
    this.#options.peers.kill(this.brokerId, machine);
    this.#options.clients.kill(this.brokerId);
    // Each volume loses its own share of what was not synced.
    for (const disk of this.#mounted) {
      if (power) disk.crash(random);
      else disk.kill(random);
    }
    this.#forget();
  }

  /** Kills the process and replaces its volumes with empty ones. */
  wipe(random: SeededRandom): void {
    this.crash(random, true);
    this.disk = this.newDisk();
    this.walDisk &&= this.newDisk();
    this.wrongVolumes = undefined;
  }

  /** A graceful stop. Resolves when the process has ended, by itself or otherwise. */
  async stop(): Promise<void> {
    const instance = this.#instance;
    const machine = this.#machine;
    if (instance === undefined || machine === undefined || !this.#isServing) return;
    await instance.stop().catch((error: unknown) => {
      if (this.#machine === machine) this.#options.failed(this, error);
    });
    if (this.#machine === machine) this.crash(this.#options.random, false);
  }

  pause(): void {
    this.#machine?.pause();
  }

  resume(): void {
    this.#machine?.resume();
  }

  /** The wall clock jumps; monotonic time does not. */
  jumpClock(byMs: number): void {
    this.#wallOffsetMs += byMs;
    this.#wallOffsetMaxMs = Math.max(this.#wallOffsetMaxMs, this.#wallOffsetMs);
    if (this.#machine !== undefined) this.#machine.wallOffsetMs = this.#wallOffsetMs;
  }

  #forget(): void {
    this.#machine = undefined;
    this.#instance = undefined;
    this.#isServing = false;
    this.#hasWrongVolumes = false;
    this.failNext = undefined;
    this.haltAfter = undefined;
    this.haltAt = undefined;
  }

  /** An empty volume. */
  newDisk(): SimulatedDisk {
    const { time, random } = this.#options;
    return this.#attach(new SimulatedDisk(time, { seed: random.uint32() }));
  }

  /** A volume snapshot, which has what a power loss would leave. */
  snapshotOf(disk: SimulatedDisk): SimulatedDisk {
    const snapshot = this.#attach(disk.clone());
    snapshot.crash(snapshot.random);
    return snapshot;
  }

  #attach(disk: SimulatedDisk): SimulatedDisk {
    const { time } = this.#options;
    disk.onOperation = (operation) => this.#faultOf(operation, disk);
    disk.watchSyncs = (path) =>
      isWalPath(path) || isKeptPath(path) ? (pages) => this.durableWal.add(time.now, pages) : undefined;
    return disk;
  }

  #faultOf(operation: DiskOperation, disk: SimulatedDisk): DiskFault | undefined {
    const { kind } = operation;
    const isNamed = this.haltAt !== undefined && this.haltAt === operationName(operation);
    if (isNamed || (this.haltAfter !== undefined && this.haltAfter-- <= 0)) {
      this.haltAt = undefined;
      this.haltAfter = undefined;
      this.#options.time.soon(() => this.onHalt(operationName(operation), isNamed));
      return { halt: true };
    }
    if (this.failNext === kind) {
      this.failNext = undefined;
      return { error: 'EIO' };
    }
    if (kind === 'read' && this.slowReadMs > 0 && disk.random.chance(SLOW_READS))
      return { delayMs: this.slowReadMs * disk.random.next() };
    const isSpared = this.walDisk !== undefined && this.spared === (disk === this.walDisk ? 'wal' : 'data');
    if (kind !== 'sync' || isSpared) return undefined;
    const stallMs = this.stalledUntilMs - this.#options.time.now;
    if (stallMs > 0) return { delayMs: stallMs };
    return this.slowDiskMs > 0 ? { delayMs: this.slowDiskMs * (0.5 + disk.random.next()) } : undefined;
  }

  /** The parsed configuration, with the Raft port on `host`. */
  config(host = '127.0.0.1'): BrokerConfig {
    const { brokerId, properties, overrides, voters, users } = this.#options;
    const address = `broker-${brokerId}:${this.port}`;
    const all: Record<string, string> = {
      'node.id': `${brokerId}`,
      listeners: `PLAINTEXT://${address}`,
      'raft.listener': `${host}:${PEER_PORT_FIRST + brokerId}`,
      'http.listener': '127.0.0.1:0',
      'controller.quorum.voters': voters.map((id) => `${id}@127.0.0.1:${PEER_PORT_FIRST + id}`).join(','),
      'log.dirs': 'data',
      ...(users === undefined ? {} : userProperties(users, address)),
      ...properties,
    };
    const text = Object.entries(all).map(([name, value]) => `${name}=${value}`);
    return { ...parseBrokerConfig(text.join('\n')).config, ...this.#options.budgets?.overrides, ...overrides };
  }
}

/** Names a disk operation by kind of file: `wal.sync`, `log.write`, `state.rename` … */
export function operationName({ kind, path }: Pick<DiskOperation, 'kind' | 'path'>): string {
  if (isWalPath(path)) return `wal.${kind}`;
  if (/^topics\/kept\b/.test(path)) return `kept.${kind}`;
  if (path.endsWith('.map')) return `map.${kind}`;
  const [directory = '', name] = path.split('/');
  if (directory !== 'topics') return `${directory.replace(/[^a-z].*$/, '') || 'data'}.${kind}`;
  const area = name === undefined ? 'topics' : path.endsWith('.log') ? 'log' : /index$/.test(path) ? 'index' : 'state';
  return `${area}.${kind}`;
}
