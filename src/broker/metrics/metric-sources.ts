/** Where metrics are read from: plain counters that the parts of the broker keep anyway. */

import type { Finding } from '../../admin-api/finding.ts';
import type { RaftDriverMetrics } from '../../raft/driver/raft-driver-metrics.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { HistogramView } from '../../std/histogram.ts';
import type { MemoryPool } from '../../std/memory-pool.ts';
import type { ListenerCertificate } from '../../std/network.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { GatewayMetrics } from '../gateway/gateway-metrics.ts';
import type { RecordCounters } from '../handlers/handler-services.ts';
import type { CleanerMetrics, WaitingReplica } from '../partition/compaction/log-cleaner.ts';
import type { ProducerBudget } from '../partition/producer-budget.ts';
import type { ScrubMetrics } from '../partition/scrub/scrubber.ts';
import type { ClientQuotas } from '../security/client-quotas.ts';
import type { DenialMetrics } from './denial-metrics.ts';
import type { LoginMetrics } from './login-metrics.ts';
import type { RequestMetrics } from './request-metrics.ts';

/** What the WAL counts (the broker does not import it). */
export interface WalCounters {
  readonly flushes: number;
  readonly flushedBytes: number;
  readonly flushedFrames: number;
  readonly segments: number;
  readonly segmentsReused: number;
  readonly bytesInUse: number;
  readonly bytesLimit: number;
}

/** Facts about this process and its disk. */
export interface ProcessFacts {
  readonly residentBytes: number;
  readonly heapUsedBytes: number;
  readonly externalBytes: number;
  readonly unaccountedBytes: number;
  readonly cpuSeconds: number;
  /** Absent where lines of the log can not be lost. */
  readonly logLinesDropped?: number;
  readonly isLogBlocked?: boolean;
  /** Since 1970. */
  readonly startTimeSeconds?: number;
  /** Files and connections that may be open. */
  readonly descriptorsMax?: number;
  /** Those that are; takes longer with each. Undefined where the machine does not say. */
  openDescriptors?(): number | undefined;
  /** Delays of the event loop. */
  readonly eventLoopDelayMs: HistogramView;
}

export interface DiskFacts {
  readonly freeBytes: number;
  readonly totalBytes: number;
  readonly refusesProduce: boolean;
}

/** The search for damage in partition files, and its repair. */
export interface ScrubFacts {
  readonly metrics: ScrubMetrics;
  /** Replicas with damage that is not repaired yet. */
  readonly damagedReplicas: number;
  /** Milliseconds since the last complete pass, or since the start. */
  readonly ageMs: number;
}

/** Compaction of topics. */
export interface CleanerFacts {
  readonly metrics: CleanerMetrics;
  readonly behindMs: number;
  readonly waitingForRoom: readonly WaitingReplica[];
}

/** See ClusterTime. */
export interface ClusterTimeFacts {
  disagreementMs(): number;
  ownOffsetMs(): number | undefined;
}

/** Where clients come in. */
export interface ListenerSources {
  /** Of the listeners with TLS, now. */
  readonly certificates: readonly { readonly listener: string; readonly certificate: ListenerCertificate }[];
  readonly arrivals: {
    readonly handshakesDone: number;
    readonly handshakesFailed: number;
    readonly waitingCount: number;
  };
  /** Those that other machines reach and that ask nobody who he is. */
  readonly openCount: number;
  wallMs(): number;
}

type Counted =
  | 'slowFlushes'
  | 'commits'
  | 'slowCommits'
  | 'stalls'
  | 'linksBroken'
  | 'damageFound'
  | 'connectionsRefused'
  | 'unprotectedProduces'
  | 'logLinesDropped';

/** Events within some time; what is absent did not happen. */
export interface Activity {
  readonly counts: Readonly<Partial<Record<Counted, number>>>;
  /** Batches that were refused for good, by the name of the error. */
  readonly produceErrors: Readonly<Record<string, number>>;
}

/** What there is from the first moment of a broker on. */
export interface ProcessSources {
  process(): ProcessFacts;
  disk(): DiskFacts;
  isReady(): boolean;
}

export interface MetricSources extends ProcessSources {
  findProblemsInSteps(): Iterable<readonly Finding[]>;
  readonly requests: RequestMetrics;
  readonly logins: LoginMetrics;
  readonly listeners: ListenerSources;
  readonly denials: DenialMetrics;
  readonly quotas: Pick<ClientQuotas, 'waitedMs'>;
  readonly records: RecordCounters;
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
  /** Of any broker, as this one was told. */
  isDiskFull(broker: BrokerId): boolean;
  isDiskStalled(): boolean;
  lastMinute(): Activity;
  /** Undefined until there are partitions. */
  scrub(): ScrubFacts | undefined;
  cleaner(): CleanerFacts | undefined;
  readonly producerBudget?: Pick<ProducerBudget, 'count' | 'limit' | 'crowding'> | undefined;
  /** Replicas that lost something to a damaged disk and are not repaired yet. */
  barredReplicas(): number;
  /** Replicas that may have forgotten a vote and got a successor since the start. */
  replacedReplicas(): number;
  readonly time: ClusterTimeFacts;
}
