/** Connects the backup to a broker: its view of the cluster, and the requests between brokers. */

import { definePeerService, json, type PeerService } from '../../broker/calls/peer-service.ts';
import { isController } from '../../broker/cluster/cluster.ts';
import type { MetadataState } from '../../broker/cluster/metadata/metadata-state.ts';
import { decodeMetadataState, encodeMetadataState } from '../../broker/cluster/metadata/metadata-state-codec.ts';
import { isLostForGood } from '../../broker/cluster/placement/is-lost-for-good.ts';
import { SchemaState } from '../../broker/cluster/schemas/schema-state.ts';
import { isInBackup } from '../../broker/config/topic-config.ts';
import type { BrokerCore } from '../../broker/module.ts';
import { TRANSACTION_STATE_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import { brokerId, METADATA_GROUP_ID } from '../../std/brands.ts';
import { crc32c } from '../../std/crc32c.ts';
import type { ObjectStore, OpenStore } from '../../std/object-store.ts';
import type { Pace } from '../../std/pace.ts';
import { budgetsOf } from '../../std/work-budgets.ts';
import { BackupFolder } from '../bucket/backup-folder.ts';
import type { OwnerWatch } from '../bucket/owner-watch.ts';
import { withoutCommits } from '../transactions/without-commits.ts';
import { BackupReplica } from './backup-replica.ts';
import { Backup, type BackupOptions } from './points/backup.ts';
import type { BackupRequestKind, BackupRequests } from './points/backup-requests.ts';
import type { ClusterSource, MetadataCapture, TakenOverFolder } from './points/cluster-source.ts';
import { EXTENT_RULES, type ExtentRules } from './points/extent-rules.ts';
import { POINTS_KEPT, type RetentionRules } from './points/retained-points.ts';

interface ClusterBackupOptions extends BrokerCore, Required<Pick<BackupOptions, 'rebuildList'>> {
  /** Opens the backups of other clusters. */
  readonly openStore: OpenStore;
  readonly ownership: OwnerWatch;
  /** Limits all uploads of this broker. */
  readonly pace: Pace;
}

export interface BackupPlace {
  readonly store: ObjectStore;
  /** The prefix of all keys. It is empty or ends with a slash. */
  readonly prefix: string;
  /** Tests override these to scale sizes and times down. */
  readonly rules?: ExtentRules;
  readonly pointsKept?: Omit<RetentionRules, 'retentionMs'>;
  readonly sweepMs?: number;
}

const REFRESH_TIMEOUT_MS = 5_000;
const CHANGE_TIMEOUT_MS = 5_000;
const SWEEP_MS = 3_600_000;

export const BACKUP_SERVICES: {
  readonly [Kind in BackupRequestKind]: PeerService<BackupRequests[Kind]['question'], BackupRequests[Kind]['answer']>;
} = {
  capture: definePeerService({ name: 'backup.capture', request: json(), response: json() }),
  upload: definePeerService({ name: 'backup.upload', request: json(), response: json() }),
  backfill: definePeerService({ name: 'backup.settle', request: json(), response: json() }),
  cover: definePeerService({ name: 'backup.cover', request: json(), response: json() }),
};

export function createClusterBackup(options: ClusterBackupOptions, place: BackupPlace): Backup {
  const { cluster, raft, config, environment, log, pace, ownership } = options;
  const backup = new Backup({
    cluster: clusterSource(options),
    store: place.store,
    ownership,
    prefix: place.prefix,
    environment,
    log,
    intervalMs: config['backup.interval.ms'],
    rules: place.rules ?? EXTENT_RULES,
    retention: { ...(place.pointsKept ?? POINTS_KEPT), retentionMs: config['backup.keep.deleted.ms'] },
    sweepMs: place.sweepMs ?? SWEEP_MS,
    pace,
    rebuildList: options.rebuildList,
    find({ topicId, partition }) {
      const topic = cluster.image.topicById(topicId);
      const replica = topic && cluster.partition(topic.name, partition);
      return replica?.topicId === topicId ? new BackupReplica(replica, budgetsOf(environment)) : undefined;
    },
  });
  const serve = <Kind extends BackupRequestKind>(kind: Kind): void =>
    BACKUP_SERVICES[kind].serve(raft, (request) => backup.answer(kind, request));
  for (const kind of Object.keys(BACKUP_SERVICES)) serve(kind as BackupRequestKind);
  return backup;
}

function clusterSource(options: ClusterBackupOptions): ClusterSource {
  const { cluster, raft, time } = options;
  const isBackupLeader = (): boolean => isController(raft);
  return {
    clusterId: cluster.image.clusterId,
    brokerId: cluster.brokerId,
    isBackupLeader,
    async metadata() {
      const isCurrent = isBackupLeader() && (await cluster.refresh(REFRESH_TIMEOUT_MS)) && isBackupLeader();
      return isCurrent ? capture(cluster.image) : undefined;
    },
    backupLeader: () => (isBackupLeader() ? cluster.brokerId : raft.leaderOf(METADATA_GROUP_ID)?.leader),
    leaderOf({ topicId, partition }) {
      const placement = cluster.image.topicById(topicId)?.partitions[partition];
      return placement && raft.leaderOf(placement.groupId)?.leader;
    },
    topicOf: (topicId) => cluster.image.topicById(topicId)?.name ?? topicId,
    isNameTaken: (name) => cluster.image.topics.has(name),
    topicNamesIn: (metadata) => new Map(decodeMetadataState(metadata).topicNames),
    ask: (broker, kind, request, timeoutMs) => BACKUP_SERVICES[kind].call(raft, brokerId(broker), request, timeoutMs),
    withoutCommits(hold, work) {
      const brokers = cluster.image.topics.has(TRANSACTION_STATE_TOPIC) ? cluster.liveBrokers() : [];
      return withoutCommits(raft, { ...hold, brokers }, work);
    },
    async noteOwner(owner) {
      if (owner.number <= (cluster.image.ownership.owner?.number ?? 0)) return;
      await cluster.changes.execute<'ownerFound'>({ kind: 'ownerFound', owner }, CHANGE_TIMEOUT_MS);
    },
    takenOver: () => takenOverFolders(options),
    nowMs: () => Math.floor(time.stampNowMs()),
  };
}

function takenOverFolders({ cluster, openStore }: ClusterBackupOptions): TakenOverFolder[] {
  const { clusterId, ownership, restored, restoredTopics } = cluster.image;
  const isRestoring =
    restored?.isComplete === false || [...restoredTopics.values()].some(({ isComplete }) => !isComplete);
  return ownership.takenOver
    .filter(({ owner, isRemoved }) => owner.clusterId === clusterId && !isRemoved)
    .map((backup) => {
      const note = async (change: Partial<typeof backup>): Promise<void> => {
        const changed = { ...backup, ...change };
        await cluster.changes.execute<'backupTakenOver'>(
          { kind: 'backupTakenOver', backup: changed },
          CHANGE_TIMEOUT_MS,
        );
      };
      return {
        clusterId: backup.clusterId,
        owner: backup.owner,
        isNeeded: isRestoring,
        async open() {
          const { store, prefix } = await openStore(backup.address);
          return new BackupFolder(store, prefix, backup.clusterId);
        },
        noteOwner: (owner) => note({ owner }),
        noteRemoved: () => note({ isRemoved: true }),
      };
    });
}

function capture(image: MetadataState): MetadataCapture {
  const { schemas } = image;
  const counters = SchemaState.EMPTY.withEdits([{ op: 'nextId', nextId: schemas.nextId }], schemas.revision);
  const state = image.with({ schemas: counters });
  return {
    featureLevel: state.featureLevel,
    // Internal topics are always included: consumers need their committed offsets to resume.
    partitions: [...state.topics.values()]
      .filter((topic) => topic.isInternal || isInBackup(topic))
      .flatMap(({ name, topicId, isInternal, partitions }) =>
        partitions.map((placement) => ({
          topicId,
          partition: placement.partition,
          isLostForGood: isLostForGood(state, placement),
          topic: name,
          isCoordinator: isInternal,
          decidesTransactions: name === TRANSACTION_STATE_TOPIC,
          isBeingRestored: state.restoredTopics.get(topicId)?.isComplete === false,
        })),
      ),
    hasTopic: (topicId) => state.topicNames.has(topicId),
    encode: () => encodeMetadataState(state),
    schemas: schemas.sizeBytes === 0 ? undefined : schemas.encode(),
    fingerprint() {
      const bytes = encodeMetadataState(state.with({ appliedIndex: 0, appliedTerm: 0, clusterTimeMs: undefined }));
      // Skip the trailing checksum, with which every state would have the same CRC.
      return crc32c(bytes.subarray(0, -4));
    },
  };
}
