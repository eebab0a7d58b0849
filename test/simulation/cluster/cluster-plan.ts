/**
 * The plan that a seed draws before its run: cluster, properties, clients, and the kinds and rate of faults. Seeds thus
 * differ in kind and not only in order (swarm testing).
 */

import type { BrokerConfig } from '../../../src/broker/config/broker-config.ts';
import { fleetProperties } from '../consumers/consumer-fleet.ts';
import { drawFleet, type FleetPlan } from '../consumers/fleet-plan.ts';
import { type BackupPlan, drawBackup } from './backup-plan.ts';
import { CARELESS_PROPERTIES } from './careless/careless-plan.ts';
import { type CombinedPlan, drawCombined } from './combined/combined-plan.ts';
import { type Draw, drawFaults, drawsOf } from './draw.ts';
import { drawFetch, type FetchPlan } from './fetch/fetch-plan.ts';
import { drawKafkajs, type KafkajsPlan } from './kafkajs/kafkajs-plan.ts';
import { drawKept, type KeptPlan } from './kept/kept-plan.ts';
import { drawLake, drawLakeFaults, LAKE_FAULTS, type LakeFault, type LakePlan } from './lake-plan.ts';
import { type BudgetPlan, drawBudgets } from './large-data/budget-plan.ts';
import { SLOW_CLEANER } from './large-data/long-compaction.ts';
import { drawMirror, type MirrorPlan } from './mirror/mirror-plan.ts';
import { HELD_FAULT_NAMES, type HeldFaultName } from './progress/held-faults.ts';
import { drawQueues, type QueuePlan } from './queues/queue-plan.ts';
import { LOGIN_PROPERTIES } from './simulated-login.ts';
import { drawTier, type TierPlan } from './tier-plan.ts';
import { drawUsers, type UsersPlan } from './users-plan.ts';

/** Each fault with its share of the plans. */
const FAULTS = {
  kill: 0.35,
  powerLoss: 0.35,
  killInDiskOperation: 0.35,
  gracefulRestart: 0.35,
  allDown: 0.35,
  pause: 0.35,
  breakLink: 0.35,
  isolate: 0.35,
  isolateFromPeers: 0.35,
  blockOneWay: 0.35,
  blockClients: 0.35,
  breakConnections: 0.35,
  slowDisk: 0.35,
  stalledDisk: 0.35,
  failedDisk: 0.35,
  clockJump: 0.35,
  transferLeadership: 0.35,
  recreateTopic: 0.35,
  addPartitions: 0.35,
  groupChurn: 0.35,
  wipe: 0.35,
  damageWal: 0.3,
  fullDisk: 0.3,
  pauseIsolated: 0.3,
  killAtFailpoint: 0.3,
  killOnCommit: 0.3,
  killOnGeneration: 0.3,
  cutLeader: 0.3,
  amnesia: 0.3,
  reassign: 0.3,
  damageFiles: 0.3,
  staleSectors: 0.3,
  misdirectedWrites: 0.3,
  corruptWire: 0.3,
  longSlowDisk: 0.3,
  recreateIsolated: 0.3,
  deleteRecords: 0.3,
  loseFiles: 0.3,
  muteChannel: 0.3,
  /** One broker, or every broker, has little bandwidth to its peers. */
  narrowLinks: 0.3,
  upgrade: 0.3,
  daysPass: 0.3,
  copyNodeId: 0.3,
  /** Some reads are so slow that their result is obsolete when they return. */
  slowReads: 0.3,
  /** All disks are left so little room that compaction can fill them. */
  crowdedDisks: 0.4,
};
/** For brokers with `wal.dir`. With `moveWal`, they start without it. */
const VOLUME_FAULTS = { fullWalDisk: 0.5, wrongVolumes: 0.5, staleData: 0.5, moveWal: 0.5 };
export type ClusterFault = keyof typeof FAULTS | keyof typeof VOLUME_FAULTS | LakeFault;
export const CLUSTER_FAULTS = [...Object.keys({ ...FAULTS, ...VOLUME_FAULTS }), ...LAKE_FAULTS] as ClusterFault[];

