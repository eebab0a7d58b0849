/** Wires up a broker's {@link ClusterController} and the background tasks around it. */

import type { RaftGroup, RaftGroups } from '../../raft/raft-group.ts';
import type { BackgroundTask } from '../../std/background-task.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { Clock, Random, Timers } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { PartitionLog } from '../partition/partition-log.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { ClientQuotas } from '../security/client-quotas.ts';
import type { BootstrapUser } from '../security/sasl/bootstrap-users.ts';
import type { ClusterDefaults, JudgeStore } from './controller/change-executor.ts';
import { ClusterController } from './controller/cluster-controller.ts';
import { ControllerHandover } from './controller/controller-handover.ts';
import { securityBootstrapTask } from './controller/security-bootstrap.ts';
import { BrokerRegistrar } from './membership/broker-registrar.ts';
import { metadataMembershipTask } from './membership/metadata-membership.ts';
import { QuorumWatch } from './membership/quorum-watch.ts';
import type { BrokerEndpoints } from './metadata/broker-endpoints.ts';
import type { MetadataImage, TopicImage } from './metadata/metadata-image.ts';
import type { MetadataStateMachine } from './metadata/metadata-state-machine.ts';
import { floorTask } from './migrations/floor.ts';
import { PartitionRegistry } from './partition-registry.ts';
import { BrokerStandings } from './placement/broker-standings.ts';
import { lostGroups } from './placement/is-lost-for-good.ts';
import { LeaderBalancer } from './placement/leader-balancer.ts';
import { PreferredLeaders } from './placement/preferred-leaders.ts';
import { Reassignment } from './placement/reassignment.ts';
import { RemovalReporter } from './placement/removal-reporter.ts';
import { ReplicaMover } from './placement/replica-mover.ts';
import { type DamagedReplica, ReplicaReplacement } from './placement/replica-replacement.ts';
import { ClusterClock } from './time/cluster-clock.ts';
import type { ClusterTime } from './time/cluster-time.ts';

export interface ClusterServicesOptions {
  readonly broker: BrokerEndpoints;
  readonly raft: RaftGroups;
  /** Must be the instance that the Raft driver uses for the metadata group. */
  readonly stateMachine: MetadataStateMachine;
  readonly time: ClusterTime;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly defaults: ClusterDefaults;
  /** See BrokerRegistrarOptions, and store-claims.ts. */
  readonly replaces?: string | undefined;
  readonly judgeStore?: JudgeStore;
  /** See ClusterControllerOptions. */
  readonly authorizer?: Authorizer;
  readonly quotas?: ClientQuotas;
  /** See PartitionRegistryOptions. */
  hasLostWal?(): boolean;
  openPartition(group: RaftGroup, topic: TopicImage, partition: number): PartitionLog;
  configure?(partition: PartitionLog, topic: TopicImage): void;
  closePartition?(partition: PartitionLog): void;
  /** See ClusterControllerOptions. */
  beforeDeletion?(topicIds: readonly string[], timeoutMs: number): Promise<void>;
  /** See SecurityFounderOptions. */
  readonly firstUsers?: readonly BootstrapUser[] | undefined;
  /** How many voters formed the cluster. */
  readonly founders: number;
  /** auto.replace.after.ms */
  readonly replaceAfterMs: number;
  /** auto.rebalance.enable */
  readonly rebalances: boolean;
  /** The replication factor that an internal topic would get if it were created now. */
  replicasWanted?(topic: string): number | undefined;
  isDiskFull(broker: BrokerId): boolean;
  /** Whether anything in the image is deleted by time. */
  needsClusterTime(image: MetadataImage): boolean;
  readonly log: Log;
  /** Local replicas that lost data. Those that may have lost a vote are replaced. */
  damagedReplicas(): readonly DamagedReplica[];
  /** Stops the broker, on an unexpected error or when its data directory was replaced. */
  fail(error: unknown): void;
}

export class ClusterServices {
  readonly controller: ClusterController;
  readonly registry: PartitionRegistry;
  readonly registrar: BrokerRegistrar;
  readonly elections: PreferredLeaders;
  readonly mover: ReplicaMover;
  readonly replacement: ReplicaReplacement;
  readonly #tasks: readonly BackgroundTask[];

