/** The replicas of a broker and its links. They do nothing until the driver starts. */

import { refuseStore } from '../broker/cluster/membership/store-policy.ts';
import { MetadataStateMachine } from '../broker/cluster/metadata/metadata-state-machine.ts';
import { handshakeObstacle } from '../broker/cluster/migrations/floor-obstacle.ts';
import { ClusterTime } from '../broker/cluster/time/cluster-time.ts';
import { ClusterObserver } from '../broker/events/cluster-observer.ts';
import { EventLog } from '../broker/events/event-log.ts';
import type { PartitionsOptions } from '../broker/replicas/partitions.ts';
import { Partitions } from '../broker/replicas/partitions.ts';
import { remainsDestroyer } from '../broker/replicas/replica-remains.ts';
import { CheckpointCopier } from '../broker/salvage/checkpoint-copier.ts';
import { DeletionsWriter } from '../broker/salvage/deletions-writer.ts';
import { RaftDriver } from '../raft/driver/raft-driver.ts';
import { DirectoryError } from '../raft/identity/identity-error.ts';
import { refusedStoreMessage } from '../raft/identity/store.ts';
import { HIGHEST_FEATURE_LEVEL, LEVEL } from '../std/feature-level.ts';
import { COMMIT, VERSION } from '../std/version.ts';
import type { Member } from './membership.ts';
import type { StartContext } from './start-context.ts';

/** The data directory must not be used as it is. */
export class StoreError extends DirectoryError {
  override name = 'StoreError';
}

export interface Replicas {
  readonly driver: RaftDriver;
  readonly partitions: Partitions;
  readonly stateMachine: MetadataStateMachine;
  readonly time: ClusterTime;
  readonly events: EventLog;
  readonly copier: CheckpointCopier;
  readonly deletions: DeletionsWriter;
}

export function createReplicas(
  { config, machine, rawDisk, walVolume, space, isDiskFull, fail }: StartContext,
  { id, membership, formed, wal, salvaged }: Member,
  { refresh, coordinatorOf }: Pick<PartitionsOptions, 'refresh' | 'coordinatorOf'>,
): Replicas {
  const { disk, random, clock, timers, log, highestFeatureLevel = HIGHEST_FEATURE_LEVEL } = machine;
  const { store, sessions, walMarker, keeper } = membership;
  const stateMachine = new MetadataStateMachine({ clusterId: formed.clusterId, disk, timers, highestFeatureLevel });
  const transport = machine.peers.createTransport({
    local: {
      brokerId: id,
      storeId: store.storeId,
      session: store.session,
      incarnation: store.incarnation,
      openedLsn: walMarker.openedLsn,
      clusterId: formed.clusterId,
      featureLevel: highestFeatureLevel,
      clientAddresses: config.advertised,
      build: COMMIT === undefined ? VERSION : `${VERSION}+${COMMIT}`,
    },
    sessions,
    timers,
    random,
    log,
    acceptPeer: (peer) => {
      const obstacle = handshakeObstacle(stateMachine, peer, id);
      if (obstacle !== undefined) fail(new StoreError(obstacle));
      return refuseStore(stateMachine, peer, (broker) => driver.liveStoreOf(broker));
    },
    refuseRollback: (peer) => walMarker.refuseRollback(peer),
    ownStoreIsStale: (reason) => {
      membership.condemn(reason).then(() => fail(new StoreError(refusedStoreMessage(reason), 'replace')), fail);
    },
    fatal: fail,
  });
  const deletions: DeletionsWriter = new DeletionsWriter({
    disk: rawDisk,
    timers,
    image: () => stateMachine.image,
    logStarts: () => partitions.logStarts(),
    fail,
  });
  stateMachine.onImageChanged(() => deletions.imageChanged(stateMachine.image));
  keeper.isAllowed = () => walVolume === undefined && stateMachine.image.featureLevel >= LEVEL.keptSegments;
  const destroyRemains = remainsDestroyer(disk);
  const partitions = new Partitions({
    machine,
    config,
    keeper,
    isSpaceShort: () => space.refusesProduce,
    filesMax: machine.descriptors?.partitionFiles,
    image: () => stateMachine.image,
    refresh,
    coordinatorOf,
    whenCopied: (done) => copier.whenCopied(done),
    deletions,
    onFailure: fail,
  });
  const driver: RaftDriver = new RaftDriver({
    brokerId: id,
    storeId: store.storeId,
    featureLevel: highestFeatureLevel,
    clientAddresses: config.advertised,
    holdsGroups: true,
    clock,
    timers,
    random,
    log,
    storage: wal,
    transport,
    createStateMachine: (group, descriptor) => {
      const created = partitions.createStateMachine(group, descriptor, stateMachine);
      machine.watchStateMachine?.(group, created);
      return created;
    },
    onPeerFlushed: (peer, flushedLsn) => walMarker.heard(peer, flushedLsn),
    termAfterLoss: (replica, initialTerm) => salvaged.termAfterLoss(replica, initialTerm),
    destroyRemains: (_, removed) => destroyRemains(removed),
    readInitialState: (group) => partitions.readInitialState(group),
    fatal: fail,
    budgets: machine.budgets,
    config: {
      ...machine.raftSettings,
      electionTimeoutMs: config['raft.election.timeout.ms'],
      heartbeatIntervalMs: config['raft.heartbeat.interval.ms'],
      livenessTimeoutMs: config['raft.liveness.timeout.ms'],
      flushWaitMaxMs: config['raft.disk.stall.limit.ms'],
      replicaLagTimeMaxMs: config['replica.lag.time.max.ms'],
      groupProposedBytesMax: config['raft.group.max.uncommitted.bytes'],
      brokerProposedBytesMax: config['raft.max.uncommitted.bytes'],
    },
  });
  stateMachine.onImageChanged(() => {
    if (!stateMachine.isBelowFloor) driver.releaseGroups();
  });
  const copier: CheckpointCopier = new CheckpointCopier({
    disk: rawDisk,
    clock,
    timers,
    driver,
    hasWalVolume: walVolume !== undefined,
    image: () => stateMachine.image,
    salvaged: () => salvaged.checkpoints,
    fail,
  });
  const events = new EventLog(store.session, clock);
  const tell = events.add.bind(events);
  new ClusterObserver({ raft: driver, image: () => stateMachine.image, clock, tell }).start();
  const time = new ClusterTime({
    brokerId: id,
    raft: driver,
    clock,
    committedMs: () => stateMachine.image.clusterTimeMs,
    registeredBrokers: () => stateMachine.image.brokers.values(),
  });
  partitions.useDriver(driver, time);
  driver.diskFull = isDiskFull();
  return { driver, partitions, stateMachine, time, events, copier, deletions };
}
