/**
 * Runs production brokers and wire-protocol clients in one process, under faults drawn from a seed. Then all brokers,
 * or a majority, are healed. The cluster must become available and settle in bounded time, and all data is read and
 * checked.
 */

import { PartitionDamageError } from '../../../src/broker/partition/log/partition-damage-error.ts';
import { PartitionStateMachine } from '../../../src/broker/partition/partition-state-machine.ts';
import { INTRODUCTION_INTERVAL_MS } from '../../../src/raft/identity/formation.ts';
import { METADATA_GROUP_ID } from '../../../src/std/brands.ts';
import { crc32c } from '../../../src/std/crc32c.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../../src/std/feature-level.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { checkHistory, type Verdict } from '../../chaos/checker/check-history.ts';
import { Mark } from '../../chaos/history/history.ts';
import { ConsumerFleet } from '../consumers/consumer-fleet.ts';
import { fleetOptionsOf } from '../consumers/fleet-plan.ts';
import { freshBufferPool } from '../fresh-buffer-pool.ts';
import { Violation } from '../raft-oracle.ts';
import { ResendCheck } from '../resend-check.ts';
import { SimulatedTime } from '../simulated-clock.ts';
import { SimulatedNetwork, SMALL_MESSAGE_BYTES_MAX } from '../simulated-network.ts';
import { AppliedBatches } from './applied-batches.ts';
import { BackupOracle } from './backup-oracle.ts';
import { CarelessCheck } from './careless/careless-check.ts';
import { ClusterFaults } from './cluster-faults.ts';
import { ClusterOracle } from './cluster-oracle.ts';
import { type ClusterPlan, drawPlan } from './cluster-plan.ts';
import { ClusterTruth } from './cluster-truth.ts';
import { ClusterWorkload, TOPIC_NAMES, TRIMMED } from './cluster-workload.ts';
import { CombinedTopic } from './combined/combined-topic.ts';
import type { KeyedHistory } from './combined/keyed-history.ts';
import { CompactedTopic } from './compacted-topic.ts';
import {
  addCoverage,
  type Coverage,
  isDamageLine,
  type LARGE_WORK,
  noteFilled,
  noteLine,
  noteResumption,
} from './coverage.ts';
import { drawsOf } from './draw.ts';
import { rackOf } from './fetch/fetch-plan.ts';
import { hashOfLog } from './hash-of-log.ts';
import { KafkajsWorkload } from './kafkajs/kafkajs-workload.ts';
import { whyUncollected } from './kept/why-uncollected.ts';
import { LakeStage } from './lake-stage.ts';
import { SMALL_BUDGETS } from './large-data/budget-plan.ts';
import { checkExportBacklog } from './large-data/export-backlog.ts';
import { checkFirstBackup } from './large-data/first-backup.ts';
import { checkInterruptedCopy } from './large-data/interrupted-copy.ts';
import { LargeStage } from './large-data/large-stage.ts';
import { checkLongCompaction } from './large-data/long-compaction.ts';
import { checkLongRestore } from './large-data/long-restore.ts';
import { checkWideReplay } from './large-data/wide-replay.ts';
import { LostMajority } from './lost-majority.ts';
import { beyondLimits, isAtRest, largestEntryBytes } from './memory-limits.ts';
import { MIRRORED } from './mirror/mirror-plan.ts';
import { MirrorWorkload } from './mirror/mirror-workload.ts';
import { MonotoneReplicas } from './monotone-replicas.ts';
import { imageOf, newestImage } from './node-image.ts';
import { limitPlan, type PlanLimits } from './plan-limits.ts';
import { ProgressCheck } from './progress/progress-check.ts';
import { canHoldFault, drawProgress } from './progress/progress-plan.ts';
import { BrokerClocks } from './queues/broker-clocks.ts';
import { DelayedTopic } from './queues/delayed-topic.ts';
import { IdAdders } from './queues/id-adders.ts';
import { IdOracle } from './queues/id-oracle.ts';
import { LimitChecks } from './queues/limit-checks.ts';
import { QueueOracle } from './queues/queue-oracle.ts';
import { DELAYED } from './queues/queue-plan.ts';
import { QueueWorkload, queueTopicsOf } from './queues/queue-workload.ts';
import { checkRestored } from './restored-point.ts';
import { REGISTRY_PROPERTIES, SchemaWorkload } from './schemas/schema-workload.ts';
import { SimulatedBackup } from './simulated-backup.ts';
import { SimulatedClientNetwork } from './simulated-client-network.ts';
import { type Key, SimulatedHistory } from './simulated-history.ts';
import { LOGIN } from './simulated-login.ts';
import { CLIENT_PORT_FIRST, SimulatedNode } from './simulated-node.ts';
import { SimulatedPeerPorts } from './simulated-peer-network.ts';
import { Tempo } from './tempo.ts';
import { TierOracle } from './tier-oracle.ts';
import { TopicRestorer } from './topic-restorer.ts';
import { OFTEN_COMPACTED, TransactionalTopic } from './transactions/transactional-topic.ts';
import { ADMIN_USER } from './users-plan.ts';
import type { VirtualClientOptions } from './virtual-client.ts';
import { NOT_COMPACTED, whyUnsettled } from './why-unsettled.ts';
import type { Workload } from './workload.ts';

export interface ClusterResult {
  readonly hash: number;
  readonly events: number;
  readonly simulatedMs: number;
  readonly verdict: Verdict['statistics'];
  /** Kind → how often it took effect. */
  readonly faults: Readonly<Record<string, number>>;
  readonly coverage: Coverage;
}

/** A failure with the timeline that led to it. */
export class SimulationFailure extends Error {
  override name = 'SimulationFailure';
  readonly timeline: readonly string[];

  constructor(message: string, timeline: readonly string[], cause: unknown) {
    super(message, { cause });
    this.timeline = timeline;
  }
}

interface BackupParts {
  readonly backup: SimulatedBackup;
  readonly oracle: BackupOracle;
  readonly tier: TierOracle;
  readonly applied: AppliedBatches;
  readonly restorer: TopicRestorer;
}

