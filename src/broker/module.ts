/**
 * The seam between the core and the capabilities in src/modules. The core imports no module: it hands each one a
 * {@link BrokerCore}, and calls what the module returns. server/modules.ts lists them.
 */

import type { Registry } from 'prom-client';
import type { Finding } from '../admin-api/finding.ts';
import type { ServedCommand } from '../admin-api/serve.ts';
import type { RaftDriver } from '../raft/driver/raft-driver.ts';
import type { DueTimes } from '../std/due-time.ts';
import type { Environment } from '../std/environment.ts';
import type { HttpRequest } from '../std/http.ts';
import type { Log } from '../std/log.ts';
import type { MemoryPool } from '../std/memory-pool.ts';
import type { ListenerCertificate } from '../std/network.ts';
import type { ClusterController } from './cluster/controller/cluster-controller.ts';
import type { ClusterTime } from './cluster/time/cluster-time.ts';
import type { BrokerConfig } from './config/broker-config.ts';
import type { Coordinator } from './coordinator/coordinator.ts';
import type { HandlerServices } from './handlers/handler-services.ts';
import type { HttpListenerRules, Identified } from './http/http-clients.ts';
import type { LimitMeter } from './limits/limit-meter.ts';
import type { AnyHandler } from './network/dispatch.ts';
import type { PartitionHooks } from './replicas/partition-hooks.ts';
import type { Partitions } from './replicas/partitions.ts';
import type { AuditLog } from './security/audit-log.ts';

export interface BrokerCore {
  readonly config: BrokerConfig;
  readonly environment: Environment;
  readonly log: Log;
  readonly audit: AuditLog;
  readonly cluster: ClusterController;
  readonly raft: RaftDriver;
  readonly time: ClusterTime;
  /** Only a test cluster, which can skip time, has these two. */
  readonly dueTimes?: DueTimes;
  readonly skippedMs?: () => number;
  readonly partitions: Pick<Partitions, 'replicas' | 'tierable' | 'staysInBucket'>;
  /** Authenticates a client of a module's own HTTP listener. */
  identify(request: HttpRequest, rules: HttpListenerRules): Promise<Identified>;
  /** Such a listener awaits this, so that a broker that was declared lost during a pause acknowledges nothing. */
  beforeResponse(): Promise<void>;
  /** The disk is too full to accept records. */
  isSpaceShort(): boolean;
  /** Stops the broker, because an invariant is broken. */
  fail(error: unknown): void;
}

/** What a module provides before any replica is recovered. */
export interface BrokerModule {
  readonly partitionHooks?: PartitionHooks;
  readonly coordinator?: Coordinator;
  memoryPools?(): readonly MemoryPool[];
  /** May delay the deletion, within the request's timeout. */
  beforeTopicDeletion?(topicIds: readonly string[], timeoutMs: number): Promise<unknown>;
  /** Called once the replicas run and other brokers can reach this one. */
  start(): ModuleParts;
}

/** What a running module adds to the broker. */
export interface ModuleParts {
  /** `services` has the limits and counters that the core's handlers share. */
  handlers?(services: HandlerServices): readonly AnyHandler[];
  readonly commands?: readonly ServedCommand[];
  metrics?(registry: Registry): void;
  readonly limits?: readonly LimitMeter[];
  findings?(): Iterable<Finding>;
  /** Those of the module's own listeners, whose expiry the metrics and the doctor then watch. */
  certificates?(): Iterable<{ readonly listener: string; readonly certificate: ListenerCertificate }>;
  /** Why the cluster is rejecting writes, if it is. Called for every batch. */
  refuseProduce?(): string | undefined;
  /** Only one module may have it. */
  readonly refuseGrowth?: HandlerServices['refuseGrowth'];
  /** Clients cannot connect before it resolves. */
  beforeServing?(): Promise<void>;
  stop?(): void | Promise<void>;
}
