/**
 * A model of a cluster for backup tests, in virtual time. Records contain their own offsets, a coordinator commits
 * offsets, and partition and backup leaders change. Each partition's state is kept for every index.
 */

import { Backup, type BackupOptions } from '../../../src/modules/backup/points/backup.ts';
import type { ClusterSource } from '../../../src/modules/backup/points/cluster-source.ts';
import type { PartitionSource } from '../../../src/modules/backup/points/partition-source.ts';
import { BackupFolder } from '../../../src/modules/bucket/backup-folder.ts';
import type { PartitionId } from '../../../src/modules/bucket/backup-keys.ts';
import { OwnedStore } from '../../../src/modules/bucket/owned-store.ts';
import { OwnerWatch } from '../../../src/modules/bucket/owner-watch.ts';
import type { Owner } from '../../../src/modules/bucket/ownership.ts';
import { tieredRecords } from '../../../src/modules/tier/tiered-records.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../../src/std/feature-level.ts';
import type { Log } from '../../../src/std/log.ts';
import { Pace } from '../../../src/std/pace.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import type { WorkBudgets } from '../../../src/std/work-budgets.ts';
import type { SimulatedMachineTime, SimulatedTime } from '../simulated-clock.ts';
import type { SimulatedBucket } from '../simulated-object-store.ts';
import { type Compaction, compacted } from './compacted-records.ts';
import { CLUSTER_ID, ModelPartition, RECORD_BYTES } from './model-partition.ts';
import { ModelTier } from './model-tier.ts';
import { overSlowLink } from './slow-link.ts';

const READ_RECORDS = 8;
/** The link to a broker drops after this much silence. */
const SILENT_MS = 1_000;
const DELETION_TIMEOUT_MS = 6_000;
const NO_LOG: Log = { debug() {}, info() {}, warn() {}, error() {} };

type ClusterSettings = Pick<BackupOptions, 'intervalMs' | 'rules' | 'retention' | 'sweepMs'> &
  Partial<Pick<BackupOptions, 'log'>> & {
    readonly budgets?: WorkBudgets;
    /** The speed of each broker's uploads. */
    readonly linkBytesPerSecond?: () => number;
  };

/** A cluster that another one took over. */
export interface Predecessor {
  readonly clusterId: string;
  owner: Owner;
  isRemoved: boolean;
}

export class BackedUpCluster {
  readonly clusterId: string;
  readonly predecessors: Predecessor[] = [];
  /** The owner of the backup, as known to all brokers. */
  owner: Owner | undefined;
  readonly partitions = new Map<string, ModelPartition>();
  readonly backups = new Map<
    number,
    { readonly backup: Backup; readonly tier: ModelTier; readonly machine: SimulatedMachineTime }
  >();
  /** The backup leader, and a deposed one that has not noticed yet. */
  backupLeaders: readonly (number | undefined)[] = [1, undefined];
  metadataIndex = 0;
  /** Sees each request between brokers as it arrives. If it throws, the request fails. */
  changeRequest: (request: object, kind: string, to: number) => object = (request) => request;
  /** Pending requests by target broker. They fail when the link drops. */
  readonly #asked = new Map<number, Set<(error: Error) => void>>();
  readonly #time: SimulatedTime;
  readonly #random: SeededRandom;
  readonly #bucket: SimulatedBucket;
  readonly #settings: ClusterSettings;

  constructor(
    time: SimulatedTime,
    random: SeededRandom,
    bucket: SimulatedBucket,
    settings: ClusterSettings,
    clusterId = CLUSTER_ID,
  ) {
    this.clusterId = clusterId;
    this.#time = time;
    this.#random = random;
    this.#bucket = bucket;
    this.#settings = settings;
  }

