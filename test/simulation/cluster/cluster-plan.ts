/**
 * The plan that a seed draws before its run: cluster, properties, clients, and the kinds and rate of faults. Seeds thus
 * differ in kind and not only in order (swarm testing).
 */
import type { BrokerConfig } from '../../../src/broker/config/broker-config.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { fleetProperties } from '../consumers/consumer-fleet.ts';
import { drawFleet, type FleetPlan } from '../consumers/fleet-plan.ts';
import { type BackupPlan, drawBackup } from './backup-plan.ts';
import { type CombinedPlan, drawCombined } from './combined/combined-plan.ts';
import { drawFetch, type FetchPlan } from './fetch/fetch-plan.ts';
import { drawKafkajs, type KafkajsPlan } from './kafkajs/kafkajs-plan.ts';
import { drawLake, LAKE_FAULTS, type LakePlan } from './lake-plan.ts';
import { LOGIN_PROPERTIES } from './simulated-login.ts';
import { drawTier, type TierPlan } from './tier-plan.ts';
import { drawUsers, type UsersPlan } from './users-plan.ts';

const FAULTS = [
  'kill',
  'powerLoss',
  'killInDiskOperation',
  'gracefulRestart',
  'allDown',
  'pause',
  'breakLink',
  'isolate',
  'isolateFromPeers',
  'blockOneWay',
  'blockClients',
  'breakConnections',
  'slowDisk',
  'stalledDisk',
  'failedDisk',
  'clockJump',
  'transferLeadership',
  'recreateTopic',
  'addPartitions',
  'groupChurn',
  'wipe',
] as const;
/** Drawn separately, so that existing seeds keep their plans. */
const LATER_FAULTS = [
  'damageWal',
  'fullDisk',
  'pauseIsolated',
  'killAtFailpoint',
  'killOnCommit',
  'killOnGeneration',
  'cutLeader',
  'amnesia',
  'reassign',
  'damageFiles',
  'staleSectors',
  'misdirectedWrites',
  'corruptWire',
  'longSlowDisk',
  'recreateIsolated',
  'deleteRecords',
] as const;
/** Drawn after the rest of the plan. */
const LATEST_FAULTS = ['loseFiles', 'muteChannel'] as const;
/** Drawn after those. */
const OPERATIONS = ['upgrade', 'daysPass'] as const;
/** Operator mistakes, drawn after those. */
const MISTAKES = ['copyNodeId'] as const;
/** All disks are left so little room that background work can fill them. */
const CROWDING = ['crowdedDisks'] as const;
/** Some reads are so slow that their result is obsolete when they return. */
const OVERTAKING = ['slowReads'] as const;
/** For brokers with `wal.dir`. With `moveWal`, they start without it. */
const VOLUME_FAULTS = ['fullWalDisk', 'wrongVolumes', 'staleData', 'moveWal'] as const;
export const CLUSTER_FAULTS = [
  ...FAULTS,
  ...LATER_FAULTS,
  ...LATEST_FAULTS,
  ...OPERATIONS,
  ...MISTAKES,
  ...CROWDING,
  ...OVERTAKING,
  ...VOLUME_FAULTS,
  ...LAKE_FAULTS,
] as const;
export type ClusterFault = (typeof CLUSTER_FAULTS)[number];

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
  readonly kafkajs: KafkajsPlan | undefined;
  /** Consumers with fetch sessions and racks. */
  readonly fetch: FetchPlan | undefined;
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

