/** The third phase of the start: recovers the replicas, connects to the peers and starts the background work. */

import { NetworkComparison } from '../broker/bandwidth/network-comparison.ts';
import { networkFindings } from '../broker/bandwidth/network-findings.ts';
import { isController } from '../broker/cluster/cluster.ts';
import { introduceToAll, introductionTask, PeerDirectory } from '../broker/cluster/membership/peer-directory.ts';
import { encodeReplicaDescriptor } from '../broker/cluster/replica-descriptor.ts';
import { resolveTopicSettings } from '../broker/config/topic-config.ts';
import { keptFindings } from '../broker/findings/kept-findings.ts';
import { pausedRetentionFindings } from '../broker/findings/paused-retention-findings.ts';
import type { ModuleParts } from '../broker/module.ts';
import { Recovery } from '../broker/recovery/recovery.ts';
import { retentionCommands } from '../broker/recovery/retention-commands.ts';
import type { RaftDriver } from '../raft/driver/raft-driver.ts';
import type { Formation } from '../raft/identity/formation.ts';
import { METADATA_GROUP_ID, replicaId } from '../std/brands.ts';
import type { Assembly } from './assemble.ts';
import type { StartContext } from './start-context.ts';

/** For this long after the start, a missing link means nothing. */
const LINKS_EXPECTED_MS = 2_000;

/** Returns the parts of the running modules, after those of the core. */
export async function takePart(context: StartContext, assembly: Assembly): Promise<ModuleParts[]> {
  const { config, machine, front, shutdown, fail } = context;
  const { id, membership, formed, driver, partitions, stateMachine, services, modules, coordinatorOf } = assembly;
  const { copier, deletions, salvaged, refresh } = assembly;
  const { voters, introduce } = membership;
  const { clock, timers, log } = machine;
  const peers = new PeerDirectory({
    brokerId: id,
    initialVoters: formed.initialVoters,
    configuredVoters: voters,
    image: () => stateMachine.image,
    setPeers: (addresses) => driver.setPeers(addresses),
  });
  membership.peers = peers;
  stateMachine.onImageChanged(() => peers.update());
  peers.update();
  await copier.open();
  await driver.start();
  copier.task.start();
  deletions.start();
  shutdown.first(() => deletions.stop());
  if (formed.kind === 'formed') createMetadataGroup(driver, formed);
  peers.update();
  // The voters were asked before the start. In a larger cluster the survivors of a recovery may be others.
  const asked = new Set([...voters, ...formed.initialVoters].map((voter) => voter.brokerId));
  await introduceToAll(
    [...peers.places()].filter((place) => !asked.has(place.brokerId)),
    introduce,
  );
  services.start();
  const startedMs = clock.monotonicMs();
  const introduction = introductionTask({
    places: () => {
      const unlinked = [...peers.places()].filter((place) => driver.peers.get(place.brokerId)?.link === undefined);
      // An initial voter is expected without being registered; it introduces itself only if it moved.
      const isKnown =
        services.registrar.isRegistered || (formed.kind === 'formed' && !stateMachine.image.brokers.has(id));
      if (!isKnown) return unlinked;
      // A broker that lost its disk may know no peer, and would form a cluster of its own. And a broker that rejects
      // the link may know that this data directory was declared lost.
      return clock.monotonicMs() - startedMs < LINKS_EXPECTED_MS ? [] : unlinked;
    },
    timers,
    introduce,
    fail,
  });
  introduction.start();
  shutdown.first(() => introduction.stop());
  partitions.start();
  // A corrupt WAL may have had no trace of files that an operator can still save.
  if (assembly.wal.storeDamage === undefined) partitions.collector.task.start();
  const recovery = new Recovery({
    brokerId: id,
    raft: driver,
    stateMachine,
    changes: services.controller.changes,
    coordinatorOf,
    salvaged,
    reviewSalvage: async () => {
      if (await refresh()) await salvaged.review(stateMachine.image, driver);
    },
    lostStoreIds: config['recovery.lost.directory.ids'] ?? [],
    clock,
    timers,
    log,
    fail,
  });
  recovery.task.start();
  const networks = new NetworkComparison({
    raft: driver,
    clientBytes: () => ({ received: front.requestMemory.takenBytes, sent: front.requests.responseBytes }),
    dropQueuedRequests: (openedBeforeMs) => front.listener?.dropQueuedRequests(openedBeforeMs),
    clock,
    timers,
    fail,
  });
  networks.task.start();
  const parts = [
    {
      findings: () =>
        keptFindings({
          brokerId: id,
          collector: partitions.collector,
          damagedReplicas: partitions.scrubber?.damagedReplicas ?? 0,
          nowMs: clock.monotonicMs(),
        }),
    },
    { findings: () => networkFindings(id, networks), stop: () => networks.task.stop() },
    { commands: [...services.mover.commands(), ...recovery.commands()], stop: () => recovery.task.stop() },
    {
      commands: retentionCommands({
        changes: services.controller.changes,
        resolve: (configs) => resolveTopicSettings(configs, stateMachine.image.brokerConfigs, config),
        image: () => stateMachine.image,
        isController: () => isController(driver),
      }),
      findings: () => pausedRetentionFindings(stateMachine.image, [...partitions.overdueRetention()]),
    },
    ...modules.map((module) => module.start()),
  ];
  for (const each of parts) shutdown.first(() => each.stop?.());
  return parts;
}

/** For the first start of an initial voter. Later starts find the replica in the WAL. */
function createMetadataGroup(driver: RaftDriver, formed: Formation): void {
  const voters = formed.initialVoters.map((voter, position) => ({
    replicaId: replicaId(position + 1),
    brokerId: voter.brokerId,
    storeId: voter.storeId,
  }));
  const own = voters.find((voter) => voter.brokerId === driver.brokerId);
  if (own === undefined || driver.get(METADATA_GROUP_ID) !== undefined) return;
  const group = driver.create({
    groupId: METADATA_GROUP_ID,
    replicaId: own.replicaId,
    membership: { voters, votersOutgoing: [], learners: [] },
    descriptor: encodeReplicaDescriptor({ kind: 'metadata' }),
  });
  // Nobody has voted yet, so one of them need not wait for an election timeout.
  if (own === voters[0]) group.campaign();
}
