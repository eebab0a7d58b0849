/** The dependencies of handlers. Created once per broker by server/client-front.ts. */

import type { RaftGroups } from '../../raft/raft-group.ts';
import type { Clock, Timers } from '../../std/environment.ts';
import type { Histogram } from '../../std/histogram.ts';
import type { Log } from '../../std/log.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { PreferredLeaders } from '../cluster/preferred-leaders.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { MemoryBudget } from '../network/memory-budget.ts';
import type { AuditLog } from '../security/audit-log.ts';

/** For metrics. */
export interface RecordCounters {
  recordsIn: number;
  recordBytesIn: number;
  recordBytesOut: number;
  /** Excludes the wait for new records. */
  readonly fetchDurationMs: Histogram;
}

export interface HandlerServices {
  readonly cluster: Cluster;
  readonly raft: RaftGroups;
  readonly elections: Pick<PreferredLeaders, 'elect'>;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly records: RecordCounters;
  readonly audit: AuditLog;
  readonly log: Log;
  /** Unsent response bytes across all connections. */
  readonly responseMemory: MemoryBudget;
  /** Why the whole cluster is rejecting writes; undefined if it accepts them. */
  recordRefusal(): string | undefined;
  /** Space on the data directory's file system. */
  space(): Promise<{ freeBytes: number; totalBytes: number }>;
}