export interface ClusterPlan {
  readonly brokers: number;
  readonly voters: readonly number[];
  readonly replicationFactor: number;
  readonly properties: Readonly<Record<string, string>>;
  readonly overrides: Partial<BrokerConfig>;
  /** Multiplies all latencies of the network. */
  readonly latencyScale: number;
  readonly budgetBytes: number;
  readonly faults: readonly ClusterFault[];
  /** The run ends with this fault, during which clients must make progress. */
  readonly heldFault: HeldFaultName | undefined;
  /** The run ends with careless clients, beside which others must make progress. */
  readonly endsCarelessly: boolean;
  /** The run ends with work that is larger than every budget on its path. */
  readonly endsWithLargeData: boolean;
  readonly budgets: BudgetPlan;
  /** Undefined: no load is heavy enough for kept WAL segments. */
  readonly kept: KeptPlan | undefined;
  readonly faultEveryMs: number;
  readonly chaosMs: number;
  /** The length of a calm period in mid-run, with little load and few faults. Usually 0. */
  readonly calmMs: number;
  /** Faults begin while the cluster forms. */
  readonly chaosFromStart: boolean;
  /** Clients wait until the cluster has settled. Data loss faults need this, as a busy cluster never settles. */
  readonly settlesFirst: boolean;
  /** One broker is not healed. */
  readonly leavesMinorityBroken: boolean;
  readonly topics: number;
  readonly partitions: number;
  readonly recordBytesMax: number;
  /** The size of the rare records that exceed a WAL segment or a message between brokers. 0: none. */
  readonly largeRecordBytes: number;
  /** The metadata size of a group member. The metadata of all members forms one entry. */
  readonly memberBytes: number;
  readonly senderPaceMs: number;
  readonly requestTimeoutMs: number;
  readonly groupMembers: number;
  readonly hasStaticMembers: boolean;
  /** Producers compress some of their batches. */
  readonly compresses: boolean;
  /** A topic that loses its oldest records by size, by time and on request. */
  readonly trims: boolean;
  /** The clock speed of each broker. 1 is exact. */
  readonly clockRates: readonly number[];
  /** The metadata size of a committed offset. Large values make a coordinator's state exceed a WAL frame. */
  readonly commitNoteBytes: number;
  /** The share of batches that use a new producer id, so that partitions track many producers. */
  readonly newProducers: number;
  readonly hasRegistry: boolean;
  /** The Iceberg export. Here and below, undefined turns the feature off. */
  readonly lake: LakePlan | undefined;
  readonly backup: BackupPlan | undefined;
  /** Tiered storage, in the bucket of the backup. */
  readonly tier: TierPlan | undefined;
  readonly transactions: { readonly seed: number } | undefined;
  readonly compaction: { readonly seed: number; readonly overrides: Partial<BrokerConfig> } | undefined;
  /** A topic that combines all features. */
  readonly combined: CombinedPlan | undefined;
  /** Enables the authorizer. */
  readonly users: UsersPlan | undefined;
  /** Requires SASL. Only without {@link users}, who authenticate with certificates. */
  readonly hasLogins: boolean;
  /** A group with members of both protocols. */
  readonly fleet: FleetPlan | undefined;
  /** A share group. */
  readonly queues: QueuePlan | undefined;
  readonly kafkajs: KafkajsPlan | undefined;
  /** Consumers with fetch sessions and racks. */
  readonly fetch: FetchPlan | undefined;
  /** A topic and a group that come from another cluster. */
  readonly mirror: MirrorPlan | undefined;
}

/** How many brokers may have lost or corrupt data at a time: a minority of every group. */
export function minorityOf({ voters, replicationFactor }: ClusterPlan): number {
  return Math.floor((Math.min(voters.length, replicationFactor) - 1) / 2);
}

