/** Creates a broker's partition objects, keeps their settings current, and runs their housekeeping. */

import type { RaftDriver } from '../../raft/driver/raft-driver.ts';
import type { RaftGroup } from '../../raft/raft-group.ts';
import type { StateMachine } from '../../raft/state-machine.ts';
import { assert } from '../../std/assert.ts';
import { brokerId, type GroupId, type ReplicaId } from '../../std/brands.ts';
import type { DueTimes } from '../../std/due-time.ts';
import type { Environment, TimerHandle } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { Thread } from '../../std/thread.ts';
import { type MetadataImage, originOf, type TopicImage } from '../cluster/metadata/metadata-image.ts';
import { decodeReplicaDescriptor } from '../cluster/replica-descriptor.ts';
import type { ClusterTime } from '../cluster/time/cluster-time.ts';
import { DeletionTime } from '../cluster/time/deletion-time.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { throttledRate } from '../config/per-broker-configs.ts';
import { deletesLocalCopies } from '../config/remote-storage-rules.ts';
import { clusterWide, resolveTopicSettings } from '../config/topic-config.ts';
import type { TopicSettings } from '../config/topic-settings.ts';
import type { CoordinatedPartition, Coordinator } from '../coordinator/coordinator.ts';
import { LogCleaner } from '../partition/compaction/log-cleaner.ts';
import type { AdjustLimits } from '../partition/compaction/partition-compaction.ts';
import type { BlockedRetention } from '../partition/future-timestamps.ts';
import { Collector } from '../partition/kept/collector.ts';
import type { Keeper } from '../partition/kept/keeper.ts';
import { KEPT_DESCRIPTORS } from '../partition/kept/kept-files.ts';
import type { PagePoolMachine } from '../partition/log/page-pool.ts';
import { createPartitionResources, type PartitionResources } from '../partition/log/partition-resources.ts';
import type { LogStart } from '../partition/log-start.ts';
import { Partition } from '../partition/partition.ts';
import type { PartitionLog } from '../partition/partition-log.ts';
import { PartitionStateMachine } from '../partition/partition-state-machine.ts';
import { ProducerBudget } from '../partition/producers/producer-budget.ts';
import { Recompressor } from '../partition/recompression/recompressor.ts';
import type { ScrubTarget } from '../partition/scrub/partition-repair.ts';
import { Scrubber } from '../partition/scrub/scrubber.ts';
import type { TierablePartition } from '../partition/tier/tierable-partition.ts';
import { TieredLog } from '../partition/tier/tiered-log.ts';
import type { PartitionHooks, RestoredReplica } from './partition-hooks.ts';

export interface PartitionsOptions {
  readonly machine: Environment & PagePoolMachine & { readonly log: Log; readonly recompressionThread: Thread };
  readonly config: BrokerConfig;
  readonly keeper: Keeper;
  readonly isSpaceShort: () => boolean;
  readonly whenCopied: PartitionResources['whenCopied'];
  readonly deletions: PartitionResources['deletions'];
  /** The limit on open partition files. */
  readonly filesMax: number | undefined;
  image(): MetadataImage & { topicById(topicId: string): TopicImage | undefined };
  /** Resolves with true once the image has everything that was committed before the call. */
  refresh(): Promise<boolean>;
  coordinatorOf(topic: string): Coordinator | undefined;
  onFailure(error: unknown): void;
}

interface LocalPartition {
  readonly groupId: GroupId;
  readonly replicaId: ReplicaId;
  readonly topicId: string;
  readonly partition: number;
  readonly stateMachine: PartitionStateMachine;
  /** For consumers and for the repair of files. */
  readonly records: TieredLog;
  readonly coordinated: CoordinatedPartition | undefined;
  settings: TopicSettings;
}

/** Delayed, so that the cleanup does not compete with startup. */
const TIDY_AFTER_MS = 10_000;

const NO_CONFIGS: ReadonlyMap<string, string> = new Map();

