/** The chaos scenarios. Each runs the full workload and all checks. */

import type { LakeKind } from './lake/chaos-lake.ts';
import { copyOverFullLink, fillAllLinks, slowOneNetwork } from './nemesis/bandwidth-faults.ts';
import { CARELESS_CONNECTIONS_MAX, killBesideCarelessClients } from './nemesis/careless-clients.ts';
import { jumpClocks } from './nemesis/clock-faults.ts';
import { stayAwayAndLead } from './nemesis/compaction-faults.ts';
import {
  dieAtSyscall,
  directedAmnesia,
  failDisk,
  flipBits,
  loseDirectory,
  losePower,
  slowDisk,
} from './nemesis/disk-faults.ts';
import { fillDisk, fillOneVolume, fullDisk } from './nemesis/full-disk.ts';
import { loseResponses, moveLeaders, restartGateway } from './nemesis/gateway-faults.ts';
import { growAndShrink } from './nemesis/grow-and-shrink.ts';
import { killHosts } from './nemesis/host-faults.ts';
import { harmExporter, harmServerAndBrokers, harmServerAndExporter } from './nemesis/lake-faults.ts';
import { sendLargeRequests } from './nemesis/large-requests.ts';
import {
  cutOneWayFrom,
  killAndSlowDisks,
  slowAllDisks,
  slowOneDisk,
  starveBroker,
  vanishHost,
} from './nemesis/lasting-faults.ts';
import { squeezeMemory } from './nemesis/memory-faults.ts';
import { COMPACTING, dieAtPoints, dieInCatchUp, dieInElection } from './nemesis/named-points.ts';
import type { NemesisContext } from './nemesis/nemesis.ts';
import {
  corruptLinks,
  cutOneWay,
  cutSomeLinks,
  delayLinks,
  harmPackets,
  isolateByRole,
  isolateClients,
  resetLinks,
  splitMajority,
} from './nemesis/network-faults.ts';
import {
  crashLoop,
  killAll,
  killByRole,
  loseQuorum,
  pauseByRole,
  rollingRestart,
  stallOften,
  startTwice,
} from './nemesis/process-faults.ts';
import { killWorkersAndBrokers } from './nemesis/queue-faults.ts';
import { losePowerWhenSaturated } from './nemesis/saturation.ts';
import { disturbSharedProducer } from './nemesis/shared-producer-faults.ts';
import { changeMembership, churnTopics, deleteRecords } from './nemesis/topic-faults.ts';
import { killAtSteps } from './nemesis/transaction-faults.ts';
import { interruptMove, mixUpVolumes, WAL_DIR } from './nemesis/volume-faults.ts';

export interface Scenario {
  readonly name: string;
  /** A one-line description. */
  readonly proves: string;
  readonly act: (context: NemesisContext) => Promise<void>;
  readonly nodes?: number;
  /** Runs the brokers under supervisors, without the shim or proxies. */
  readonly brokersPerHost?: number;
  /** Runs brokers under the shim. */
  readonly shim?: true;
  readonly journal?: true;
  readonly brokerLinks?: true;
  readonly clientLinks?: true;
  readonly heapMegabytes?: number;
  /** Uses network and mount namespaces. Needs root. */
  readonly namespaces?: true;
  /** Uses the packet forwarder. */
  readonly packets?: true;
  /** Control groups that limit memory. */
  readonly memoryLimits?: true;
  /** Adds a topic that is repeatedly deleted and recreated. */
  readonly churn?: true;
  /** Adds a topic with DeleteRecords calls. */
  readonly shrinking?: true;
  /** Transactions write to a plain and a compacted topic beside the load. */
  readonly transactional?: true;
  /** The topic is exported into a table, which is compared with it at the end. */
  readonly lake?: LakeKind;
  /** Uses tiered storage, with one second of local retention. */
  readonly isTiered?: true;
  /** Records of up to 8 kB instead of 256 bytes. */
  readonly hasLargeRecords?: true;
  readonly properties?: Readonly<Record<string, string>>;
  /** The kafkajs producers send ten times as often, so that faults meet sends in flight. */
  readonly isKafkajsBusy?: true;
  /** Requests and sessions get timeouts that outlast several slow flushes. */
  readonly hasPatientClients?: true;
  /** Every kafkajs client has the socket factory, without which it stays with a silent broker. */
  readonly usesSocketFactory?: true;
  /** Consumers commit as kafkajs does by default. `commitOffsets()` retries a lost coordinator for ten seconds. */
  readonly commitsOnce?: true;
  /** How much longer than other clients a kafkajs consumer may pause during a lasting fault. */
  readonly consumerAllowanceMs?: number;
  /** A send of kafkajs that rejects is a violation. */
  readonly failsNoSend?: true;
  /** A healthy run has no fault to take effect. */
  readonly isHealthy?: true;
}

