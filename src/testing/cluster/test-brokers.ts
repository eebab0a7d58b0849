import { existsSync, readdirSync } from 'node:fs';
import { resolve } from 'node:path';
import type { AnyHandler } from '../../broker/network/dispatch.ts';
import { firstUsersOf } from '../../broker/network/sasl-servers.ts';
import type { Assembly } from '../../server/assemble.ts';
import type { GroupId } from '../../std/brands.ts';
import { counted } from '../../std/counted.ts';
import type { DueTimes } from '../../std/due-time.ts';
import { type Log, SILENT_LOG } from '../../std/log.ts';
import { MemoryPeers } from '../machine/memory-peers.ts';
import { LOOPBACK } from '../machine/reserve-port.ts';
import { TestHost } from '../machine/test-host.ts';
import type { Configs } from '../testing.d.cts';
import { EmbeddedCluster } from './embedded-cluster.ts';
import { SkippedOffsets } from './skipped-offsets.ts';
import { SkippedTime } from './skipped-time.ts';
import { CLIENT_LISTENER, CONTROL_LISTENER, testProperties } from './test-properties.ts';
import { isMajorityOf, unsettled } from './unsettled.ts';
import { type Obstacle, PATIENCE_MS, waitUntil } from './wait-until.ts';

export interface TestBrokersOptions {
  readonly brokers: number;
  readonly properties: Configs;
  readonly users: Readonly<Record<string, string>>;
  readonly port?: number | undefined;
  readonly schemaRegistryPort?: number | undefined;
  readonly directory?: string | undefined;
  readonly log: ((line: string) => void) | undefined;
  wrapHandler(handler: AnyHandler, broker: number): AnyHandler;
}

/** The brokers of a test cluster on their hosts, and which of them can reach each other. */
export class TestBrokers {
  readonly cluster: EmbeddedCluster;
  readonly peers = new MemoryPeers();
  readonly skipped = new SkippedTime();
  readonly skippedOffsets = new SkippedOffsets();
  readonly dueTimes: DueTimes = (topicId, partition) => (wait) =>
    wait.runAtMs -
    ('offset' in wait ? this.skippedOffsets.at(topicId, partition, wait.offset) : this.skipped.since(wait.sinceMs));
  readonly #options: TestBrokersOptions;
  readonly #hosts: readonly TestHost[];
  readonly #stopped = new AbortController();
  #moving: Promise<unknown> | undefined;