export class Partitions {
  readonly recompressor: Recompressor;
  readonly collector: Collector;
  readonly #options: PartitionsOptions;
  readonly #resources: PartitionResources;
  readonly #byStateMachine = new Map<StateMachine, LocalPartition>();
  readonly #open = new Set<Partition>();
  readonly #openByGroup = new Map<GroupId, Partition>();
  readonly #targets = new Map<GroupId, ScrubTarget>();
  readonly #hooks: PartitionHooks = {};
  #time: ClusterTime | undefined;
  #scrubber: Scrubber | undefined;
  #cleaner: LogCleaner | undefined;
  #producerBudget: ProducerBudget | undefined;
  #timer: TimerHandle | undefined;
  #tidyTimer: TimerHandle | undefined;
  /** Shared by the partitions that ask in one turn. */
  #refresh: Promise<boolean> | undefined;
  /** Settings cached by topic configs. Valid for the broker configs in `#resolvedWith`. */
  #resolved = new WeakMap<ReadonlyMap<string, string>, TopicSettings>();
  #resolvedWith: MetadataImage['brokerConfigs'] | undefined;

  constructor(options: PartitionsOptions) {
    this.#options = options;
    const { machine, config } = options;
    this.recompressor = new Recompressor(machine.recompressionThread, machine);
    this.#resources = createPartitionResources({
      disk: machine.disk,
      clock: machine.clock,
      timers: machine.timers,
      budgets: machine.budgets,
      kept: options.keeper.files,
      stampMs: () => this.#requireTime().stampMs(),
      whenCopied: options.whenCopied,
      deletions: options.deletions,
      watchReturnedPage: machine.watchReturnedPage,
      readPageBytesMax: config['fetch.max.buffered.bytes'] / 4,
      tailBytesMax: config['log.tail.cache.bytes'],
      ...(options.filesMax === undefined
        ? {}
        : { filesMax: Math.max(options.filesMax >> 1, options.filesMax - KEPT_DESCRIPTORS) }),
      catchUpFreeBytesMin: config['disk.free.min.bytes'] / 2,
      catchUpBytesPerSecond: () => throttledRate(options.image().brokerConfigs.get(`${config['node.id']}`)),
      onFailure: (error) => options.onFailure(error),
      onDamage: (error, directory) => {
        const target = [...this.#targets.values()].find(({ log }) => log.directory === directory);
        if (target === undefined) return;
        if (error.path.startsWith(`${directory}/`)) this.#scrubber?.repairNow(target, error);
        else this.#hooks.onRemoteDamage?.(target.name, error);
      },
    });
    this.collector = new Collector({
      resources: this.#resources,
      keeper: options.keeper,
      storedBytes: () =>
        this.#byStateMachine.values().reduce((sum, { stateMachine }) => sum + stateMachine.log.sizeBytes, 0),
    });
  }

  /** Undefined before {@link useDriver}. */
  get cleaner(): LogCleaner | undefined {
    return this.#cleaner;
  }

  /** Undefined before {@link useDriver}. */
  get producerBudget(): ProducerBudget | undefined {
    return this.#producerBudget;
  }

  /** Undefined before {@link useDriver}. */
  get scrubber(): Scrubber | undefined {
    return this.#scrubber;
  }

  /** The tail cache's memory use. */
  get tail(): { readonly usedBytes: number; readonly budgetBytes: number } {
    return this.#resources.tail;
  }

  /** Call once, before the driver starts. */
  useDriver(driver: RaftDriver, time: ClusterTime): void {
    const { machine, config, onFailure } = this.#options;
    this.#time = time;
    this.#scrubber = new Scrubber({
      brokerId: brokerId(config['node.id']),
      raft: driver,
      resources: this.#resources,
      clock: machine.clock,
      timers: machine.timers,
      log: machine.log,
      bytesPerSecond: config['scrub.bytes.per.second'],
      intervalMs: config['scrub.interval.ms'],
      targets: () => this.#targets.values(),
      targetOf: (group) => this.#targets.get(group),
      checkpointAgain: (group) => driver.checkpointAgain(group),
      fail: onFailure,
    });
    driver.onLeadersChanged((groups) => {
      for (const group of groups) this.#openByGroup.get(group)?.notify();
    });
    this.#cleaner = this.#createCleaner(driver);
    this.#producerBudget = new ProducerBudget({
      raft: driver,
      clock: machine.clock,
      timers: machine.timers,
      limit: config['max.producer.states'],
      partitions: () => this.#open,
    });
  }

  /** Requires `#time` to be set. */
  #createCleaner(raft: RaftDriver): LogCleaner {
    const { machine, config, isSpaceShort, onFailure } = this.#options;
    const time = this.#newDeletionTime();
    return new LogCleaner({
      brokerId: brokerId(config['node.id']),
      raft,
      environment: machine,
      log: machine.log,
      intervalMs: config['log.cleaner.backoff.ms'],
      tableBytes: config['log.cleaner.dedupe.buffer.size'],
      entriesApplied: () => raft.metrics.entriesApplied,
      bytesPerSecond: () =>
        clusterWide('log.cleaner.io.max.bytes.per.second', this.#options.image().brokerConfigs.get(''), config),
      partitions: () => this.#open,
      replicas: () =>
        Array.from(this.#byStateMachine.values(), (local) => [local.groupId, local.stateMachine] as const),
      replicaOf: (group) => [...this.#byStateMachine.values()].find(({ groupId }) => groupId === group)?.stateMachine,
      nextTimeMs: () => time.next(),
      freeMinBytes: config['disk.free.min.bytes'],
      isSpaceShort,
      nameOf: (group) => this.#targets.get(group)?.name ?? `${group}`,
      checkpoint: (group) => raft.checkpointAgain(group),
      onDamage: (error, log) => this.#resources.onDamage(error, log.directory),
      fail: onFailure,
    });
  }

  /** Call before the driver starts. */
  addHooks(hooks: PartitionHooks): void {
    for (const name of Object.keys(hooks)) assert(!(name in this.#hooks), `Two modules provide the hook ${name}`);
    Object.assign(this.#hooks, hooks);
  }

  /** The driver's factory. */
  createStateMachine(group: RaftGroup, descriptor: Uint8Array, metadata: StateMachine): StateMachine {
    const decoded = decodeReplicaDescriptor(descriptor);
    if (decoded.kind === 'metadata') return metadata;
    const { topic, topicId, partition } = decoded;
    const coordinated = this.#options.coordinatorOf(topic)?.createPartition();
    const configs = this.#options.image().topicById(topicId)?.configs ?? NO_CONFIGS;
    const stateMachine = new PartitionStateMachine({
      resources: this.#resources,
      topic,
      partition,
      replicaId: group.replicaId,
      settings: () => local.settings,
      ...(coordinated === undefined ? {} : { extension: coordinated.extension }),
    });
    const { log } = stateMachine;
    const { cold, backups } = this.#hooks;
    const records = new TieredLog(stateMachine, { topicId, partition, cold, backups });
    const target: ScrubTarget = {
      group,
      name: `${topic}-${partition}`,
      log,
      stateFlaw: () => stateMachine.stateFlaw(),
      compactedTo: () => stateMachine.compactedTo,
      readTiered: (offset, maxBytes) => records.readTiered(offset, maxBytes),
    };
    const local: LocalPartition = {
      groupId: group.groupId,
      replicaId: group.replicaId,
      topicId,
      partition,
      stateMachine,
      records,
      coordinated,
      settings: this.#settingsOf(configs, coordinated !== undefined),
    };
    this.#byStateMachine.set(stateMachine, local);
    this.#targets.set(group.groupId, target);
    this.#options.deletions.writeSoon();
    return stateMachine;
  }

  /** The log starts of the replicas of users' topics. */
  *logStarts(): Generator<LogStart> {
    for (const { replicaId, topicId, partition, stateMachine, coordinated } of this.#byStateMachine.values()) {
      if (coordinated !== undefined) continue;
      yield { replicaId, topicId, partition, offset: stateMachine.log.startOffset, term: stateMachine.appliedTerm };
    }
  }

  *replicas(): Generator<RestoredReplica> {
    const { image } = this.#options;
    for (const { topicId, partition, groupId, stateMachine } of this.#byStateMachine.values()) {
      const topic = image().topicById(topicId);
      const isLeftInBucket = topic !== undefined && this.staysInBucket(topic);
      yield { topicId, partition, groupId, stateMachine, isLeftInBucket };
    }
  }

  /** Whether the topic's restored records go to tiered storage instead of to disk. */
  staysInBucket({ configs }: TopicImage): boolean {
    return this.#hooks.cold !== undefined && deletesLocalCopies(this.#resolve(configs));
  }

  readInitialState(group: RaftGroup): AsyncIterable<Uint8Array> {
    assert(this.#hooks.readInitialState !== undefined, 'No module provides the readInitialState hook');
    const local = this.#byStateMachine.get(group.stateMachine);
    assert(local !== undefined, `Group ${group.groupId} is not a local partition`);
    const { topicId, partition, coordinated } = local;
    return this.#hooks.readInitialState({ topicId, partition, extension: coordinated?.extension });
  }

  open(group: RaftGroup, topic: TopicImage, partition: number): PartitionLog {
    const local = this.#byStateMachine.get(group.stateMachine);
    assert(local !== undefined, `Group ${group.groupId} is not a local partition`);
    assert(this.#producerBudget !== undefined, 'useDriver() must be called first');
    const origin = originOf(this.#options.image(), topic.topicId, { groupId: group.groupId, partition });
    const log = new Partition({
      group,
      stateMachine: local.stateMachine,
      resources: this.#resources,
      topic: topic.name,
      topicId: topic.topicId,
      partition,
      settings: () => local.settings,
      confirmSettings: (done) => void this.#confirmSettings(group, local).then(done).catch(this.#options.onFailure),
      isRetentionPaused: () => this.#options.image().topicById(topic.topicId)?.isRetentionPaused === true,
      producerIdExpirationMs: this.#options.config['producer.id.expiration.ms'],
      featureLevel: () => this.#options.image().featureLevel,
      hold: this.#hooks.hold,
      jobKeeper: this.#hooks.jobKeeper,
      records: local.records,
      confirmTiered: this.#hooks.confirmTiered,
      isSpaceShort: this.#options.isSpaceShort,
      expiresFutureTimestamps: topic.expiresFutureTimestamps === true,
      restored: origin && { ...origin.seed, pauseMs: origin.pauseMs },
      askTransaction: this.#hooks.askTransaction,
      vetoCommit: this.#hooks.vetoCommit,
      idBudget: this.#hooks.idBudget,
      producerBudget: this.#producerBudget,
      recompressor: this.recompressor,
      validatesCompressed: this.#options.config['compression.validation.enable'],
      onLeadershipChanged: local.coordinated?.leadershipChanged,
    });
    this.#open.add(log);
    this.#openByGroup.set(group.groupId, log);
    local.coordinated?.opened(log);
    return log;
  }

  async #confirmSettings(group: RaftGroup, { topicId, settings, coordinated }: LocalPartition): Promise<boolean> {
    const { currentTerm } = group;
    this.#refresh ??= Promise.resolve().then(() => {
      this.#refresh = undefined;
      return this.#options.refresh();
    });
    if (!(await this.#refresh) || group.currentTerm !== currentTerm || !group.isReady) return false;
    const topic = this.#options.image().topicById(topicId);
    const current = topic && this.#settingsOf(topic.configs, coordinated !== undefined);
    return JSON.stringify(current) === JSON.stringify(settings);
  }

  configure(log: PartitionLog, topic: TopicImage): void {
    const local = this.#byStateMachine.get(log.group.stateMachine);
    if (local !== undefined) local.settings = this.#settingsOf(topic.configs, local.coordinated !== undefined);
  }

  close(log: PartitionLog): void {
    this.#open.delete(log as Partition);
    const local = this.#byStateMachine.get(log.group.stateMachine);
    const { groupId } = log.group;
    this.#openByGroup.get(groupId)?.notify();
    this.#openByGroup.delete(groupId);
    // A new replica of the group may already have replaced this one.
    if (this.#targets.get(groupId)?.log === local?.stateMachine.log) this.#targets.delete(groupId);
    this.#byStateMachine.delete(log.group.stateMachine);
    this.#options.coordinatorOf(log.topic)?.removeShard(log.partition);
  }

  /** The partitions led here whose retention waits for a future timestamp. */
  *blockedRetention(): Generator<BlockedRetention> {
    for (const { topic, partition, retention } of this.#open) {
      const { blockedBy } = retention;
      if (blockedBy !== undefined) yield { topic, partition, part: blockedBy };
    }
  }

  /** The names of the partitions led here that have kept records only because their retention is paused. */
  *overdueRetention(): Generator<string> {
    for (const { topic, partition, isReady, retentionPause } of this.#open) {
      if (isReady && retentionPause.isKeepingRecords) yield `${topic}-${partition}`;
    }
  }

  *tierable(): Generator<TierablePartition> {
    for (const { tier } of this.#open) yield tier;
  }

  /** When the disk is full, gives up interrupted snapshot transfers and the local copies of tiered records. */
  makeRoom(): void {
    for (const { stateMachine } of this.#byStateMachine.values()) stateMachine.incoming.abandon();
    for (const { tier } of this.#open) tier.makeRoom();
  }

  start(): void {
    this.#maintain(this.#newDeletionTime());
    this.#scrubber?.start();
    this.#cleaner?.start();
    this.#producerBudget?.start();
    const isUrgent = this.#options.isSpaceShort();
    this.#tidyTimer = this.#options.machine.timers.after(isUrgent ? 0 : TIDY_AFTER_MS, () => {
      this.#tidy().catch(this.#options.onFailure);
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#tidyTimer?.cancel();
    this.#scrubber?.stop();
    this.#cleaner?.stop();
    this.#producerBudget?.stop();
    this.collector.stop();
  }

  /** Runs retention and compaction once with other age limits, for a test cluster that skips time. */
  async maintainNow(
    nowMs: number,
    adjust: {
      retention(retentionMs: number): number;
      dueTimes: DueTimes;
      compaction: AdjustLimits;
    },
  ): Promise<void> {
    for (const { retention, topicId, partition } of this.#open)
      retention.maintain(nowMs, adjust.retention, adjust.dueTimes(topicId, partition));
    for (const { retention } of this.#open) await retention.searched();
    await this.#cleaner?.run(nowMs, adjust.compaction);
  }

  #maintain(time: DeletionTime): void {
    this.#timer = this.#options.machine.timers.after(this.#options.config['log.retention.check.interval.ms'], () => {
      const nowMs = time.next();
      for (const log of this.#open) log.maintain(nowMs);
      this.#maintain(time);
    });
  }

  /** Runs in parallel on a full disk, where one partition's write may be waiting for another's leftovers to go. */
  async #tidy(): Promise<void> {
    const logs = Array.from(this.#byStateMachine.values(), ({ stateMachine }) => stateMachine.log);
    if (this.#options.isSpaceShort()) await Promise.all(logs.map((log) => log.tidy()));
    else for (const log of logs) await log.tidy();
  }

  #newDeletionTime(): DeletionTime {
    const time = this.#requireTime();
    return new DeletionTime(() => time.agreedMs(), this.#options.machine.clock);
  }

  #requireTime(): ClusterTime {
    assert(this.#time !== undefined, 'useDriver() must be called first');
    return this.#time;
  }

  /** A coordinator trims its own log, which a compacted partition would refuse. */
  #settingsOf(configs: ReadonlyMap<string, string>, isCoordinated: boolean): TopicSettings {
    const settings = this.#resolve(configs);
    return isCoordinated ? { ...settings, cleanupPolicy: 'delete' } : settings;
  }

  #resolve(configs: ReadonlyMap<string, string>): TopicSettings {
    const { brokerConfigs } = this.#options.image();
    if (brokerConfigs !== this.#resolvedWith) {
      this.#resolvedWith = brokerConfigs;
      this.#resolved = new WeakMap();
    }
    let settings = this.#resolved.get(configs);
    if (settings === undefined) {
      settings = resolveTopicSettings(configs, brokerConfigs, this.#options.config);
      this.#resolved.set(configs, settings);
    }
    return settings;
  }
}
