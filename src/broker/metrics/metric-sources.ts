/** The counters and state that metrics are read from. */

import type { Finding } from '../../admin-api/finding.ts';
import type { RaftDriverMetrics } from '../../raft/driver/raft-driver-metrics.ts';
import type { DegradedBy, RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { HistogramView } from '../../std/histogram.ts';
import type { LongWork } from '../../std/long-work.ts';
import type { MemoryPool } from '../../std/memory-pool.ts';
import type { ListenerCertificate } from '../../std/network.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { GatewayMetrics } from '../gateway/gateway-metrics.ts';
import type { FetchSessions } from '../handlers/fetch/fetch-sessions.ts';
import type { RecordCounters } from '../handlers/handler-services.ts';
import type { LimitMeter } from '../limits/limit-meter.ts';
import type { CleanerMetrics, WaitingReplica } from '../partition/compaction/log-cleaner.ts';
import type { BlockedRetention } from '../partition/future-timestamps.ts';
import type { Collector } from '../partition/kept/collector.ts';
import type { ProducerBudget } from '../partition/producers/producer-budget.ts';
import type { Recompressor } from '../partition/recompression/recompressor.ts';
import type { ScrubMetrics } from '../partition/scrub/scrubber.ts';
import type { ClientQuotas } from '../security/client-quotas.ts';
import type { DenialMetrics } from './denial-metrics.ts';
import type { LoginMetrics } from './login-metrics.ts';
import type { RequestMetrics } from './request-metrics.ts';

/** Declared here because the broker core does not import the WAL. */
export interface WalCounters {
  readonly flushes: number;
  readonly flushedBytes: number;
  readonly flushedFrames: number;
  readonly segments: number;
  readonly segmentsReused: number;
  readonly bytesInUse: number;
  readonly bytesLimit: number;
}

export interface ProcessFacts {
  readonly residentBytes: number;
  readonly heapUsedBytes: number;
  readonly externalBytes: number;
  readonly unaccountedBytes: number;
  readonly cpuSeconds: number;
  /** Absent if the log output cannot drop lines. */
  readonly logLinesDropped?: number;
  readonly isLogBlocked?: boolean;
  /** A sentence for each of the broker's directories that is not on a durable volume. */
  readonly volatileDirectories?: readonly string[];
  /** Unix time. */
  readonly startTimeSeconds?: number;
  readonly descriptorsMax?: number;
  /** Takes time linear in the count. Undefined if the OS does not report it. */
  openDescriptors?(): number | undefined;
  readonly eventLoopDelayMs: HistogramView;
}

export interface DiskFacts {
  readonly freeBytes: number;
  readonly totalBytes: number;
  readonly refusesProduce: boolean;
}

/** The volume of `wal.dir`. */
export interface WalDiskFacts extends DiskFacts {
  /** The WAL keeps to less than `wal.max.bytes`. */
  readonly isTooSmall: boolean;
  /** The other volume, that of `log.dirs`, does not complete writes. */
  readonly isDataStalled: boolean;
}

export interface ScrubFacts {
  readonly metrics: ScrubMetrics;
  /** Replicas with unrepaired corruption. */
  readonly damagedReplicas: number;
  /** Time since the last complete pass. An unfinished pass carries it across restarts. */
  readonly ageMs: number;
}

export interface CleanerFacts {
  readonly metrics: CleanerMetrics;
  readonly behindMs: number;
  readonly waitingForRoom: readonly WaitingReplica[];
  readonly work?: readonly LongWork[];
}

/** See ClusterTime. */
export interface ClusterTimeFacts {
  disagreementMs(): number;
  ownOffsetMs(): number | undefined;
}

export interface ListenerSources {
  /** The current certificates of the TLS listeners. */
  readonly certificates: readonly { readonly listener: string; readonly certificate: ListenerCertificate }[];
  readonly admission: {
    readonly handshakesDone: number;
    readonly handshakesFailed: number;
    readonly waitingCount: number;
  };
  /** Listeners that accept remote clients without authentication. */
  readonly openCount: number;
  wallMs(): number;
}

type Counted =
  | 'slowFlushes'
  | 'commits'
  | 'slowCommits'
  | 'slowDiskMs'
  | 'stalls'
  | 'linksBroken'
  | 'damageFound'
  | 'connectionsRefused'
  | 'unprotectedProduces'
  | 'logLinesDropped';

/** Event counts for a time window. A missing count is 0. */
export interface Activity {
  readonly counts: Readonly<Partial<Record<Counted, number>>>;
  /** Batches rejected with a non-retriable error, by error name. */
  readonly produceErrors: Readonly<Record<string, number>>;
}

/** Available from the very start, before the broker has joined its cluster. */
export interface ProcessSources {
  process(): ProcessFacts;
  /** The volume of the data directory. */
  disk(): DiskFacts;
  /** Undefined without `wal.dir`. */
  walDisk?(): WalDiskFacts | undefined;
  isReady(): boolean;
}

export interface MetricSources extends ProcessSources {
  /** Without the findings of `limits`. */
  findProblemsInSteps(): Iterable<readonly Finding[]>;
  readonly limits: readonly LimitMeter[];
  readonly requests: RequestMetrics;
  readonly logins: LoginMetrics;
  readonly listeners: ListenerSources;
  readonly denials: DenialMetrics;
  readonly quotas: Pick<ClientQuotas, 'waitedMs'>;
  readonly records: RecordCounters;
  readonly fetchSessions: Pick<FetchSessions, 'count' | 'partitionCount' | 'evictions' | 'refusals'>;
  readonly gateway: GatewayMetrics;
  readonly cluster: Cluster;
  readonly raft: RaftGroups;
  readonly driver: RaftDriverMetrics;
  /** Links to other brokers without TLS. */
  plaintextLinks(): number;
  /** Bounds of driver.commitCounts, in milliseconds. */
  readonly commitBoundsMs: readonly number[];
  readonly wal: WalCounters;
  readonly walFlush: HistogramView;
  readonly walBatch: HistogramView;
  memoryPools(): Iterable<MemoryPool>;
  /** As last reported to this broker. */
  isDiskFull(broker: BrokerId): boolean;
  isDiskStalled(): boolean;
  degradedBy(): DegradedBy | undefined;
  lastMinute(): Activity;
  /** Undefined until there are partitions. */
  readonly memoryShortage?: { readonly problem: string; readonly remedy: string } | undefined;
  blockedRetention?(): Iterable<BlockedRetention>;
  scrub(): ScrubFacts | undefined;
  cleaner(): CleanerFacts | undefined;
  readonly collector: Pick<Collector, 'batchBytes' | 'keptBytes' | 'deadBytes' | 'overdueBytes' | 'totals'>;
  readonly producerBudget?: Pick<ProducerBudget, 'count'> | undefined;
  readonly recompressor?: Pick<Recompressor, 'metrics' | 'waitingBytes' | 'behindMs' | 'recentFailure'> | undefined;
  /** The values in this broker's properties file. */
  readonly fileValues?: ReadonlyMap<string, string>;
  /** Quarantined replicas that are not yet repaired. */
  quarantinedReplicas(): number;
  /** Replicas replaced since startup because they may have forgotten a vote. */
  replacedReplicas(): number;
  readonly time: ClusterTimeFacts;
}