const FORM_MS = 30_000;
const CONVERGE_MS = 90_000;
/** At 20 KB/s on a slow clock, a pass over a partition can take two minutes. Removing markers takes two more passes. */
const SLOW_CLEANER_MS = 600_000;
/** After repeated failures, an exporter backs off for 30 s by its own clock. */
const EXPORT_MS = 180_000;
/** Under small budgets, a read from the bucket brings 2 KB, so a tiered partition can take three minutes. */
const SMALL_READS_MS = 300_000;
/** A replay reads dead-letter files one at a time, from a slow bucket. */
const REPLAY_MS = 900_000;
/** Allows for upload timeouts, and for uploading an existing log one object at a time. */
const BACKUP_MS = 600_000;
/** The bounds of the single operations end a stalled check long before this. */
const PROGRESS_MS = 3_600_000;
/** How long one operation may take beside careless clients. */
const BESIDE_CARELESS_MS = 20_000;
const QUIET_MS = 4_000;
const STEP_MS = 50;
/** The slowdown during a calm period. */
const CALM_SCALE = 200;
/** A silent channel or broker times out after 30 s, in which clients could write a gigabyte. So they slow down. */
const LONG_WAIT = { afterMs: 2_000, scale: 20 };
const CALM_STEP_MS = 250;
const TIMELINE_LINES = 150;

export class ClusterSimulation {
  readonly plan: ClusterPlan;
  readonly #monotone = new MonotoneReplicas();
  readonly #time = new SimulatedTime();
  readonly #network: SimulatedNetwork;
  readonly #clients: SimulatedClientNetwork;
  readonly #oracle: ClusterOracle;
  readonly #nodes: SimulatedNode[];
  readonly #history: SimulatedHistory;
  readonly #workload: ClusterWorkload;
  readonly #faults: ClusterFaults;
  readonly #lake: LakeStage | undefined;
  readonly #backup: BackupParts | undefined;
  readonly #combined: CombinedTopic | undefined;
  readonly #mirror: MirrorWorkload | undefined;
  /** It is not among `#workloads`, because it starts before the faults. */
  readonly #kafkajs: KafkajsWorkload | undefined;
  readonly #fleet: ConsumerFleet | undefined;
  readonly #queues: QueueWorkload | undefined;
  #ids: IdOracle | undefined;
  readonly #schemas: SchemaWorkload | undefined;
  /** An entry is undefined if the plan lacks its feature. */
  readonly #workloads: readonly (Workload | undefined)[];
  readonly #tempo = new Tempo();
  readonly #coverage: Coverage = {};
  readonly #seed: number;
  readonly #lines: string[] = [];
  readonly #trace: ((line: string) => void) | undefined;
  #failure: { readonly error: unknown } | undefined;