/** The fault `groupChurn` adds members up to this number. */
export const CHURNED_MEMBERS_MAX = 5;

const KIB = 1024;
/** The share of runs that have a calm period. */
const LONG_RUNS = 0.14;
/** The share of clusters with five metadata voters that also use replication factor 5. */
const FIVE_REPLICAS = 0.7;
/** Background work dominates a calm cluster, so long runs slow all of it down by about the same factor. */
const SLOW_BEAT = {
  'raft.election.timeout.ms': '4000',
  'raft.heartbeat.interval.ms': '1000',
  'raft.liveness.timeout.ms': '4000',
  'scrub.interval.ms': '30000',
  'log.retention.check.interval.ms': '5000',
  'offsets.retention.check.interval.ms': '5000',
};
/** Runs with a calm period have a short busy period. */
const LONG_RUN_CHAOS_MS = 2_500;
/** Long enough for a leader to time out, be replaced, and return. */
const ELECTIONS_MS = 4_000;

export function drawPlan(seed: number): ClusterPlan {
  const draw = drawsOf(seed);
  const brokers = draw('brokers').pick([1, 3, 3, 3, 3, 4, 5]);
  const voters = brokers === 5 && draw('voters').chance(0.5) ? 5 : Math.min(3, brokers);
  const replicationFactor = voters === 5 && draw('replicationFactor').chance(FIVE_REPLICAS) ? 5 : Math.min(3, brokers);
  const electionMs = draw('electionMs').pick([300, 1_000]);
  const heartbeatMs = draw('heartbeatMs').pick([50, 100]);
  const segmentBytes = KIB * draw('segmentBytes').pick([128, 256]);
  const drift = draw('drift').pick([0, 0, 0.001, 0.1, 0.5]);
  const isLong = draw('isLong').chance(LONG_RUNS);
  const chaosFromStart = draw('chaosFromStart').chance(0.25);
  const largeRecordBytes = KIB * draw('largeRecordBytes').pick([0, 0, 0, 100, 500, 1_800]);
  const hasWalDir = draw('hasWalDir').chance(0.25);
  const lake = drawLake(draw, isLong);
  const backup = drawBackup(draw);
  const faults = [
    ...drawFaults(draw, FAULTS),
    ...(hasWalDir ? drawFaults(draw, VOLUME_FAULTS) : []),
    ...(lake === undefined ? [] : drawLakeFaults(draw, lake)),
  ];
  const users = drawUsers(draw, { isHealthyAtFirst: !chaosFromStart && !faults.includes('upgrade'), largeRecordBytes });
  const hasLogins = users === undefined && draw('hasLogins').chance(0.2);
  const hasQuota = users?.quota !== undefined;
  const combined = hasQuota
    ? undefined
    : drawCombined(draw, { hasLake: lake !== undefined, hasBackup: backup !== undefined, isLong });
  const compaction = drawCompaction(draw);
  const fleet = drawFleet(draw, isLong ? Number(SLOW_BEAT['raft.election.timeout.ms']) : electionMs);
  const fetch = drawFetch(draw, brokers);
  const queues = drawQueues(draw);
  const tier = backup && drawTier(draw);
  const mirror =
    isLong || faults.includes('upgrade') || !draw('mirror').chance(0.15)
      ? undefined
      : drawMirror(draw, { hasQueues: queues !== undefined, hasTier: tier !== undefined });
  // Delayed jobs must become due, and promotions must end, while the faults last.
  const busyMs =
    queues?.delays || mirror ? 6_000 : draw('busyMs').pick([800, 1_500, 1_500, 2_500, 2_500, 3_500, 6_000]);
  // An old leader's responses only become stale once a new one is elected.
  const chaosMs = faults.includes('pauseIsolated') ? Math.max(busyMs, ELECTIONS_MS) : busyMs;
  const holdsFault = draw('holdsFault').chance(0.4);
  const memberBytes = draw('memberBytes').pick([0, 0, 0, 20_000, 700_000]);
  const newProducers = draw('newProducers').pick([0, 0, 0.5]);
  // Large members and many producers would reach the lowered limits by themselves.
  const endsCarelessly = !holdsFault && memberBytes === 0 && newProducers === 0 && draw('careless').chance(0.3);
  const mayEndWithLargeData = !holdsFault && !endsCarelessly && !isLong && !hasQuota;
  const endsWithLargeData = mayEndWithLargeData && (backup !== undefined || draw('largeData').chance(0.4));
  // The interrupted copy must not lose its follower to a reassignment.
  const keepsPlaces = endsWithLargeData && backup === undefined;
  return {
    brokers,
    voters: Array.from({ length: voters }, (_, at) => at + 1),
    replicationFactor,
    properties: {
      'auto.create.topics.enable': 'false',
      'offsets.topic.num.partitions': `${draw('offsets.topic.num.partitions').pick([1, 2])}`,
      'transaction.state.log.num.partitions': '2',
      'group.initial.rebalance.delay.ms': `${draw('group.initial.rebalance.delay.ms').pick([0, 100])}`,
      'group.min.session.timeout.ms': '100',
      'raft.election.timeout.ms': `${electionMs}`,
      'raft.heartbeat.interval.ms': `${heartbeatMs}`,
      'raft.liveness.timeout.ms': `${Math.max(3 * heartbeatMs, electionMs)}`,
      'raft.disk.stall.limit.ms': `${draw('raft.disk.stall.limit.ms').pick([500, 3_000])}`,
      'replica.lag.time.max.ms': `${draw('replica.lag.time.max.ms').pick([1_000, 10_000])}`,
      'min.insync.replicas': `${Math.min(draw('min.insync.replicas').pick([1, 1, 2]), brokers)}`,
      'log.segment.bytes': `${KIB * draw('log.segment.bytes').pick([8, 64, 1_024])}`,
      'log.retention.check.interval.ms': '1000',
      'scrub.interval.ms': '5000',
      'offsets.retention.check.interval.ms': '1000',
      'disk.free.min.bytes': `${64 * KIB}`,
      'shutdown.transfer.timeout.ms': '1000',
      'auto.replace.after.ms': electionMs === 300 && !keepsPlaces ? '3000' : '900000',
      'auto.rebalance.enable': `${!keepsPlaces}`,
      'default.replication.factor': `${replicationFactor}`,
      'offsets.topic.replication.factor': `${replicationFactor}`,
      'transaction.state.log.replication.factor': `${replicationFactor}`,
      'disk.reserve.bytes': `${KIB * draw('disk.reserve.bytes').pick([0, 0, 128])}`,
      'message.max.bytes': `${2_000 * KIB}`,
      ...(hasWalDir && !faults.includes('moveWal') && { 'wal.dir': 'wal' }),
      ...(isLong && SLOW_BEAT),
      ...(endsCarelessly && CARELESS_PROPERTIES),
      ...(hasLogins && LOGIN_PROPERTIES),
      // The bytes of gzip and zstd depend on the version of Node.
      ...(draw('hasCodec').chance(0.15) && {
        'compression.type': draw('codec').pick(['snappy', 'lz4', 'uncompressed']),
      }),
      ...(fleet && fleetProperties(fleet)),
      ...(queues && { 'group.share.partition.max.waiting.records': `${queues.waitingMax}` }),
      ...fetch?.properties,
    },
    overrides: {
      'wal.segment.bytes': segmentBytes,
      'wal.max.bytes': segmentBytes * draw('wal.max.bytes').pick([6, 16]),
      'log.tail.cache.bytes': KIB * draw('log.tail.cache.bytes').pick([16, 256, 4_096]),
      'raft.group.max.uncommitted.bytes': KIB * draw('raft.group.max.uncommitted.bytes').pick([32, 1_024]),
      'connection.max.in.flight.requests': draw('connection.max.in.flight.requests').pick([2, 256]),
      'connection.max.buffered.response.bytes': KIB * draw('connection.max.buffered.response.bytes').pick([16, 8_192]),
      'queued.max.request.bytes': KIB * draw('queued.max.request.bytes').pick([128, 4_096]),
      'fetch.max.buffered.bytes': KIB * draw('fetch.max.buffered.bytes').pick([32, 4_096]),
      'raft.max.uncommitted.bytes': KIB * draw('raft.max.uncommitted.bytes').pick([64, 4_096]),
      ...(endsWithLargeData && SLOW_CLEANER),
    },
    latencyScale: draw('latencyScale').pick([1, 1, 5, 20]),
    budgetBytes: draw('budgetBytes').pick([64 * KIB, 2_048 * KIB]),
    faults: faults.filter((fault) => fault !== 'crowdedDisks' || (combined ?? compaction) !== undefined),
    endsCarelessly,
    endsWithLargeData,
    budgets: drawBudgets(draw, endsWithLargeData),
    kept: drawKept(draw, isLong),
    heldFault: holdsFault ? draw('heldFault').pick(HELD_FAULT_NAMES) : undefined,
    faultEveryMs: draw('faultEveryMs').pick([80, 200, 500]),
    chaosMs: isLong ? Math.min(chaosMs, LONG_RUN_CHAOS_MS) : chaosMs,
    calmMs: isLong ? draw('calmMs').between(240_000, 900_000) : 0,
    chaosFromStart,
    settlesFirst: !chaosFromStart && draw('settlesFirst').chance(0.6),
    leavesMinorityBroken: brokers >= 3 && draw('leavesMinorityBroken').chance(0.25),
    topics: draw('topics').between(1, 2),
    partitions: draw('partitions').between(1, 3),
    recordBytesMax: draw('recordBytesMax').pick([100, 1_000, 6_000]),
    senderPaceMs: draw('senderPaceMs').pick([15, 40, 120]),
    requestTimeoutMs: draw('requestTimeoutMs').pick([400, 1_500]),
    groupMembers: draw('groupMembers').pick([0, 2, 3]),
    hasStaticMembers: draw('hasStaticMembers').chance(0.4),
    compresses: draw('compresses').chance(0.4),
    trims: draw('trims').chance(0.4) || faults.includes('deleteRecords') || faults.includes('deleteUnexported'),
    clockRates: Array.from({ length: brokers }, (_, at) => 1 + drift * (2 * draw(`clockRate${at}`).next() - 1)),
    commitNoteBytes: draw('commitNoteBytes').pick([0, 0, 1_500]),
    newProducers,
    largeRecordBytes,
    memberBytes,
    hasRegistry: draw('hasRegistry').chance(0.35),
    lake,
    backup,
    tier,
    transactions:
      !hasQuota && draw('transactions').chance(0.33) ? { seed: draw('transactions.seed').uint32() } : undefined,
    // Beside a lake or a backup, only the combined topic is compacted.
    compaction: (lake ?? backup ?? combined) === undefined ? compaction : undefined,
    combined,
    users,
    hasLogins,
    fleet,
    queues,
    kafkajs: drawKafkajs(draw),
    fetch,
    mirror,
  };
}

function drawCompaction(draw: Draw): ClusterPlan['compaction'] {
  const isCompacting = draw('compaction.isCompacting').chance(0.6);
  const overrides = {
    'log.cleaner.backoff.ms': draw('compaction.log.cleaner.backoff.ms').pick([50, 300]),
    // Room for few keys, or for all.
    'log.cleaner.dedupe.buffer.size': draw('compaction.log.cleaner.dedupe.buffer.size').pick([1, 100_000]),
    'log.cleaner.io.max.bytes.per.second': draw('compaction.log.cleaner.io.max.bytes.per.second').pick([
      20_000, 10_000_000,
    ]),
  };
  return isCompacting ? { seed: draw('compaction.seed').below(2 ** 31), overrides } : undefined;
}