/** Small segments and larger records, so that rolling, checkpoints and reuse happen every few seconds. */
const smallFiles = {
  properties: {
    'wal.segment.bytes': `${1 << 20}`,
    'wal.max.bytes': `${4 << 20}`,
    'log.segment.bytes': `${1 << 18}`,
  },
  hasLargeRecords: true,
} as const;

const links = { shim: true, brokerLinks: true } as const;
const power = { shim: true, journal: true } as const;
const transactional = {
  ...smallFiles,
  transactional: true,
  properties: { ...smallFiles.properties, 'log.cleaner.backoff.ms': '300', 'log.cleaner.dedupe.buffer.size': '1024' },
} as const;

const GATEWAY_SCENARIOS: readonly Scenario[] = [
  {
    name: 'gateway-kill',
    proves: 'kill -9 of the gateway of kafkajs producers: every send that resolved is stored',
    act: (context) => killByRole(context, ['gateway']),
  },
  {
    name: 'careless-clients',
    proves: 'Forgotten producers and a producer for each record lock nobody out and lose nothing, also through kills',
    act: killBesideCarelessClients,
    properties: { 'max.connections': `${CARELESS_CONNECTIONS_MAX}` },
  },
  {
    name: 'gateway-freeze',
    proves: 'A frozen gateway loses nothing, and writes no old batch after newer ones when it thaws',
    act: (context) => pauseByRole(context, ['gateway']),
  },
  {
    name: 'gateway-isolate',
    proves: 'A gateway that reaches its clients but no other broker loses and reorders nothing',
    act: (context) => isolateByRole(context, ['gateway']),
    ...links,
  },
  {
    name: 'gateway-restart',
    proves: 'A graceful restart of the gateway fails no send',
    act: restartGateway,
    failsNoSend: true,
  },
  {
    name: 'gateway-leader-moves',
    proves: 'Leaders and replicas that move behind a gateway fail no send',
    act: moveLeaders,
    failsNoSend: true,
  },
  {
    name: 'gateway-lost-responses',
    proves: 'Responses lost after the commit: no retry of kafkajs is taken for a duplicate of other records',
    act: loseResponses,
    ...links,
    clientLinks: true,
  },
];

const PROGRESS_SCENARIOS: readonly Scenario[] = [
  {
    name: 'progress-slow-disk',
    proves: 'Clients keep going while one disk takes seconds for each flush',
    act: slowOneDisk,
    shim: true,
  },
  {
    name: 'progress-slow-disks',
    proves: 'Clients keep going while all disks are slow',
    act: slowAllDisks,
    shim: true,
    hasPatientClients: true,
  },
  {
    name: 'progress-slow-election',
    proves: 'Brokers with slow disks take over from one that was killed',
    act: killAndSlowDisks,
    shim: true,
    hasPatientClients: true,
  },
  {
    name: 'progress-starved',
    proves: 'Clients keep going while one broker runs 5% of the time',
    act: starveBroker,
    commitsOnce: true,
  },
  {
    name: 'progress-vanished',
    proves: 'Clients keep going while a host is gone and has closed no connection',
    act: vanishHost,
    ...links,
    clientLinks: true,
    usesSocketFactory: true,
    commitsOnce: true,
  },
  {
    name: 'progress-one-way',
    proves: 'Clients keep going while a broker is cut off from both peers in one direction',
    act: (context) => cutOneWayFrom(context, 2),
    commitsOnce: true,
    ...links,
  },
  {
    name: 'progress-one-link',
    proves: 'Clients keep going while one direction between two brokers is cut',
    act: (context) => cutOneWayFrom(context, 1),
    ...links,
  },
];

