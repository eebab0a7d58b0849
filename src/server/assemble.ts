/** The second phase of the start: creates the core and the modules. Nothing runs yet. */

import { ClusterServices } from '../broker/cluster/cluster-services.ts';
import { StoreClaims } from '../broker/cluster/membership/store-claims.ts';
import { hostCount } from '../broker/cluster/placement/hosts.ts';
import { createAuthorizer } from '../broker/config/authorizer-properties.ts';
import { hasLake } from '../broker/config/lake-properties.ts';
import { replicationFactor } from '../broker/config/replication-factor.ts';
import type { Coordinator } from '../broker/coordinator/coordinator.ts';
import type { BrokerModule } from '../broker/module.ts';
import { firstUsersOf } from '../broker/network/sasl-servers.ts';
import { PauseFence } from '../broker/recovery/pause-fence.ts';
import type { Authorizer } from '../broker/security/authorizer.ts';
import { ClientQuotas } from '../broker/security/client-quotas.ts';
import { METADATA_GROUP_ID } from '../std/brands.ts';
import type { Replicas } from './create-replicas.ts';
import { createReplicas } from './create-replicas.ts';
import type { Member } from './membership.ts';
import type { StartContext } from './start-context.ts';

const METADATA_REFRESH_TIMEOUT_MS = 2_000;

export interface Assembly extends Member, Replicas {
  readonly authorizer: Authorizer;
  readonly quotas: ClientQuotas;
  readonly fence: PauseFence;
  readonly services: ClusterServices;
  readonly modules: readonly BrokerModule[];
  readonly coordinators: readonly Coordinator[];
  coordinatorOf(topic: string): Coordinator | undefined;
  /** True once the local metadata has everything that was committed before the call; false after a timeout. */
  refresh(): Promise<boolean>;
}

export function assemble(context: StartContext, member: Member): Assembly {
  const { config, machine, space, front, fail } = context;
  // The layers call up into those that are created after them, but only once the driver runs.
  const upward: Pick<Assembly, 'refresh' | 'coordinatorOf'> = {
    refresh: async () => services.controller.refresh(METADATA_REFRESH_TIMEOUT_MS),
    coordinatorOf: (topic) => coordinators.find(({ definition }) => definition.topic === topic),
  };
  const replicas = createReplicas(context, member, upward);
  const { driver, partitions, stateMachine, time } = replicas;
  const authorizer = createAuthorizer(config, () => stateMachine.image.security.acls);
  const quotas = new ClientQuotas({
    quotas: () => stateMachine.image.security.quotas,
    clock: machine.clock,
    burstMs: (config['quota.window.num'] - 1) * config['quota.window.size.seconds'] * 1000,
  });
  const { membership } = member;
  const fence = new PauseFence({
    clock: machine.clock,
    timers: machine.timers,
    addresses: () => membership.peers?.places() ?? [],
    introduce: membership.introduce,
    fail,
  });
  const lower = { ...member, ...replicas, ...upward, authorizer, quotas, fence };
  const services: ClusterServices = createServices(context, lower, () => modules);
  const modules = machine.createModules({
    config,
    environment: machine,
    log: machine.log,
    audit: front.audit,
    cluster: services.controller,
    raft: driver,
    time,
    partitions,
    identify: (request, rules) => front.identify(request, rules),
    beforeResponse: () => fence.passed(),
    isSpaceShort: () => space.refusesProduce,
    fail,
  });
  const coordinators = modules.flatMap(({ coordinator }) => coordinator ?? []);
  for (const { partitionHooks = {} } of modules) partitions.addHooks(partitionHooks);
  return { ...lower, services, modules, coordinators };
}

function createServices(
  { config, machine, fail }: StartContext,
  lower: Omit<Assembly, 'services' | 'modules' | 'coordinators'>,
  modules: () => readonly BrokerModule[],
): ClusterServices {
  const { id, membership, formed, driver, partitions, stateMachine, time, authorizer, quotas, coordinatorOf } = lower;
  const { store, formation } = membership;
  const { random, clock, timers, log } = machine;
  const claims = new StoreClaims({
    initialVoters: formed.initialVoters,
    image: () => stateMachine.image,
    isCurrent: () => {
      const metadata = driver.leaderOf(METADATA_GROUP_ID);
      return metadata?.ready === true && (metadata.leader === id || metadata.inSync.includes(id));
    },
    ask: (place) => machine.peers.formation.ask(place, formation.presence()),
  });
  membership.claims = claims;
  return new ClusterServices({
    broker: {
      brokerId: id,
      storeId: store.storeId,
      host: config.advertised[0]!.host,
      port: config.advertised[0]!.port,
      raftHost: config.raftAdvertised.host,
      raftPort: config.raftAdvertised.port,
      rack: config['broker.rack'] ?? null,
      brokerHost: config['broker.host'] ?? null,
    },
    raft: driver,
    stateMachine,
    time,
    clock,
    timers,
    random,
    defaults: {
      partitionCount: config['num.partitions'],
      get replicationFactor() {
        return replicationFactor(config, 'default.replication.factor', hostCount(stateMachine.image));
      },
      allowsTopicDeletion: config['delete.topic.enable'],
      fileValues: config.fileValues,
      limits: config,
      hasLake: hasLake(config),
      hasBucket: config['remote.storage.url'] !== undefined,
      isRestoreExpected: config['restore.expected'],
    },
    replaces: config['replaced.directory.id'],
    judgeStore: (store) => claims.judge(store),
    authorizer,
    quotas,
    hasLostWal: () => lower.salvaged.isRunning,
    openPartition: (group, topic, partition) => partitions.open(group, topic, partition),
    configure: (log, topic) => partitions.configure(log, topic),
    closePartition: (log) => partitions.close(log),
    beforeDeletion: async (topicIds, timeoutMs) => {
      for (const module of modules()) await module.beforeTopicDeletion?.(topicIds, timeoutMs);
    },
    firstUsers: firstUsersOf(config),
    needsClusterTime: (image) => image.topics.size > 0,
    log,
    founders: formed.initialVoters.length,
    replaceAfterMs: config['auto.replace.after.ms'],
    rebalances: config['auto.rebalance.enable'],
    replicasWanted: (topic) => coordinatorOf(topic)?.replicationFactor,
    isDiskFull: (broker) => driver.isDiskFullOn(broker),
    damagedReplicas: () => driver.damagedReplicas(),
    fail,
  });
}