  constructor(options: ClusterServicesOptions) {
    const { broker, raft, stateMachine, clock, timers, random, defaults, founders } = options;
    const { brokerId, storeId } = broker;
    const fail = (error: unknown): void => options.fail(error);
    this.registry = new PartitionRegistry({
      brokerId,
      storeId,
      raft,
      timers,
      hasLostWal: () => options.hasLostWal?.() === true,
      openPartition: (group, topic, partition) => options.openPartition(group, topic, partition),
      configure: (partition, topic) => options.configure?.(partition, topic),
      closePartition: (partition) => options.closePartition?.(partition),
      onRemoved: (replicaIds) => removals.report(replicaIds),
      fail,
    });
    const { registry } = this;
    this.controller = new ClusterController({
      brokerId,
      raft,
      stateMachine,
      registry,
      clock,
      timers,
      random,
      defaults,
      judgeStore: options.judgeStore,
      authorizer: options.authorizer,
      quotas: options.quotas,
      beforeDeletion: async (topicIds, timeoutMs) => options.beforeDeletion?.(topicIds, timeoutMs),
    });
    const { changes, routes } = this.controller;
    const removals = new RemovalReporter({ changes, stateMachine, timers, fail });
    const reassignment = new Reassignment({ cluster: this.controller, raft, changes, timers, fail });
    const standings = new BrokerStandings({
      brokerId,
      raft,
      image: () => stateMachine.image,
      clock,
      replaceAfterMs: options.replaceAfterMs,
      isDiskFull: (broker) => options.isDiskFull(broker),
    });
    const membership = metadataMembershipTask({ raft, stateMachine, standings, founders, timers, fail });
    this.mover = new ReplicaMover({
      raft,
      stateMachine,
      changes,
      standings,
      founders,
      timers,
      log: options.log,
      rebalances: options.rebalances,
      replicasWanted: (topic) => options.replicasWanted?.(topic.name),
      fail,
    });
    const balancer = new LeaderBalancer({ brokerId, raft, routes, registry, stateMachine, clock, timers, fail });
    const handover = new ControllerHandover({ brokerId, raft, stateMachine, timers, log: options.log, fail });
    routes.onCut = () => handover.task.trigger();
    const clusterClock = new ClusterClock({
      raft,
      stateMachine,
      changes,
      time: options.time,
      clock,
      timers,
      log: options.log,
      isNeeded: (image) => options.needsClusterTime(image),
      fail,
    });
    this.elections = new PreferredLeaders({ brokerId, raft, routes, registry, stateMachine, clock });
    this.registrar = new BrokerRegistrar({
      broker,
      replaces: options.replaces,
      log: options.log,
      raft,
      stateMachine,
      changes,
      timers,
      fail,
    });
    this.replacement = new ReplicaReplacement({
      brokerId,
      storeId,
      raft,
      stateMachine,
      changes,
      timers,
      log: options.log,
      damagedReplicas: () => options.damagedReplicas(),
      fail,
    });
    const quorum = new QuorumWatch({
      brokerId,
      raft,
      partitions: () => registry.all(),
      lostGroups: () => lostGroups(stateMachine.image),
      retiredStores: () => stateMachine.image.retiredStores,
      clock,
      timers,
      log: options.log,
      fail,
    });
    const founder = securityBootstrapTask({
      raft,
      stateMachine,
      changes,
      clock,
      timers,
      random,
      firstUsers: options.firstUsers,
      fail,
    });
    this.#tasks = [
      quorum.task,
      this.replacement.task,
      this.registrar.task,
      removals.task,
      membership,
      reassignment.task,
      this.mover.task,
      balancer.task,
      handover.task,
      clusterClock.task,
      founder,
      floorTask({ brokerId, raft, stateMachine, controller: this.controller, timers, log: options.log, fail }),
    ];
    let brokers = stateMachine.image.brokers;
    let topics = stateMachine.image.topics;
    let drained = stateMachine.image.drained;
    stateMachine.onImageChanged((image) => {
      if (image.brokers !== brokers) membership.trigger();
      if (image.topics !== topics || image.brokers !== brokers) reassignment.task.trigger();
      if (image.topics !== topics || image.drained !== drained) this.mover.task.trigger();
      if (image.drained !== drained) membership.trigger();
      ({ brokers, topics, drained } = image);
    });
  }

  /** Call after the local replicas are recovered and the transport has started. */
  start(): void {
    this.controller.start();
    for (const task of this.#tasks) task.start();
  }

  /** Ends the background work. Clients' changes continue until {@link close}. */
  stop(): void {
    for (const task of this.#tasks) task.stop();
  }

  close(): void {
    this.registry.close();
    this.controller.close();
  }
}