  constructor(seed: number, options: { trace?: (line: string) => void; limits?: PlanLimits } = {}) {
    this.#trace = options.trace;
    this.#seed = seed;
    const random = new SeededRandom(seed);
    const plan = limitPlan(drawPlan(seed), options.limits ?? {});
    this.plan = plan;
    const latencyMs = (source: SeededRandom): number => plan.latencyScale * (0.2 + source.next() * 0.6);
    this.#network = new SimulatedNetwork(this.#time, random.fork(), {
      latencyMs,
      budgetBytes: plan.budgetBytes,
      messageBytesMax: SMALL_MESSAGE_BYTES_MAX,
    });
    this.#clients = new SimulatedClientNetwork(this.#time, random.fork(), latencyMs);
    if (plan.hasLogins) this.#clients.login = LOGIN;
    const fail = (error: unknown): void => this.#fail(error);
    this.#oracle = new ClusterOracle({
      fail,
      durableOf: (brokerId) => this.#nodes[brokerId - 1]?.durableWal,
      wallMs: () => this.#time.wallMs(),
      wallOffsetMs: () => Math.ceil(this.#time.wallMs() - this.#time.now),
    });
    this.#lake = this.#createLake(fail);
    this.#combined = plan.combined && new CombinedTopic(plan.combined, { ...this.#workloadOptions(), plan });
    this.#mirror = plan.mirror && new MirrorWorkload(plan.mirror, { ...this.#workloadOptions(), plan });
    this.#backup = this.#createBackup();
    this.#schemas = plan.hasRegistry
      ? new SchemaWorkload({ ...plan, seed, client: this.#clientOptions(), fail })
      : undefined;
    this.#oracle.onAppended = (groupId, baseOffset, bytes) => {
      this.#lake?.oracle.applied.add(groupId, baseOffset, bytes);
      this.#backup?.applied.add(groupId, baseOffset, bytes);
      this.#historyOf(groupId)?.add(baseOffset, bytes);
      this.#mirror?.oracle.appended(groupId, baseOffset, bytes);
      this.#queues?.oracle.appended(groupId, baseOffset, bytes);
      this.#ids?.appended(groupId, baseOffset, bytes);
      this.#kafkajs?.appended(groupId, bytes);
    };
    this.#oracle.onApplied = (groupId, machine) => {
      this.#backup?.applied.didCompact(groupId, machine.compaction.to);
      this.#backup?.tier.didApply(groupId, machine.tier);
      this.#mirror?.oracle.applied(groupId, machine);
      const history = this.#historyOf(groupId);
      if (history !== undefined) history.compactedTo = machine.compaction.to;
    };
    this.#network.watchLink = () => new ResendCheck();
    this.#network.onSend = (_from, _to, channel, bytes) => this.#oracle.sent(channel, bytes);
    const peers = new SimulatedPeerPorts(this.#network);
    this.#nodes = Array.from(
      { length: plan.brokers },
      (_, at) =>
        new SimulatedNode({
          time: this.#time,
          peers,
          clients: this.#clients,
          random: random.fork(),
          brokerId: at + 1,
          properties: {
            ...plan.properties,
            ...plan.lake?.properties,
            ...plan.backup?.properties,
            ...(this.#schemas && REGISTRY_PROPERTIES),
          },
          overrides: {
            ...plan.overrides,
            ...plan.backup?.overrides,
            ...plan.tier?.overrides,
            ...plan.compaction?.overrides,
            ...plan.combined?.overrides,
            ...(plan.fetch && { 'broker.rack': rackOf(at + 1) }),
          },
          budgets: plan.budgets,
          kept: plan.kept,
          onBudgetFilled: (budget) => noteFilled(this.#coverage, budget),
          voters: plan.voters,
          users: plan.users,
          clockRate: plan.clockRates[at]!,
          lake: this.#lake?.lake,
          backup: this.#backup?.backup,
          log: (brokerId, level, message, fields) => {
            noteLine(this.#coverage, fields);
            if (isDamageLine(fields) && !this.#faults.hadDiskFault(brokerId)) {
              fail(
                new Violation(`Broker ${brokerId} reports unexpected corruption: ${message} ${JSON.stringify(fields)}`),
              );
            }
            this.#log(`broker ${brokerId} ${level} ${message} ${JSON.stringify(fields)}`);
          },
          watch: (node, group, machine) => {
            if (machine instanceof PartitionStateMachine) this.#combined?.watch(group.groupId, machine);
            this.#mirror?.oracle.watch(group.groupId, machine);
            this.#oracle.watch(node.brokerId, group, machine);
            if (machine instanceof PartitionStateMachine) this.#queues?.oracle.watch(group.groupId, machine);
            if (machine instanceof PartitionStateMachine) this.#ids?.watch(group.groupId, machine);
          },
          failed: (node, error) => this.#faults.brokerFailed(node, error),
        }),
    );
    this.#kafkajs = this.#createKafkajs();
    this.#fleet = this.#createFleet();
    const clocks = new BrokerClocks(this.#time, this.#nodes, plan.voters.length);
    this.#queues = this.#createQueues(clocks);
    const delayed = this.#createDelayed(clocks);
    this.#workloads = [
      this.#createCompacted(),
      this.#combined,
      this.#createTransactional(),
      this.#schemas,
      this.#mirror,
      ...delayed,
    ];
    this.#history = new SimulatedHistory(this.#time);
    this.#workload = new ClusterWorkload({
      time: this.#time,
      network: this.#clients,
      random: random.fork(),
      plan,
      history: this.#history,
      nodes: this.#nodes,
      truth: new ClusterTruth(this.#oracle, (key) => this.#groupOf(key)),
      tempo: this.#tempo,
      fail,
      log: (line) => this.#log(line),
    });
    this.#oracle.onResumed = () => noteResumption(this.#coverage);
    this.#oracle.onCommitted = (brokerId, _group, isGeneration) => this.#faults.committed(brokerId, isGeneration);
    this.#faults = new ClusterFaults({
      time: this.#time,
      random: random.fork(),
      plan,
      nodes: this.#nodes,
      network: this.#network,
      peers,
      clients: this.#clients,
      workload: this.#workload,
      tempo: this.#tempo,
      isFormed: () => this.#oracle.applied > 0,
      isSettled: () => whyUnsettled(this.#nodes) === undefined,
      willEnd: (node) => this.#collect(node),
      fail,
      log: (line) => this.#log(line),
    });
  }

  /** Undefined unless the group's topic may be compacted beside an export or a backup. */
  #historyOf(groupId: number): KeyedHistory | undefined {
    return this.#combined?.historyOf(groupId) ?? this.#mirror?.oracle.historyOf(groupId);
  }

  #createLake(fail: (error: unknown) => void): LakeStage | undefined {
    const { plan } = this;
    if (plan.lake === undefined) return undefined;
    const stage = new LakeStage(plan.lake, {
      time: this.#time,
      plan,
      clients: this.#clients,
      tempo: this.#tempo,
      deleteRecords: () => this.#workload.deleteRecords(),
      fail,
      log: (line) => this.#log(line),
    });
    return stage;
  }

  #createBackup(): BackupParts | undefined {
    if (this.plan.backup === undefined) return undefined;
    const backup = new SimulatedBackup(this.#time, this.plan.backup);
    const applied = new AppliedBatches((groupId) => this.#historyOf(groupId));
    const oracle = new BackupOracle(backup, applied);
    oracle.onConsistentPoint = (number, states) => this.#queues?.oracle.checkPoint(number, states);
    const restorer = new TopicRestorer({
      random: new SeededRandom(this.plan.backup.seed),
      ...this.#workloadOptions(),
      oracle,
      applied,
      combined: this.#combined,
      mirror: this.#mirror?.oracle,
    });
    return { backup, applied, oracle, restorer, tier: new TierOracle(backup.bucket, applied) };
  }

  #createCompacted(): CompactedTopic | undefined {
    const { compaction, faults } = this.plan;
    if (compaction === undefined) return undefined;
    return new CompactedTopic({
      random: new SeededRandom(compaction.seed),
      ...this.#workloadOptions(),
      isTimeWrong: faults.includes('clockJump') || faults.includes('daysPass'),
    });
  }

  #workloadOptions() {
    return {
      client: this.#clientOptions(),
      replicationFactor: this.plan.replicationFactor,
      log: (line: string): void => this.#log(line),
      fail: (error: unknown): void => this.#fail(error),
    };
  }

  #clientOptions(): Omit<VirtualClientOptions, 'random'> {
    return {
      time: this.#time,
      network: this.#clients,
      bootstrap: Array.from({ length: this.plan.brokers }, (_, at) => CLIENT_PORT_FIRST + at + 1),
      requestTimeoutMs: this.plan.requestTimeoutMs,
      tempo: this.#tempo,
      broken: (error) => this.#fail(error),
    };
  }

  #createTransactional(): TransactionalTopic | undefined {
    const { transactions, lake, tier } = this.plan;
    if (transactions === undefined) return undefined;
    return new TransactionalTopic({
      random: new SeededRandom(transactions.seed),
      ...this.#workloadOptions(),
      configs: { ...lake?.topicConfigs, ...tier?.topicConfigs, ...this.#compactionConfigs() },
      oracle: this.#oracle.transactions,
    });
  }

  #createKafkajs(): KafkajsWorkload | undefined {
    const { kafkajs, tier, compaction, faults } = this.plan;
    if (kafkajs === undefined) return undefined;
    const isUpgraded = faults.includes('upgrade');
    // A slow cleaner would take minutes for what these clients write.
    const isFast = compaction !== undefined && !this.#hasSlowCleaner;
    return new KafkajsWorkload({
      plan: kafkajs,
      ...this.#workloadOptions(),
      nodes: this.#nodes,
      // A lower feature level rejects these configs, and the clients have to run before it is raised.
      configs: isUpgraded ? {} : { ...tier?.topicConfigs, ...(isFast && this.#compactionConfigs()) },
      mayLackGateway: isUpgraded,
    });
  }

  #createFleet(): ConsumerFleet | undefined {
    if (this.plan.fleet === undefined) return undefined;
    return new ConsumerFleet({
      ...this.plan.fleet,
      ...fleetOptionsOf(this.plan),
      client: this.#clientOptions(),
      oracle: this.#oracle.groups,
      image: () => newestImage(this.#nodes),
      log: (line) => this.#log(line),
    });
  }

  #createQueues(clocks: BrokerClocks): QueueWorkload | undefined {
    const { queues, faults, clockRates } = this.plan;
    if (queues === undefined) return undefined;
    const options = { ...queues, ...this.#workloadOptions(), clocks, topics: queueTopicsOf(this.plan) };
    const hasSteadyClocks = !faults.includes('clockJump') && clockRates.every((rate) => Math.abs(rate - 1) < 0.01);
    const { limits } = queues;
    const limitChecks = limits && new LimitChecks({ limits, hasSteadyClocks, time: this.#time, nodes: this.#nodes });
    const oracle = new QueueOracle({ ...options, hasSteadyClocks, limitChecks });
    return new QueueWorkload({ ...options, oracle, image: () => newestImage(this.#nodes) });
  }

  #createDelayed(clocks: BrokerClocks): Workload[] {
    const { queues, tier, faults } = this.plan;
    if (queues?.delays === undefined) return [];
    const options = { ...this.#workloadOptions(), clocks };
    const topic = new DelayedTopic(queues.delays, { ...options, tier });
    const { idsSeed: seed } = queues.delays;
    if (seed === undefined) return [topic];
    const hasSteadyClocks = !faults.includes('clockJump');
    this.#ids = new IdOracle({ ...options, topic: DELAYED, queues: this.#queues!.oracle, hasSteadyClocks });
    return [topic, new IdAdders({ ...options, seed, oracle: this.#ids, hasTopic: () => topic.isCreated })];
  }

  get #hasSlowCleaner(): boolean {
    const bytesPerSecond = this.plan.compaction?.overrides['log.cleaner.io.max.bytes.per.second'];
    return bytesPerSecond !== undefined && bytesPerSecond <= 1_000_000;
  }

  /** For topics with many keys. Compaction stays off with a tiny key table, which would take minutes. */
  #compactionConfigs(): Readonly<Record<string, string>> {
    return (this.plan.compaction?.overrides['log.cleaner.dedupe.buffer.size'] ?? 0) > 1 ? OFTEN_COMPACTED : {};
  }

  /** Runs the seed to its end. Rejects with a {@link SimulationFailure}. */
  async run(): Promise<ClusterResult> {
    freshBufferPool();
    const unhandled = (error: unknown): void => this.#faults.unhandled(error);
    process.on('unhandledRejection', unhandled);
    try {
      return await this.#run();
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      throw new SimulationFailure(message, [...this.#lines, ...this.#describe()], error);
    } finally {
      process.off('unhandledRejection', unhandled);
    }
  }

  async #run(): Promise<ClusterResult> {
    const { plan } = this;
    this.#log(`plan ${JSON.stringify(plan)}`);
    await this.#lake?.lake.prepare(TOPIC_NAMES);
    for (const node of this.#nodes) node.start();
    if (plan.chaosFromStart) {
      // Until the voters have listened for an existing cluster, a fault could only make them listen again.
      await this.#runUntil(this.#time.now + 2 * INTRODUCTION_INTERVAL_MS);
      this.#faults.start();
    }
    const formed = await this.#runUntil(this.#time.now + FORM_MS, () =>
      this.#nodes.some(({ state }) => state === 'running'),
    );
    if (!formed && !plan.chaosFromStart) throw new Violation(`The cluster did not form within ${FORM_MS} ms`);
    if (plan.settlesFirst) {
      const isSettled = (): boolean => whyUnsettled(this.#nodes) === undefined;
      if (!(await this.#runUntil(this.#time.now + FORM_MS, isSettled))) {
        throw new Violation(`A new cluster does not settle: ${whyUnsettled(this.#nodes)}`);
      }
      this.#faults.noticeRecovery();
    }
    this.#workload.start();
    this.#kafkajs?.start();
    this.#queues?.start();
    if (!plan.chaosFromStart) {
      const served = await this.#runUntil(this.#time.now + FORM_MS, () => this.#workload.isRunning);
      if (!served) throw new Violation('The topics of the workload were not created by a healthy cluster');
      // Otherwise the faults of a short run would end before the first delivery.
      if (this.#queues !== undefined && !plan.faults.includes('upgrade')) {
        const hasStarted = await this.#runUntil(this.#time.now + FORM_MS, () => this.#queues!.oracle.hasStarted);
        if (!hasStarted) throw new Violation('A share group does not start in a healthy cluster');
      }
      this.#faults.start();
    }
    this.#lake?.faults.start();
    this.#backup?.backup.startFaults(this.#tempo);
    this.#backup?.restorer.start();
    for (const workload of this.#workloads) workload?.start();
    this.#fleet?.churn();
    await this.#runUntil(this.#time.now + plan.chaosMs / 2);
    const halfway = this.#backup?.backup.snapshot();
    if (plan.calmMs > 0) await this.#calm(plan.calmMs);
    await this.#runUntil(this.#time.now + plan.chaosMs / 2);
    const core = this.#faults.stop();
    this.#fleet?.calmDown();
    this.#lake?.faults.stop();
    this.#backup?.backup.stopFaults();
    if (this.#backup !== undefined) await this.#settle(this.#backup.restorer.stop(), CONVERGE_MS, 'A restore');
    await this.#becomeAvailable(core);
    await this.#exportEverything(core);
    await this.#becomeQuiet(core);
    await this.#loseMajority(core);
    await this.#backUpEverything(core);
    // Restore the backup as it was in mid-run, or at the end.
    const lost = halfway ?? this.#backup?.backup.snapshot();
    if (lost !== undefined)
      this.#coverage['backup.restoredReplicas'] = await checkRestored(
        lost,
        plan.backup!.seed,
        this.#combined,
        this.#schemas,
      );
    const verdict = await this.#judge(core);
    await this.#becomeEmpty(core);
    await this.#becomeCollected(core);
    await this.#progressDuringFault(core);
    await this.#progressBesideCarelessClients(core);
    await this.#finishLargeWork(core);
    for (const node of this.#nodes) this.#collect(node);
    const parts = [
      this.#lake,
      this.#fleet,
      this.#queues,
      this.#kafkajs,
      ...this.#workloads,
      ...this.#workload.sessionReaders,
    ];
    for (const part of parts) part?.addCoverage(this.#coverage);
    this.#backup?.oracle.addCoverage(this.#coverage);
    this.#backup?.tier.addCoverage(this.#coverage);
    return {
      hash: this.#hash(),
      events: this.#time.eventsRun,
      simulatedMs: this.#time.now,
      verdict: verdict.statistics,
      faults: { ...this.#faults.effects, ...this.#lake?.faults.effects },
      coverage: this.#coverage,
    };
  }

  async #calm(durationMs: number): Promise<void> {
    this.#log(`calm for ${durationMs} ms`);
    this.#tempo.scale = CALM_SCALE;
    await this.#runUntil(this.#time.now + durationMs);
    this.#tempo.scale = 1;
    this.#log('calm no more');
  }

  async #runUntil(untilMs: number, done: () => boolean = () => false): Promise<boolean> {
    while (this.#time.now < untilMs) {
      const stepMs = this.#tempo.scale === 1 ? STEP_MS : CALM_STEP_MS;
      await this.#time.runUntil(Math.min(untilMs, this.#time.now + stepMs));
      if (this.#failure !== undefined) throw this.#failure.error;
      this.#monotone.check(this.#nodes, this.#coverage);
      this.#checkMemory();
      this.#lake?.oracle.look(newestImage(this.#nodes));
      this.#backup?.oracle.look();
      this.#backup?.oracle.learn(newestImage(this.#nodes));
      this.#backup?.tier.look(newestImage(this.#nodes));
      if (done()) return true;
    }
    return done();
  }

  /** Advances virtual time until the promise settles. */
  async #settle<T>(promise: Promise<T>, limitMs: number, what: string, progress = (): number => 0): Promise<T> {
    let ended = false;
    const settled = (): void => {
      ended = true;
    };
    promise.then(settled, settled);
    for (let before = progress(); !(await this.#runUntil(this.#time.now + limitMs, () => ended)); before = progress()) {
      if (progress() <= before) throw new Violation(`${what} did not end within ${limitMs} ms`);
    }
    return promise;
  }

  get #smallReadsMs(): number {
    const { tier, budgets } = this.plan;
    const areSmall = budgets.sizes.remoteReadBytes === SMALL_BUDGETS.sizes.remoteReadBytes;
    return tier !== undefined && areSmall ? SMALL_READS_MS : 0;
  }

  #fail(error: unknown): void {
    if (this.#failure === undefined) this.#log(`FAILED ${error instanceof Error ? error.stack : String(error)}`);
    this.#failure ??= { error };
  }

  #log(line: string): void {
    const text = `${this.#time.now.toFixed(1)} ${line}`;
    this.#lines.push(text);
    if (this.#lines.length > TIMELINE_LINES) this.#lines.shift();
    this.#trace?.(text);
  }

  /** The state of every replica, for a failure report. */
  #describe(): string[] {
    const lines: string[] = [];
    for (const { brokerId, state, driver } of this.#nodes) {
      lines.push(`broker ${brokerId} is ${state}`);
      for (const group of driver?.all() ?? []) {
        const { groupId, replicaId, role, currentTerm, leader, commitIndex, appliedIndex, lastIndex, isReady } = group;
        const voters = group.membership.voters.map((voter) => voter.brokerId);
        lines.push(
          `  group ${groupId} replica ${replicaId} ${role}${isReady ? ' ready' : ''} term ${currentTerm} leader ${leader} commit ${commitIndex} applied ${appliedIndex} last ${lastIndex} voters ${voters}`,
        );
      }
    }
    return lines;
  }

  // -------------------------------------------------------------- liveness

  async #becomeAvailable(core: readonly SimulatedNode[]): Promise<void> {
    const healedMs = this.#time.now;
    const slowDown = this.#time.after(LONG_WAIT.afterMs, () => {
      if (this.plan.largeRecordBytes > 0) this.#tempo.scale = LONG_WAIT.scale;
    });
    const isRunning = (): boolean => core.every(({ state }) => state === 'running');
    const areRunning =
      (await this.#runUntil(healedMs + CONVERGE_MS, isRunning)) ||
      (this.#faults.upgradeLatecomers() && (await this.#runUntil(this.#time.now + CONVERGE_MS, isRunning)));
    if (!areRunning) {
      const states = core.map(({ brokerId, state }) => `${brokerId} ${state}`);
      throw new Violation(`Brokers do not run ${CONVERGE_MS} ms after everything healed: ${states.join(', ')}`);
    }
    if (!(await this.#runUntil(this.#time.now + CONVERGE_MS, () => this.#faults.copied().length === 0))) {
      throw new Violation(`A second broker with the node.id of ${this.#faults.copied()} still runs`);
    }
    await this.#settle(this.#workload.settled(), CONVERGE_MS, 'The administration of topics');
    const probed = this.#workload.probe();
    await this.#settle(probed, CONVERGE_MS, 'A first acknowledgement from every partition after everything healed');
    slowDown.cancel();
    this.#tempo.scale = 1;
    this.#log('every partition acknowledges');
    // They stop together, or the others would keep writing at full speed while one finishes.
    const workloads = [
      { name: 'the main topics', stop: () => this.#workload.stop() },
      this.#kafkajs,
      ...this.#workloads,
    ];
    const stops = workloads.map((workload) => Promise.resolve(workload?.stop()));
    Promise.all(stops).catch((error: unknown) => this.#fail(error));
    // An abandoned transaction times out after a minute on its coordinator's clock, and some workloads read their topics.
    const limitMs = Math.ceil(CONVERGE_MS / Math.min(1, ...this.plan.clockRates)) + this.#smallReadsMs;
    for (const [at, stopped] of stops.entries())
      await this.#settle(stopped, limitMs, `The requests to ${workloads[at]?.name}`);
    await this.#finishSessionReaders();
    if (this.#fleet !== undefined) await this.#assignEverything(this.#fleet);
    if (this.#queues !== undefined) await this.#drain(this.#queues, core);
  }

  /** A long run can leave so much in the object store that only a lack of progress is a fault. */
  async #finishSessionReaders(): Promise<void> {
    const readers = this.#workload.sessionReaders;
    const progress = (): number => readers.reduce((sum, reader) => sum + reader.progress, 0);
    const stopped = Promise.all(readers.map((reader) => reader.stop()));
    await this.#settle(stopped, CONVERGE_MS, 'Reading to the end with sessions and racks', progress);
  }

  async #drain(queues: QueueWorkload, core: readonly SimulatedNode[]): Promise<void> {
    queues.drain(core);
    // The members also need time for the records of the calm period. A crashed one keeps its partitions for a session,
    // by its coordinator's clock.
    const limitMs = CONVERGE_MS / Math.min(1, ...this.plan.clockRates) + this.plan.calmMs;
    if (!(await this.#runUntil(this.#time.now + limitMs, () => queues.backlog() === undefined)))
      throw new Violation(`${limitMs} ms after everything healed, ${queues.backlog()}`);
    await this.#settle(queues.stop(), CONVERGE_MS, 'Closing the share consumers');
  }

  async #assignEverything(fleet: ConsumerFleet): Promise<void> {
    // Members that crashed or sleep keep their partitions for a session, by a clock that may run at half speed.
    const limitMs = CONVERGE_MS + 4 * this.plan.fleet!.sessionTimeoutMs;
    const isSettled = (): boolean => fleet.problem() === undefined;
    if (!(await this.#runUntil(this.#time.now + limitMs, isSettled))) {
      throw new Violation(`${limitMs} ms after everything healed, ${fleet.problem()}`);
    }
    await this.#settle(fleet.stop(), limitMs, 'Closing the consumers');
  }

  /** Comes last, because the fault never ends. */
  async #progressDuringFault(core: readonly SimulatedNode[]): Promise<void> {
    const drawn = drawProgress(
      this.#seed,
      this.plan,
      core.filter((node) => !this.#faults.isDamaged(node)),
    );
    if (drawn === undefined) return;
    this.#faults.restartsCore = false;
    this.#network.breakMutedLinks();
    const check = new ProgressCheck({
      ...drawn,
      time: this.#time,
      network: this.#network,
      client: { ...this.#clientOptions(), user: ADMIN_USER },
      oracle: this.#oracle,
      log: (line) => this.#log(line),
    });
    await this.#settle(check.run(), PROGRESS_MS, 'The check of progress');
    this.#coverage[`held ${drawn.fault}`] = 1;
  }

  /** Takes the place of the held fault. */
  async #progressBesideCarelessClients(core: readonly SimulatedNode[]): Promise<void> {
    const { plan } = this;
    const nodes = core.filter((node) => !this.#faults.isDamaged(node));
    if (!plan.endsCarelessly || !canHoldFault(plan, nodes) || plan.kafkajs?.turnsSwitch === true) return;
    this.#faults.restartsCore = false;
    this.#network.breakMutedLinks();
    const client = { ...this.#clientOptions(), user: ADMIN_USER, random: drawsOf(this.#seed)('careless.clients') };
    const check = new CarelessCheck({ client, oracle: this.#oracle, nodes, boundMs: BESIDE_CARELESS_MS });
    await this.#settle(check.run(), PROGRESS_MS, 'The check with careless clients');
    this.#coverage['careless clients'] = 1;
  }

  /** Takes the place of the held fault too. */
  async #finishLargeWork(core: readonly SimulatedNode[]): Promise<void> {
    const { plan } = this;
    const isHealthy = core.length === plan.brokers && !core.some((node) => this.#faults.isDamaged(node));
    if (!plan.endsWithLargeData || !isHealthy || !canWorkAtLength(core)) return;
    this.#faults.restartsCore = false;
    this.#network.breakMutedLinks();
    const random = drawsOf(this.#seed)('largeData.clients');
    const stage = new LargeStage({ ...this.#clientOptions(), user: ADMIN_USER, random }, core);
    // With large records, the backup may still be busy with a restored topic for a long time.
    const backup = plan.largeRecordBytes === 0 ? this.#backup?.backup : undefined;
    // A first backup and a restore together would make a seed too slow.
    // A reassignment to a spare broker would download the restored records once more.
    const restores = plan.brokers <= 3 && drawsOf(this.#seed)('largeData.restores').chance(0.6);
    const checks: Record<(typeof LARGE_WORK)[number], (() => Promise<unknown>) | undefined> = {
      'wide replay': plan.tier && (() => checkWideReplay(stage, this.#backup!.backup.bucket)),
      'long compaction': (plan.compaction ?? plan.combined) ? undefined : () => checkLongCompaction(stage),
      // The backup would upload its megabytes in hundreds of the simulation's tiny objects.
      'interrupted copy':
        plan.brokers < 3 || plan.backup ? undefined : () => checkInterruptedCopy(stage, this.#network),
      'first backup': backup && !restores ? () => checkFirstBackup(stage, backup) : undefined,
      'long restore': backup && restores ? () => checkLongRestore(stage, backup) : undefined,
      'export backlog': plan.lake && (() => checkExportBacklog(stage, this.#lake!.lake, this.#lake!.oracle)),
    };
    for (const [name, check] of Object.entries(checks)) {
      if (check === undefined) continue;
      this.#log(name);
      await this.#settle(check(), PROGRESS_MS, `The ${name}`);
      this.#coverage[name] = 1;
    }
  }

  async #loseMajority(core: readonly SimulatedNode[]): Promise<void> {
    const isDamaged = core.some((node) => this.#faults.isDamaged(node));
    const isUpgraded = core.every(({ driver }) => driver?.featureLevelOf(driver.brokerId) === HIGHEST_FEATURE_LEVEL);
    if (core.length < this.#nodes.length || isDamaged || !isUpgraded) return;
    const disaster = new LostMajority(this.#seed, core);
    const victims = disaster.chooseVictims();
    if (victims.length === 0 && disaster.choosesWals()) return this.#loseWals(disaster, core);
    if (victims.length === 0 || !(await this.#runUntil(this.#time.now + QUIET_MS, () => disaster.isEven()))) return;
    this.#log(`brokers ${victims.map(({ brokerId }) => brokerId)} lose their disks`);
    for (const node of victims) this.#collect(node);
    this.#coverage['recovery.lostMajorities'] = 1;
    this.#faults.restartsCore = false;
    await this.#settle(disaster.loseAndRecover(victims, this.#workload.adminClient()), CONVERGE_MS, 'The recovery');
    await this.#becomeQuiet(core);
  }

  async #loseWals(disaster: LostMajority, core: readonly SimulatedNode[]): Promise<void> {
    this.#log('all brokers lose their WALs');
    for (const node of core) this.#collect(node);
    this.#coverage['recovery.lostWals'] = 1;
    this.#faults.restartsCore = false;
    await this.#settle(disaster.loseWalsAndRecover(this.#workload.adminClient()), CONVERGE_MS, 'The salvage');
    await this.#becomeQuiet(core);
  }

  /** Waits until the tables match the topics. */
  async #exportEverything(core: readonly SimulatedNode[]): Promise<void> {
    if (this.#lake === undefined) return;
    const lake = this.#lake;
    let missing: string | undefined;
    const limitMs = EXPORT_MS + this.#smallReadsMs;
    const isComplete = await this.#runUntil(this.#time.now + limitMs, () => {
      missing = lake.missing(core);
      return missing === undefined;
    });
    if (!isComplete) throw new Violation(`Not exported ${limitMs} ms after everything healed: ${missing}`);
    await this.#settle(lake.tidyUp(core), REPLAY_MS, 'The replay of what was rejected');
    const { effects } = this.#faults;
    const mayLose =
      this.#workload.exportsLater ||
      (effects.fullDisk ?? effects.crowdedDisks) !== undefined ||
      effects.deleteRecords !== undefined;
    const topics = this.plan.mirror?.policy === 'short' ? [TRIMMED, MIRRORED] : [TRIMMED];
    await lake.compare(core, { topics, mayLose }, this.#combined, (groupId) => this.#historyOf(groupId));
    this.#log('every record is in its table');
    await this.#settle(lake.verify(core), EXPORT_MS, 'The verification of the tables');
    // Let retention delete the records that were held for the export.
    await this.#runUntil(this.#time.now + 2 * Number(this.plan.properties['log.retention.check.interval.ms']));
  }

  /** Waits until the newest recovery point is complete and no orphaned objects remain. */
  async #backUpEverything(core: readonly SimulatedNode[]): Promise<void> {
    if (this.#backup === undefined) return;
    const { oracle, tier } = this.#backup;
    let missing: string | undefined;
    const isComplete = (): boolean => {
      const image = newestImage(core);
      missing =
        image === undefined ? 'nobody knows the topics' : (oracle.missing(image) ?? tier.missing(image, core, oracle));
      return missing === undefined;
    };
    const startMs = this.#time.now;
    if (!(await this.#runWhileBackfilling(isComplete)))
      throw new Violation(`Not in the bucket ${Math.round(this.#time.now - startMs)} ms after healing: ${missing}`);
    this.#log('everything is in the bucket');
    const { backup, restorer } = this.#backup;
    const image = newestImage(core)!;
    const hasAll = core.length === this.#nodes.length;
    if (hasAll && image.topics.has(TOPIC_NAMES[0])) {
      await this.#settle(restorer.restoreLast(backup.bucket), BACKUP_MS, 'A restore in a healthy cluster');
      const isWhole = (): boolean =>
        core.every((node) => [...(imageOf(node)?.restoredTopics.values() ?? [])].every(({ isComplete }) => isComplete));
      // The hold lasts until the topic is backed up again, which takes too long with large records and small objects.
      const isSmall = this.plan.largeRecordBytes === 0;
      if (isSmall && !(await this.#runWhileBackfilling(isWhole))) throw new Violation('A restore does not end');
      await this.#becomeQuiet(core);
    }
    const isFilled = (): boolean => partitionsOf(core).every(({ machine }) => machine.hasAllRecords);
    if (!(await this.#runUntil(this.#time.now + BACKUP_MS, isFilled))) {
      throw new Violation('Replicas of restored topics do not get all of their records');
    }
    await this.#settle(restorer.compare(core), CONVERGE_MS, 'Comparing restored topics');
    this.#coverage['backup.restoredTopicReplicas'] = restorer.restored;
  }

  /**
   * Returns false if the backfill stalls before `isDone`. A recovered or restored log is uploaded in thousands of the
   * simulation's tiny objects. The newest point may still predate it, so progress counts from the end of the first period.
   */
  async #runWhileBackfilling(isDone: () => boolean): Promise<boolean> {
    let leftBefore = Number.POSITIVE_INFINITY;
    while (!(await this.#runUntil(this.#time.now + BACKUP_MS, isDone))) {
      const left = this.#backup!.oracle.recordsToBackfill();
      if (left === 0 || left >= leftBefore) return false;
      leftBefore = left;
    }
    return true;
  }

  async #becomeQuiet(core: readonly SimulatedNode[]): Promise<void> {
    let problem: string | undefined;
    const hasNoProblem = (): boolean => {
      problem = whyUnsettled(core, this.#nodes.length);
      return problem === undefined;
    };
    let isEven = await this.#runUntil(this.#time.now + CONVERGE_MS, hasNoProblem);
    // A broker that learned the cluster id before the first feature level was set is running, although it is rejected.
    if (!isEven && this.#faults.upgradeLatecomers())
      isEven = await this.#runUntil(this.#time.now + CONVERGE_MS, hasNoProblem);
    // A small window lets one piece through in each round trip, so copying a whole cluster can take minutes.
    if (!isEven && this.plan.budgets.raft?.catchUpWindowBytes !== undefined)
      isEven = await this.#runUntil(this.#time.now + CONVERGE_MS, hasNoProblem);
    // The cleaner also needs time for the records of the calm period.
    if (problem?.endsWith(NOT_COMPACTED) === true) {
      const extraMs = this.plan.calmMs + (this.#hasSlowCleaner ? SLOW_CLEANER_MS : 0);
      isEven = await this.#runUntil(this.#time.now + extraMs, hasNoProblem);
    }
    if (!isEven) throw new Violation(`Not settled ${CONVERGE_MS} ms after everything healed: ${problem}`);
    // Leaderships may still move to the preferred brokers, once.
    const untilMs = this.#time.now + CONVERGE_MS;
    for (;;) {
      const before = this.#terms(core);
      await this.#runUntil(this.#time.now + QUIET_MS);
      const growing = [...this.#terms(core)].find(([key, term]) => before.get(key) !== term);
      if (growing === undefined) return;
      if (this.#time.now > untilMs) throw new Violation(`Terms still grow after all healed: ${growing[0]}`);
    }
  }

  #terms(nodes: readonly SimulatedNode[]): Map<string, number> {
    const terms = new Map<string, number>();
    for (const { brokerId, driver } of nodes) {
      for (const group of driver?.all() ?? [])
        terms.set(`broker ${brokerId} group ${group.groupId}`, group.currentTerm);
    }
    return terms;
  }

  /** Checks that the space of kept files comes back. Corruption may leave the counts too high. */
  async #becomeCollected(core: readonly SimulatedNode[]): Promise<void> {
    const intact = core.filter(({ brokerId }) => !this.#faults.hadDiskFault(brokerId));
    for (const node of intact) {
      const isDone = await this.#runUntil(this.#time.now + CONVERGE_MS, () => whyUncollected(node) === undefined);
      if (!isDone) throw new Violation(whyUncollected(node)!);
    }
  }

  /** Checks that no memory pool leaks. */
  async #becomeEmpty(core: readonly SimulatedNode[]): Promise<void> {
    const emptied = new Set<string>();
    const holding = (): string[] =>
      core.flatMap((node) =>
        node.memoryPools().flatMap((pool) => {
          const who = `${pool.name} at broker ${node.brokerId}`;
          if (isAtRest(pool)) emptied.add(who);
          return emptied.has(who) ? [] : [`${pool.usedBytes} bytes of ${who}`];
        }),
      );
    const isEmpty = await this.#runUntil(this.#time.now + CONVERGE_MS, () => holding().length === 0);
    if (!isEmpty) throw new Violation(`Memory is still held in an idle cluster: ${holding().join(', ')}`);
  }

  // -------------------------------------------------------------- safety

  #checkMemory(): void {
    const { connectionsPeak, chunkBytesPeak } = this.#clients;
    const entryBytesMax = largestEntryBytes(this.plan);
    const bufferedResponseBytesMax = this.plan.overrides['connection.max.buffered.response.bytes']!;
    for (const node of this.#nodes) {
      const { driver, brokerId } = node;
      if (driver === undefined) continue;
      const pools = node.memoryPools();
      const beyond = beyondLimits({
        pools,
        driver,
        entryBytesMax,
        connectionsPeak,
        chunkBytesPeak,
        bufferedResponseBytesMax,
      });
      if (beyond !== undefined) throw new Violation(`Broker ${brokerId} holds ${beyond}`);
    }
  }

  async #judge(core: readonly SimulatedNode[]): Promise<Verdict> {
    // A calm period leaves thousands of tiny segments, on the disk or in the bucket, which are read one by one.
    const readMs = CONVERGE_MS + this.plan.calmMs + this.#smallReadsMs;
    const read = await this.#settle(this.#workload.readEverything(), readMs, 'Reading everything at the end');
    this.#history.nemesis(Mark.finalReads, read);
    for (const workload of [...this.#workloads, this.#kafkajs]) {
      if (workload?.readLast) await this.#settle(workload.readLast(), CONVERGE_MS, `Reading ${workload.name}`);
    }
    // The last records can start another round of compaction, which is as slow as the one before.
    const compactionMs = this.plan.compaction === undefined ? 0 : this.plan.calmMs;
    await this.#settle(this.#compareReplicas(core), CONVERGE_MS + compactionMs, 'Comparing the replicas');
    this.#schemas?.check(core);
    const verdict = checkHistory(this.#history.events);
    const [worst] = verdict.examples;
    if (worst !== undefined) {
      for (const line of this.#workload.timelineOf(worst)) this.#log(line);
      throw new Violation(`${worst.kind}: ${worst.detail} (${JSON.stringify(verdict.counts)})`);
    }
    return verdict;
  }

  /** The current Raft group of a key, or undefined if no broker knows it. */
  #groupOf({ topic, topicId, partition }: Key): number | undefined {
    for (const node of this.#nodes) {
      const known = imageOf(node)?.topics.get(topic);
      if (known === undefined || (topicId !== undefined && known.topicId !== topicId)) continue;
      const placement = known.partitions[partition];
      if (placement !== undefined) return placement.groupId;
    }
    return undefined;
  }

  /** Replicas must be byte-identical. */
  async #compareReplicas(core: readonly SimulatedNode[]): Promise<void> {
    // Wait for repairs first. They take seconds, in which a coordinator may write, and the comparison must be atomic.
    for (const { machine, node } of partitionsOf(core)) await this.#hashOfHealed(machine, node);
    while (whyUnsettled(core, this.#nodes.length) !== undefined)
      await new Promise((resolve) => this.#time.after(10, () => resolve(undefined)));
    const known = new Map<number, { end: number; start: number; hash: number; who: string }>();
    for (const { group, machine, node } of partitionsOf(core)) {
      const { log } = machine;
      const who = `replica ${group.replicaId} on broker ${node.brokerId}`;
      const hash = await this.#hashOfHealed(machine, node);
      const facts = { end: log.endOffset, start: log.startOffset, hash, who };
      const other = known.get(group.groupId);
      known.set(group.groupId, facts);
      if (other === undefined) continue;
      if (other.end !== facts.end || other.start !== facts.start || other.hash !== facts.hash) {
        throw new Violation(
          `Replicas of group ${group.groupId} differ: ${JSON.stringify(other)} and ${JSON.stringify(facts)}`,
        );
      }
    }
  }

  /** Waits for repairs on brokers with injected corruption. */
  async #hashOfHealed(machine: PartitionStateMachine, node: SimulatedNode): Promise<number> {
    for (;;) {
      try {
        return await hashOfLog(machine);
      } catch (error) {
        if (!this.#faults.isDamaged(node) || !(error instanceof PartitionDamageError)) throw error;
        await new Promise((resolve) => this.#time.after(1_000, () => resolve(undefined)));
      }
    }
  }

  // -------------------------------------------------------------- the result

  #collect(node: SimulatedNode): void {
    if (node.driver !== undefined) addCoverage(this.#coverage, node.driver, node.collector!);
  }

  #hash(): number {
    let hash = this.#network.hash;
    for (const { disk } of this.#nodes) hash = crc32c(Buffer.from(`${disk.hash}`), hash);
    hash = crc32c(Buffer.from(`${this.#clients.hash} ${this.#time.eventsRun} ${this.#oracle.applied}`), hash);
    for (const event of this.#history.events) hash = crc32c(Buffer.from(JSON.stringify(event)), hash);
    return hash;
  }
}

/** A drained broker gets no replica, and a restart needs another metadata voter unless the broker is alone. */
function canWorkAtLength(nodes: readonly SimulatedNode[]): boolean {
  const { featureLevel, drained } = newestImage(nodes)!;
  const voters = nodes[0]!.driver!.get(METADATA_GROUP_ID)!.membership.voters.length;
  return featureLevel === HIGHEST_FEATURE_LEVEL && drained.size === 0 && voters >= Math.min(3, nodes.length);
}

function partitionsOf(nodes: readonly SimulatedNode[]) {
  return nodes.flatMap((node) =>
    [...(node.driver?.all() ?? [])].flatMap((group) => {
      const { stateMachine } = group;
      return stateMachine instanceof PartitionStateMachine ? [{ node, group, machine: stateMachine }] : [];
    }),
  );
}