/**
 * One call retries for about 11 s. The consumers catch its error and go on, so they repeat that for each of the four
 * partitions that they may have fetched.
 */
const KAFKAJS_RETRIES_MS = 4 * 11_000;

function withCommitOffsets({ commitsOnce: _, ...scenario }: Scenario): Scenario {
  return {
    ...scenario,
    name: `${scenario.name}-commits`,
    proves: `The same as ${scenario.name} with consumers that call commitOffsets(), which retries a lost coordinator`,
    consumerAllowanceMs: KAFKAJS_RETRIES_MS,
  };
}

export const SCENARIOS: readonly Scenario[] = [
  {
    name: 'healthy',
    proves: 'Without faults, nothing is lost, duplicated, reordered or rejected',
    act: (context) => context.sleep(context.remainingMs),
    isHealthy: true,
    failsNoSend: true,
  },
  {
    name: 'kill-leader',
    proves: 'kill -9 of a partition leader: others take over, nothing acknowledged is missing',
    act: (context) => killByRole(context, ['leader']),
  },
  {
    name: 'kill-follower',
    proves: 'kill -9 of a follower: no interruption beyond its own partitions',
    act: (context) => killByRole(context, ['follower']),
  },
  {
    name: 'kill-metadata-leader',
    proves: 'kill -9 of the controller: topics stay available',
    act: (context) => killByRole(context, ['metadata-leader']),
  },
  {
    name: 'kill-coordinator',
    proves: 'kill -9 of the group coordinator: committed offsets neither vanish nor go back',
    act: (context) => killByRole(context, ['coordinator']),
  },
  {
    name: 'kill-small-files',
    proves: 'kill -9 of anyone while WAL segments are reused and checkpoints are written all the time',
    act: (context) => killByRole(context, ['leader', 'follower', 'any']),
    ...smallFiles,
  },
  { name: 'kill-all', proves: 'kill -9 of all brokers at once, restarted in any order', act: killAll },
  {
    name: 'kill-host',
    proves: 'kill -9 of a whole host, of its supervisor or of one of its brokers: every partition stays writable',
    act: killHosts,
    nodes: 6,
    brokersPerHost: 2,
  },
  { name: 'no-quorum', proves: 'Without a majority nothing is acknowledged', act: loseQuorum },
  {
    name: 'pause',
    proves: 'A paused or stalled leader neither acknowledges writes nor serves stale reads when it resumes',
    act: (context) => pauseByRole(context, ['leader', 'coordinator', 'metadata-leader', 'any']),
  },
  {
    name: 'stalls',
    proves: 'Repeated event loop stalls of 0.2 to 2 s break no timing assumption',
    act: stallOften,
  },
  {
    name: 'rolling-restart',
    proves: 'A rolling restart fails no send',
    act: rollingRestart,
    failsNoSend: true,
  },
  { name: 'crash-loop', proves: 'kill -9 during recovery: recovery is idempotent', act: crashLoop },
  {
    name: 'started-twice',
    proves: 'Two containers with one volume: the second process is refused, and touches nothing',
    act: startTwice,
    namespaces: true,
  },
  {
    name: 'isolate',
    proves: 'An isolated broker steps down, and the others continue',
    act: (context) => isolateByRole(context, ['leader', 'metadata-leader', 'coordinator', 'any']),
    ...links,
  },
  {
    name: 'majority-minority',
    proves: 'Two of five brokers isolated: the majority continues, and the minority acknowledges nothing',
    act: splitMajority,
    nodes: 5,
    ...links,
  },
  { name: 'one-way', proves: 'A broker that can send and not receive, or the reverse', act: cutOneWay, ...links },
  {
    name: 'partial-links',
    proves: 'Single links cut: brokers that see each other only through others',
    act: cutSomeLinks,
    ...links,
  },
  { name: 'slow-network', proves: 'Delay and jitter, different in each direction', act: delayLinks, ...links },
  { name: 'corrupt-network', proves: 'Flipped bits between brokers reach no log', act: corruptLinks, ...links },
  {
    name: 'large-requests',
    proves: 'Brokers make progress while they all send each other many megabytes',
    act: sendLargeRequests,
  },
  { name: 'resets', proves: 'Connections between brokers reset at any moment', act: resetLinks, ...links },
  {
    name: 'packets',
    proves: 'Packets between brokers are dropped, duplicated, corrupted and reordered',
    act: harmPackets,
    shim: true,
    packets: true,
    namespaces: true,
  },
  {
    name: 'full-links',
    proves: 'Clients keep going beside a backfill that fills all links, and entries are sent once',
    act: fillAllLinks,
    shim: true,
    packets: true,
    namespaces: true,
  },
  {
    name: 'slow-link',
    proves: 'A broker whose network slows down hands its work over, once',
    act: slowOneNetwork,
    shim: true,
    packets: true,
    namespaces: true,
  },
  {
    name: 'snapshot-over-full-link',
    proves: 'An empty broker gets its replicas back over a link that the transfers fill',
    act: copyOverFullLink,
    shim: true,
    packets: true,
    namespaces: true,
    properties: smallFiles.properties,
  },
  {
    name: 'clients-from-leader',
    proves: 'Lost responses from a healthy leader: retries are not duplicated',
    act: isolateClients,
    clientLinks: true,
  },
  {
    name: 'power-loss',
    proves: 'Power loss on one, some or all brokers drops or tears unflushed writes, but no acknowledged record',
    act: losePower,
    ...power,
  },
  {
    name: 'power-loss-saturated',
    proves: 'Power loss while large batches stay in kept WAL segments, and while their holes are filled',
    act: losePowerWhenSaturated,
    ...smallFiles,
    ...power,
    properties: {
      ...smallFiles.properties,
      'log.segment.bytes': `${1 << 24}`,
      'log.retention.check.interval.ms': '500',
    },
  },
  {
    name: 'power-loss-small-files',
    proves: 'Power loss during constant WAL segment reuse and checkpoints',
    act: losePower,
    ...smallFiles,
    ...power,
  },
  {
    name: 'die-at-syscall',
    proves: 'Crashes around a flush or during a write, with and without power loss, also during recovery',
    act: dieAtSyscall,
    ...power,
  },
  {
    name: 'named-points',
    proves: 'Crashes before and after specific file operations, with and without power loss',
    act: dieAtPoints,
    ...smallFiles,
    ...power,
  },
  {
    name: 'die-in-catch-up',
    proves: 'The receiver and the sender crash during a snapshot transfer',
    act: dieInCatchUp,
    ...smallFiles,
    ...power,
  },
  {
    name: 'die-in-election',
    proves: 'A candidate crashes during an election',
    act: dieInElection,
  },
  {
    name: 'amnesia',
    proves: 'A broker that acknowledged, lost power and forms a majority with one that was paused meanwhile',
    act: directedAmnesia,
    ...power,
  },
  {
    name: 'disk-errors',
    proves: 'EIO from a flush or write: the broker stops and never acknowledges after it, also with power loss',
    act: failDisk,
    ...power,
  },
  {
    name: 'slow-disk',
    proves: 'Slow and stalled flushes: a broker whose disk stalls gives its leaderships away',
    act: slowDisk,
    shim: true,
  },
  {
    name: 'full-disk',
    proves: 'A broker recovers from a simulated full disk, with and without warning',
    act: fullDisk,
    shim: true,
  },
  {
    name: 'no-space',
    proves: 'A broker recovers from a real full file system, with and without warning',
    act: fillDisk,
    namespaces: true,
    hasLargeRecords: true,
    properties: {
      ...smallFiles.properties,
      'disk.free.min.bytes': `${32 << 20}`,
      'disk.reserve.bytes': `${4 << 20}`,
      // Check rarely, so that writes hit ENOSPC first.
      'disk.check.interval.ms': '3000',
    },
  },
  {
    name: 'wal-dir-no-space',
    proves: 'A broker with wal.dir recovers when either of its file systems is full',
    act: fillOneVolume,
    namespaces: true,
    hasLargeRecords: true,
    properties: {
      ...smallFiles.properties,
      ...WAL_DIR,
      'disk.free.min.bytes': `${32 << 20}`,
      'disk.reserve.bytes': `${4 << 20}`,
    },
  },
  {
    name: 'wal-dir-mix-ups',
    proves: 'A broker refuses a lost, swapped, foreign or old volume, and the fix that it names works',
    act: mixUpVolumes,
    ...smallFiles,
    properties: { ...smallFiles.properties, ...WAL_DIR },
  },
  {
    name: 'wal-dir-move',
    proves: 'Power loss with two volumes, also while the WAL moves to wal.dir, loses nothing',
    act: interruptMove,
    shim: true,
    journal: true,
    ...smallFiles,
    properties: { ...smallFiles.properties, ...WAL_DIR },
  },
  {
    name: 'bit-flips',
    proves: 'Flipped bits in any file of one broker are detected, repaired and never served',
    act: flipBits,
    ...smallFiles,
    // Corruption in unread data must be repaired before the replicas are compared.
    properties: { ...smallFiles.properties, 'scrub.interval.ms': '1000', 'scrub.bytes.per.second': `${64 * 2 ** 20}` },
  },
  {
    name: 'lost-directory',
    proves: 'A wiped broker rejoins with a new identity and is re-replicated',
    act: loseDirectory,
  },
  {
    name: 'membership',
    proves: 'Raft membership changes while other brokers are killed, paused or isolated',
    act: changeMembership,
    nodes: 5,
    ...links,
  },
  {
    name: 'grow-and-shrink',
    proves: 'From five brokers to three, to five and to three again, while brokers are killed, paused or cut off',
    act: growAndShrink,
    nodes: 5,
    ...links,
    ...smallFiles,
  },
  {
    name: 'topics',
    proves: 'A topic in use is deleted and recreated while brokers are killed and paused',
    act: churnTopics,
    churn: true,
    ...smallFiles,
  },
  {
    name: 'delete-records',
    proves: 'DeleteRecords while brokers are killed and paused: exactly the deleted records stay gone',
    act: deleteRecords,
    shrinking: true,
    ...smallFiles,
  },
  {
    name: 'shared-producer',
    proves: 'Kills, lost and late responses: 100 callers of a repaired producer have each record stored once, in order',
    act: disturbSharedProducer,
    clientLinks: true,
  },
  {
    name: 'shared-producer-transactions',
    proves: 'Kills, lost and late responses: 100 concurrent sends of a transaction are stored once, in order',
    act: (context) => disturbSharedProducer(context, true),
    clientLinks: true,
  },
  {
    name: 'queue',
    proves: 'kill -9 of workers and brokers: every good job is done, and every bad one has a dead letter',
    act: killWorkersAndBrokers,
  },
  {
    name: 'queue-scheduled',
    proves: 'kill -9 of workers and brokers: no delayed job is early or lost, and the jobs of a key run in order',
    act: (context) => killWorkersAndBrokers(context, true),
  },
  {
    name: 'txn-steps',
    proves: 'kill -9 of one or all brokers at each step of a transaction: it stays atomic and is not duplicated',
    act: killAtSteps,
    ...transactional,
  },
  {
    name: 'txn-pause',
    proves: 'Transactions stay atomic when a deposed coordinator or leader resumes',
    act: (context) => pauseByRole(context, ['transaction-coordinator', 'any']),
    ...transactional,
  },
  {
    name: 'txn-isolate',
    proves: 'A coordinator that clients reach and brokers do not decides nothing, and no transaction hangs',
    act: (context) => isolateByRole(context, ['transaction-coordinator', 'any']),
    ...transactional,
    ...links,
  },
  {
    name: 'txn-power-loss',
    proves: 'Power loss on one, some or all brokers: commits, their offsets and aborts are durable',
    act: losePower,
    ...transactional,
    ...power,
  },
  {
    name: 'compact-away',
    proves: 'A broker that was offline beyond tombstone retention resurrects no deleted key or aborted record',
    act: stayAwayAndLead,
    ...transactional,
  },
  {
    name: 'compact-points',
    proves: 'Crashes during compaction, with and without power loss: every key keeps its last value',
    act: (context) => dieAtPoints(context, COMPACTING),
    ...transactional,
    ...power,
  },
  {
    name: 'compact-lost-directory',
    proves: 'A wiped broker is re-replicated while its peers keep compacting',
    act: loseDirectory,
    ...transactional,
  },
  {
    name: 'lake-brokers',
    proves: 'The broker that exports a topic killed, paused and cut off: its table has each record once',
    act: harmExporter,
    lake: 'folder',
    ...links,
  },
  {
    name: 'lake-bucket',
    proves: 'Like lake-brokers, while the S3 server is killed and frozen',
    act: harmServerAndExporter,
    lake: 'bucket',
    ...links,
  },
  {
    name: 'lake-catalog',
    proves: 'Like lake-brokers, while the REST catalog is killed and frozen',
    act: harmServerAndExporter,
    lake: 'catalog',
    ...links,
  },
  {
    name: 'tiered',
    proves:
      'Brokers and the S3 server are killed and paused during tiered uploads and reads: no record is lost or duplicated',
    act: harmServerAndBrokers,
    isTiered: true,
    ...smallFiles,
  },
  {
    name: 'clocks',
    proves: 'Wall clocks that jump by up to 200 hours, differently on each broker',
    act: jumpClocks,
    shim: true,
  },
  {
    name: 'memory',
    proves: '96 MB heaps cause back-pressure, not crashes',
    act: async (context) => {
      await context.fault('small heap', context.cluster.ids, async () => {
        await context.sleep(context.remainingMs);
        return 'brokers ran with --max-old-space-size=96';
      });
    },
    heapMegabytes: 96,
  },
  {
    name: 'memory-pressure',
    proves: 'Memory pressure, up to an OOM kill, never causes wrong results',
    act: squeezeMemory,
    memoryLimits: true,
  },
  ...PROGRESS_SCENARIOS.flatMap((scenario) =>
    scenario.commitsOnce ? [scenario, withCommitOffsets(scenario)] : scenario,
  ),
  ...GATEWAY_SCENARIOS.flatMap((scenario): Scenario[] => [
    { ...scenario, isKafkajsBusy: true },
    {
      ...scenario,
      name: `${scenario.name}-5`,
      proves: `The same as ${scenario.name} on five brokers, where a gateway has no replica of some partitions`,
      nodes: 5,
      isKafkajsBusy: true,
    },
  ]),
  {
    name: 'mixed',
    proves: 'Everything above in random turns',
    act: async (context) => {
      const nemeses = [
        (turn: NemesisContext) => killByRole(turn, ['leader', 'any', 'metadata-leader', 'coordinator', 'gateway']),
        killAll,
        (turn: NemesisContext) => pauseByRole(turn, ['leader', 'any']),
        (turn: NemesisContext) => isolateByRole(turn, ['leader', 'any']),
        cutOneWay,
        resetLinks,
        losePower,
        dieAtSyscall,
        directedAmnesia,
        slowDisk,
        jumpClocks,
        rollingRestart,
      ];
      while (context.hasTime) await context.random.pick(nemeses)(context.within(context.random.between(4_000, 12_000)));
    },
    shim: true,
    journal: true,
    brokerLinks: true,
    ...smallFiles,
  },
];