export function drawPlan(random: SeededRandom, hasWalDir = false): ClusterPlan {
  const brokers = random.pick([1, 3, 3, 3, 3, 4, 5]);
  const voters = Array.from(
    { length: brokers === 1 ? 1 : brokers === 5 && random.chance(0.5) ? 5 : 3 },
    (_, i) => i + 1,
  );
  const electionMs = random.pick([300, 1_000]);
  const heartbeatMs = random.pick([50, 100]);
  const segmentBytes = KIB * random.pick([128, 256]);
  const faults = FAULTS.filter(() => random.chance(0.35));
  const plan = {
    brokers,
    voters,
    properties: {
      'auto.create.topics.enable': 'false',
      'offsets.topic.num.partitions': `${random.pick([1, 2])}`,
      'transaction.state.log.num.partitions': '2',
      'group.initial.rebalance.delay.ms': `${random.pick([0, 100])}`,
      'group.min.session.timeout.ms': '100',
      'raft.election.timeout.ms': `${electionMs}`,
      'raft.heartbeat.interval.ms': `${heartbeatMs}`,
      'raft.liveness.timeout.ms': `${Math.max(3 * heartbeatMs, electionMs)}`,
      'raft.disk.stall.limit.ms': `${random.pick([500, 3_000])}`,
      'replica.lag.time.max.ms': `${random.pick([1_000, 10_000])}`,
      'min.insync.replicas': `${Math.min(random.pick([1, 1, 2]), brokers)}`,
      'log.retention.check.interval.ms': '1000',
      'scrub.interval.ms': '5000',
      'offsets.retention.check.interval.ms': '1000',
      'disk.free.min.bytes': `${64 * KIB}`,
      'shutdown.transfer.timeout.ms': '1000',
      'auto.replace.after.ms': electionMs === 300 ? '3000' : '900000',
    },
    overrides: {
      'wal.segment.bytes': segmentBytes,
      'wal.max.bytes': segmentBytes * random.pick([6, 16]),
      'log.tail.cache.bytes': KIB * random.pick([16, 256, 4_096]),
      'log.segment.bytes': KIB * random.pick([8, 64, 1_024]),
      'raft.group.max.uncommitted.bytes': KIB * random.pick([32, 1_024]),
      'connection.max.in.flight.requests': random.pick([2, 256]),
      'connection.max.buffered.response.bytes': KIB * random.pick([16, 8_192]),
      'queued.max.request.bytes': KIB * random.pick([128, 4_096]),
      'fetch.max.buffered.bytes': KIB * random.pick([32, 4_096]),
      'raft.max.uncommitted.bytes': KIB * random.pick([64, 4_096]),
    },
    latencyScale: random.pick([1, 1, 5, 20]),
    budgetBytes: random.pick([64 * KIB, 2_048 * KIB]),
    faults,
    faultEveryMs: random.pick([80, 200, 500]),
    chaosMs: random.pick([800, 1_500, 1_500, 2_500, 2_500, 3_500, 6_000]),
    calmMs: 0,
    chaosFromStart: random.chance(0.25),
    leavesMinorityBroken: brokers >= 3 && random.chance(0.25),
    topics: random.between(1, 2),
    partitions: random.between(1, 3),
    recordBytesMax: random.pick([100, 1_000, 6_000]),
    senderPaceMs: random.pick([15, 40, 120]),
    requestTimeoutMs: random.pick([400, 1_500]),
    groupMembers: random.pick([0, 2, 3]),
  };
  const laterFaults = LATER_FAULTS.filter(() => random.chance(0.3));
  const drift = random.pick([0, 0, 0.001, 0.1, 0.5]);
  const isLong = random.chance(LONG_RUNS);
  // An old leader's responses only become stale once a new one is elected.
  const chaosMs = laterFaults.includes('pauseIsolated') ? Math.max(plan.chaosMs, ELECTIONS_MS) : plan.chaosMs;
  const calmMs = isLong ? random.between(240_000, 900_000) : 0;
  const hasStaticMembers = random.chance(0.4);
  const compresses = random.chance(0.4);
  const trims = random.chance(0.4) || laterFaults.includes('deleteRecords');
  const clockRates = Array.from({ length: brokers }, () => 1 + drift * (2 * random.next() - 1));
  const replicationFactor = voters.length === 5 && random.chance(FIVE_REPLICAS) ? 5 : Math.min(3, brokers);
  const latestFaults = LATEST_FAULTS.filter(() => random.chance(0.3));
  const reserveBytes = KIB * random.pick([0, 0, 128]);
  const commitNoteBytes = random.pick([0, 0, 1_500]);
  const newProducers = random.pick([0, 0, 0.5]);
  const operations = OPERATIONS.filter(() => random.chance(0.3));
  const largeRecordBytes = KIB * random.pick([0, 0, 0, 100, 500, 1_800]);
  const memberBytes = random.pick([0, 0, 0, 20_000, 700_000]);
  const mistakes = MISTAKES.filter(() => random.chance(0.3));
  const lake = drawLake(random.fork());
  const backup = drawBackup(random.fork());
  const tier = drawTier(random.fork());
  const compaction = drawCompaction(random.fork());
  const users = drawUsers(random.fork(), {
    isHealthyAtFirst: !plan.chaosFromStart && !operations.includes('upgrade'),
    largeRecordBytes,
  });
  const hasLogins = random.chance(0.2) && users === undefined;
  const transactions = drawTransactions(random.fork());
  const kafkajs = drawKafkajs(random.fork());
  const drawn = drawCombined(random.fork(), { hasLake: lake !== undefined, hasBackup: backup !== undefined, isLong });
  const combined = users?.quota === undefined ? drawn : undefined;
  const crowding = CROWDING.filter(() => random.chance(0.4) && (combined ?? compaction) !== undefined);
  const settlesFirst = random.chance(0.6) && !plan.chaosFromStart;
  const overtaking = OVERTAKING.filter(() => random.chance(0.3));
  const volumeFaults = VOLUME_FAULTS.filter(() => hasWalDir && random.chance(0.5));
  // The bytes of gzip and zstd depend on the version of Node.
  const codec = random.chance(0.15) ? random.pick(['snappy', 'lz4', 'uncompressed']) : undefined;
  const fleet = drawFleet(random.fork(), isLong ? Number(SLOW_BEAT['raft.election.timeout.ms']) : electionMs);
  const fetch = drawFetch(random.fork(), brokers);
  return {
    ...plan,
    settlesFirst,
    replicationFactor,
    faults: [
      ...faults,
      ...laterFaults,
      ...latestFaults,
      ...operations,
      ...mistakes,
      ...crowding,
      ...overtaking,
      ...volumeFaults,
      ...(lake?.faults ?? []),
    ],
    properties: {
      ...plan.properties,
      ...fetch?.properties,
      'default.replication.factor': `${replicationFactor}`,
      'offsets.topic.replication.factor': `${replicationFactor}`,
      'transaction.state.log.replication.factor': `${replicationFactor}`,
      'disk.reserve.bytes': `${reserveBytes}`,
      'message.max.bytes': `${2_000 * KIB}`,
      ...(hasWalDir && !volumeFaults.includes('moveWal') ? { 'wal.dir': 'wal' } : {}),
      ...(isLong ? SLOW_BEAT : {}),
      ...(hasLogins ? LOGIN_PROPERTIES : {}),
      ...(codec && { 'compression.type': codec }),
      ...(fleet && fleetProperties(fleet)),
    },
    chaosMs: isLong ? Math.min(chaosMs, LONG_RUN_CHAOS_MS) : chaosMs,
    calmMs,
    hasStaticMembers,
    compresses,
    trims: trims || lake?.faults.includes('deleteUnexported') === true,
    clockRates,
    commitNoteBytes,
    newProducers,
    largeRecordBytes,
    memberBytes,
    lake: lake && (isLong ? withRareCommits(lake.lake) : lake.lake),
    backup,
    tier: backup && tier,
    // Beside a lake or a backup, only the combined topic is compacted.
    compaction: lake === undefined && backup === undefined && combined === undefined ? compaction : undefined,
    combined,
    users,
    hasLogins,
    fleet,
    transactions: users?.quota === undefined ? transactions : undefined,
    kafkajs,
    fetch,
  };
}

