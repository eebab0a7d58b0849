/** The dependencies of handlers. Created once per broker by server/client-front.ts. */

import type { RaftGroups } from '../../raft/raft-group.ts';
import type { Clock, Timers } from '../../std/environment.ts';
import { Histogram } from '../../std/histogram.ts';
import type { Log } from '../../std/log.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { TopicImage } from '../cluster/metadata/metadata-image.ts';
import type { PreferredLeaders } from '../cluster/placement/preferred-leaders.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { MemoryBudget } from '../network/memory-budget.ts';
import type { AuditLog } from '../security/audit-log.ts';
import type { FetchSessions } from './fetch/fetch-sessions.ts';

/** For metrics. */
export class RecordCounters {
  recordsIn = 0;
  recordBytesIn = 0;
  recordBytesOut = 0;
  /** The part of `recordBytesOut` that followers served. */
  followerBytesOut = 0;
  /** Partitions for which a consumer was sent to a follower. */
  redirects = 0;
  incrementalFetches = 0;
  /** Excludes the wait for new records. */
  readonly fetchDurationMs = new Histogram();
}

export interface HandlerServices {
  readonly cluster: Cluster;
  readonly raft: RaftGroups;
  readonly elections: Pick<PreferredLeaders, 'elect'>;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly records: RecordCounters;
  readonly fetchSessions: FetchSessions;
  readonly audit: AuditLog;
  readonly log: Log;
  /** Unsent response bytes across all connections. */
  readonly responseMemory: MemoryBudget;
  /** Why the whole cluster is rejecting writes; undefined if it accepts them. */
  recordRefusal(): string | undefined;
  /** Why the topic must not grow to `count` partitions, if it must not. */
  readonly refuseGrowth?:
    | ((topic: TopicImage, count: number, isDryRun: boolean) => Promise<string | undefined>)
    | undefined;
  /** Space on the data directory's file system. */
  space(): Promise<{ freeBytes: number; totalBytes: number }>;
}