  constructor(options: TestBrokersOptions) {
    const { brokers, port, schemaRegistryPort, directory, properties, users, log, wrapHandler } = options;
    const hasRegistry = properties['schema.registry.url'] === undefined;
    if (schemaRegistryPort && !hasRegistry)
      throw new Error('With schema.registry.url, the brokers serve no registry. Leave out options.schemaRegistryPort');
    if (schemaRegistryPort && schemaRegistryPort === port)
      throw new Error(`options.port and options.schemaRegistryPort are both ${port}. Change one of them`);
    this.#options = options;
    this.cluster = new EmbeddedCluster({
      brokers,
      listeners: { [CLIENT_LISTENER]: LOOPBACK, [CONTROL_LISTENER]: LOOPBACK },
      port,
      hasServicePorts: false,
      hasRegistry,
      registryPort: schemaRegistryPort,
      directory: directory === undefined ? 'memory' : resolve(directory),
      properties: testProperties(properties, users),
      openMachine: (config) => this.host(config['node.id']).openMachine(config),
    });
    const shared = {
      peers: this.peers,
      isInMemory: directory === undefined,
      dueTimes: this.dueTimes,
      skippedMs: () => this.skipped.since(0),
    };
    const level = `${properties['log.level'] ?? 'info'}`;
    this.#hosts = this.cluster.ids.map(
      (id) =>
        new TestHost({ ...shared, wrapHandler: (handler) => wrapHandler(handler, id), log: lineLog(id, level, log) }),
    );
  }

  async start(): Promise<void> {
    const { cluster } = this;
    const { directory, schemaRegistryPort, brokers } = this.#options;
    if (directory !== undefined) expectSameSize(directory, brokers);
    await cluster.reservePorts().catch((error: NodeJS.ErrnoException & { port?: number }) => {
      if (error.code !== 'EADDRINUSE') throw error;
      const option = error.port === schemaRegistryPort ? 'schemaRegistryPort' : 'port';
      throw new Error(`Port ${error.port} is in use. Leave out options.${option} to get a free one`);
    });
    const isKnownToAll = (): boolean =>
      this.active().every(({ stateMachine }) => stateMachine.image.brokers.size === brokers);
    await Promise.all([
      ...cluster.ids.map((id) => cluster.startBroker(id)),
      this.until(() => this.#unsettled() ?? (isKnownToAll() ? undefined : 'a broker is not registered')),
    ]);
    await this.settle();
  }

  host(id: number): TestHost {
    const host = this.#hosts[id - 1];
    if (host === undefined) throw new Error(`There is no broker ${id}. The ids are ${this.cluster.ids.join(', ')}`);
    return host;
  }

  /** The brokers that are neither down nor paused. */
  active(): Assembly[] {
    return this.#activeIds().flatMap((id) => this.cluster.broker(id)!.instance?.assembly ?? []);
  }

  /** The brokers whose view of the cluster counts: during a partition, those on the side with the most voters. */
  mainSide(): Assembly[] {
    return this.#sides().sort((a, b) => this.#votes(b) - this.#votes(a))[0] ?? [];
  }

  /** The main side, if it can change the cluster's metadata. */
  majority(): Assembly[] {
    const side = this.mainSide();
    if (this.#isMajority(side)) return side;
    throw new Error('No majority of the brokers is running and connected. Restart a broker, or end a fault');
  }

  /** A leader that has lost its majority does not count, even before it notices. */
  leaderOf(groupId: GroupId): Assembly | undefined {
    return this.#sides().flatMap((side) =>
      side.filter(({ driver }) => {
        const group = driver.get(groupId);
        return group?.isReady && isMajorityOf(group, side);
      }),
    )[0];
  }

  /** Resolves when elections are over, every broker knows their results, and replicas have what was committed. */
  async settle(): Promise<void> {
    await this.until(() => this.#unsettled());
    await this.moveCoordinatorsOffSeed();
    await this.caughtUp();
    // The metadata may have brought new replicas.
    await this.until(() => this.#unsettled());
  }

  /** Clients bootstrap from broker 1, and kafkajs learns only of the coordinators, so it knows two brokers this way. */
  moveCoordinatorsOffSeed(): Promise<unknown> {
    const [seed, ...others] = this.mainSide();
    const target = others.findLast(({ id, driver }) => !driver.diskFull && !this.host(id).diskFaults.isSlow);
    if (seed?.id !== 1 || target === undefined) return Promise.resolve();
    const led = seed.coordinators
      .flatMap(({ definition }) => seed.stateMachine.image.topics.get(definition.topic)?.partitions ?? [])
      .flatMap(({ groupId }) => seed.driver.get(groupId) ?? [])
      .filter(({ isReady }) => isReady);
    this.#moving ??= Promise.all(led.map((group) => group.transferLeadership(target.id))).finally(() => {
      this.#moving = undefined;
    });
    return this.#moving;
  }

  /** Resolves when the replicas that can do so have applied what their leaders have now. */
  async caughtUp(): Promise<void> {
    const ends = this.active().flatMap((leader) =>
      [...leader.driver.all()].flatMap((group) => (group.isReady ? [{ leader, group, index: group.lastIndex }] : [])),
    );
    await this.until(() => {
      const sides = this.#sides();
      for (const { leader, group, index } of ends.filter((end) => end.group.isReady)) {
        const side = sides.find((each) => each.includes(leader)) ?? [];
        const healthy = side.filter(({ id, driver }) => !driver.diskFull && !this.host(id).diskFaults.isSlow);
        const replicas = healthy.flatMap(({ driver }) => driver.get(group.groupId) ?? []);
        if (isMajorityOf(group, healthy) && replicas.some(({ appliedIndex }) => appliedIndex < index))
          return 'a replica is catching up';
      }
      return undefined;
    });
  }

  until(check: () => Obstacle | Promise<Obstacle>, timeoutMs = PATIENCE_MS, cancelled?: AbortSignal): Promise<void> {
    const checkBrokersFirst = (): ReturnType<typeof check> => {
      cancelled?.throwIfAborted();
      this.throwFailure();
      return check();
    };
    return waitUntil(checkBrokersFirst, timeoutMs, this.#stopped.signal);
  }

  throwFailure(): void {
    const [failure] = this.cluster.failures;
    if (failure === undefined) return;
    throw new Error(`A broker has failed by itself: ${failure instanceof Error ? failure.stack : String(failure)}`);
  }

  stop(): Promise<void> {
    this.#stopped.abort(new Error('The cluster was stopped'));
    return this.cluster.close();
  }

  #activeIds(): number[] {
    return this.cluster.ids.filter((id) => this.cluster.broker(id) !== undefined && !this.host(id).gate.isPaused);
  }

  #sides(): Assembly[][] {
    const active = this.active();
    return [...Map.groupBy(active, ({ id }) => active.find((other) => !this.peers.isCut(id, other.id))).values()];
  }

  #votes(side: readonly Assembly[]): number {
    return side.filter(({ id }) => this.cluster.voters.includes(id)).length;
  }

  #isMajority(side: readonly Assembly[]): boolean {
    return 2 * this.#votes(side) > this.cluster.voters.length;
  }

  #unsettled(): Obstacle {
    const sides = this.#sides();
    for (const id of this.#activeIds()) {
      const { isServing, config } = this.cluster.broker(id)!;
      const side = sides.find((each) => each.some((broker) => broker.id === id));
      const assembly = side?.find((broker) => broker.id === id);
      if (side === undefined || assembly === undefined) return `broker ${id} is starting`;
      // A broker with users or ACLs serves nobody before a controller has confirmed them.
      const needsController = firstUsersOf(config) !== undefined || assembly.authorizer.isEnabled;
      if (!isServing && (this.#isMajority(side) || !needsController)) return `broker ${id} is starting`;
      if (assembly.driver.diskFull !== this.host(id).diskFaults.isFull) {
        return `the disk of broker ${id} ${assembly.driver.diskFull ? 'is full' : 'is not yet full'}`;
      }
    }
    const isSlow = (id: number): boolean => this.host(id).diskFaults.isSlow;
    return sides.map((side) => unsettled(side, isSlow)).find((obstacle) => obstacle !== undefined);
  }
}

function expectSameSize(directory: string, brokers: number): void {
  const stored = existsSync(directory) ? readdirSync(directory).filter((name) => /^broker-\d$/.test(name)).length : 0;
  if (stored === 0 || stored === brokers) return;
  throw new Error(
    `${directory} holds a cluster of ${counted(stored, 'broker')}. Start as many, or use another directory`,
  );
}

function lineLog(broker: number, lowest: string, print: ((line: string) => void) | undefined): Log {
  if (print === undefined) return SILENT_LOG;
  const levels = ['debug', 'info', 'warn', 'error'] as const;
  const log = { ...SILENT_LOG };
  for (const level of levels.slice(levels.indexOf(lowest as keyof Log))) {
    log[level] = (fields, message) => {
      const details = Object.keys(fields).length === 0 ? '' : ` ${JSON.stringify(fields)}`;
      print(`broker ${broker} ${level}: ${message}${details}`);
    };
  }
  return log;
}