/** The last quarter of each thousand. A random draw would change the seeds that canaries record. */
export function hasTwoVolumes(seed: number): boolean {
  return seed % 1_000 >= 750;
}

/** Chosen by number for the same reason. */
export function hasRegistry(seed: number): boolean {
  return seed % 1_000 >= 400 && !hasTwoVolumes(seed);
}

/** Each commit rewrites a list of all snapshots: thousands of them would take all the time of a long run. */
function withRareCommits(lake: LakePlan): LakePlan {
  const intervalMs = 10 * Number(lake.topicConfigs['iceberg.commit.interval.ms']);
  return { ...lake, topicConfigs: { ...lake.topicConfigs, 'iceberg.commit.interval.ms': `${intervalMs}` } };
}

function drawTransactions(random: SeededRandom): ClusterPlan['transactions'] {
  const isTransactional = random.chance(0.33);
  return isTransactional ? { seed: random.below(2 ** 31) } : undefined;
}

function drawCompaction(random: SeededRandom): ClusterPlan['compaction'] {
  const isCompacting = random.chance(0.6);
  const overrides = {
    'log.cleaner.backoff.ms': random.pick([50, 300]),
    // Room for few keys, or for all.
    'log.cleaner.dedupe.buffer.size': random.pick([1, 100_000]),
    'log.cleaner.io.max.bytes.per.second': random.pick([20_000, 10_000_000]),
  };
  return isCompacting ? { seed: random.below(2 ** 31), overrides } : undefined;
}