  /** Starts a broker. Its previous process must be dead. */
  start(broker: number): void {
    const machine = this.#time.machine();
    const { budgets, linkBytesPerSecond } = this.#settings;
    const environment = { clock: machine, timers: machine, random: this.#random.fork(), budgets };
    const direct = this.#bucket.connect(machine);
    const store = linkBytesPerSecond === undefined ? direct : overSlowLink(direct, machine, linkBytesPerSecond);
    const folder = new BackupFolder(store, 'prod/', this.clusterId);
    const ownership = new OwnerWatch({ folder, clusterId: this.clusterId, environment, log: NO_LOG });
    ownership.know(this.owner);
    const backup = new Backup({
      ...this.#settings,
      cluster: this.#view(broker, machine),
      store,
      ownership,
      prefix: 'prod/',
      environment,
      log: this.#settings.log ?? NO_LOG,
      pace: new Pace({ clock: machine, timers: machine }, Number.MAX_SAFE_INTEGER),
      find: (id) => this.#replica(id, broker, machine),
    });
    const tier = new ModelTier({
      clusterId: this.clusterId,
      broker,
      machine,
      store: new OwnedStore(store, ownership),
      random: this.#random.fork(),
      partitions: () => [...this.partitions.values()].filter(({ isCoordinator }) => !isCoordinator),
      topicIds: async () => {
        const topicIds = new Set([...this.partitions.values()].map(({ topicId }) => topicId));
        await this.#pass(machine);
        return this.backupLeaders[0] === broker ? topicIds : undefined;
      },
    });
    this.backups.set(broker, { backup, tier, machine });
    backup.start();
  }

  kill(broker: number): void {
    this.backups.get(broker)?.machine.kill();
    this.backups.delete(broker);
    this.#disconnect(broker);
    for (const partition of this.partitions.values()) if (partition.leader === broker) partition.leader = undefined;
  }

  /** Pauses a broker's process. */
  freeze(broker: number, durationMs: number): void {
    const { machine } = this.backups.get(broker)!;
    machine.pause();
    this.#time.after(Math.min(SILENT_MS, durationMs), () => this.#disconnect(broker));
    this.#time.after(durationMs, () => machine.resume());
  }

  #disconnect(broker: number): void {
    for (const reject of this.#asked.get(broker) ?? []) reject(new Error(`The link to broker ${broker} went down`));
    this.#asked.delete(broker);
  }

  /** Makes the leader tier a partition's records up to `to`. */
  copy(partition: ModelPartition, to: number): void {
    void this.backups.get(partition.leader ?? 0)?.tier.copy(partition, to);
  }

  get running(): readonly number[] {
    return [...this.backups].filter(([, { machine }]) => machine.state === 'running').map(([broker]) => broker);
  }

  create(id: PartitionId): void {
    const partition = new ModelPartition(id, this.#random.pick(this.running), this.#time.wallMs());
    this.partitions.set(partition.name, partition);
    this.metadataIndex++;
  }

  /** Goes through a random broker, as clients do. Returns whether the topic was fully backed up in time. */
  async deleteTopic(topicId: string): Promise<boolean> {
    const { backup, machine } = this.#random.pick([...this.backups.values()]);
    await this.#pass(machine);
    const isCovered = await backup.beforeDeletion([topicId], DELETION_TIMEOUT_MS);
    for (const partition of this.partitions.values()) {
      if (partition.topicId === topicId) this.partitions.delete(partition.name);
    }
    this.metadataIndex++;
    return isCovered;
  }

  #view(broker: number, machine: SimulatedMachineTime): ClusterSource {
    const isBackupLeader = (): boolean => this.backupLeaders.includes(broker);
    return {
      clusterId: this.clusterId,
      brokerId: broker,
      isBackupLeader,
      metadata: async () => {
        const isCurrent = this.backupLeaders[0] === broker;
        const partitions = [...this.partitions.values()]
          .filter(({ isExcluded }) => !isExcluded)
          .map(({ topicId, partition, isCoordinator }) => ({
            topicId,
            partition,
            topic: topicId,
            isCoordinator,
            isBeingRestored: false,
          }));
        const topicIds = new Set([...this.partitions.values()].map(({ topicId }) => topicId));
        const { metadataIndex: index } = this;
        await this.#pass(machine);
        if (!isCurrent) return undefined;
        return {
          featureLevel: HIGHEST_FEATURE_LEVEL,
          partitions,
          hasTopic: (topicId) => topicIds.has(topicId),
          encode: () =>
            Buffer.from(`${JSON.stringify([...topicIds])}\n${partitions.map(({ topicId }) => `+${topicId}`)}`),
          fingerprint: () => index,
        };
      },
      backupLeader: () => this.backupLeaders[0],
      leaderOf: (id) => this.partitions.get(nameOf(id))?.leader,
      topicOf: (topicId) => topicId,
      isNameTaken: () => false,
      topicNamesIn: (metadata) => {
        const topicIds = JSON.parse(Buffer.from(metadata).toString().split('\n')[0]!) as string[];
        return new Map(topicIds.map((topicId) => [topicId, topicId]));
      },
      noteOwner: async (owner) => {
        await this.#pass(machine);
        if (owner.number > (this.owner?.number ?? 0)) this.owner = owner;
      },
      withoutCommits: (_, work) => work().then(() => new Set()),
      takenOver: () =>
        this.predecessors
          .filter(({ owner, isRemoved }) => owner.clusterId === this.clusterId && !isRemoved)
          .map((predecessor) => ({
            clusterId: predecessor.clusterId,
            owner: predecessor.owner,
            isNeeded: false,
            open: async () => new BackupFolder(this.#bucket.connect(machine), 'prod/', predecessor.clusterId),
            noteOwner: async (owner) => void Object.assign(predecessor, { owner }),
            noteRemoved: async () => void Object.assign(predecessor, { isRemoved: true }),
          })),
      nowMs: () => this.#time.wallMs(),
      ask: (to, kind, question, timeoutMs) =>
        new Promise((resolve, fail) => {
          // Otherwise a dead or frozen process would keep running.
          const reject = (error: Error): void => machine.deliver(() => fail(error));
          machine.after(timeoutMs, () => reject(new Error('The request timed out')));
          this.#asked.set(to, (this.#asked.get(to) ?? new Set()).add(reject));
          const asked = this.backups.get(to);
          if (asked === undefined) return reject(new Error(`The link to broker ${to} is down`));
          this.#pass(asked.machine)
            .then(() => asked.backup.answer(kind, JSON.parse(JSON.stringify(this.changeRequest(question, kind, to)))))
            .then((answer) => JSON.parse(JSON.stringify(answer)))
            .then((answer) => this.#pass(machine).then(() => resolve(answer)), reject);
        }),
    };
  }

  #replica(id: PartitionId, broker: number, machine: SimulatedMachineTime): PartitionSource | undefined {
    const partition = this.partitions.get(nameOf(id));
    if (partition === undefined) return undefined;
    const files = (): Compaction => partition.filesCompacted(this.#time.wallMs());
    return {
      ...id,
      get logStartOffset() {
        return partition.now.start;
      },
      get index() {
        return partition.index;
      },
      get compacted() {
        return partition.now.compaction.to === 0 ? undefined : partition.now.compaction;
      },
      get filesCompacted() {
        return files();
      },
      capture: async (knownIndex) => {
        await this.#pass(machine);
        if (partition.leader !== broker) return undefined;
        const { now, index, term, isCoordinator, tier } = partition;
        if (index === knownIndex) return 'same';
        const encode = (): Uint8Array => Buffer.from(JSON.stringify({ index, ...now }));
        return {
          index,
          term,
          logStartOffset: isCoordinator ? now.end : now.start,
          logEndOffset: now.end,
          compacted: now.compaction.to === 0 ? undefined : now.compaction,
          logBytes: compacted(now.start, now.end, files()).length * RECORD_BYTES,
          isCompacting: files() !== now.compaction,
          state: isCoordinator ? async () => encode() : encode(),
          tiered: tieredRecords(partition, tier.extents),
        };
      },
      read: async (from, to) => {
        await this.#pass(machine);
        if (from < partition.now.start) return undefined;
        return partition.read(from, to, READ_RECORDS, files());
      },
      restOf: (run, offset) => partition.restOf(run, offset),
      offsetBefore: (to, sizeBytes) => Math.max(partition.now.start, to - Math.ceil(sizeBytes / RECORD_BYTES)),
      sizeBetween: (from, to) => (to - from) * RECORD_BYTES,
    };
  }

  /** A network or disk delay. */
  #pass(machine: SimulatedMachineTime): Promise<void> {
    return new Promise((resolve) => void machine.after(this.#random.next() * 20, resolve));
  }
}

function nameOf({ topicId, partition }: PartitionId): string {
  return `${topicId}-${partition}`;
}
