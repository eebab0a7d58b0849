/**
 * Creates a WAL for a data directory that `flotilla recover --without-wal` has prepared. It holds only the metadata, as
 * a replica that has lost its last entries. An interrupted start repeats this.
 */
import { MetadataCheckpointFiles } from '../broker/cluster/metadata/metadata-checkpoint.ts';
import { encodeReplicaDescriptor as describeStateMachine } from '../broker/cluster/replica-descriptor.ts';
import { type CheckpointCopy, RUNNING_SALVAGE_FILE } from '../broker/salvage/checkpoint-copy.ts';
import { imageIn } from '../broker/salvage/salvage-directory.ts';
import { FORGOTTEN_TERMS_MAX, readSalvage } from '../broker/salvage/salvaged-replicas.ts';
import {
  decodeCheckpointPayload,
  encodeCheckpointPayload,
  encodeReplicaDescriptor,
} from '../raft/driver/replica-codec.ts';
import { WAL_LOST } from '../raft/driver/replica-lifecycle.ts';
import { PENDING_SALVAGE_FILE } from '../raft/identity/wal-directory.ts';
import type { WalMarker } from '../raft/identity/wal-marker.ts';
import { logIndex, METADATA_GROUP_ID, term } from '../std/brands.ts';
import type { Disk } from '../std/disk.ts';
import { Wal, type WalOptions } from '../wal/wal.ts';

/** Peers reject a WAL that ends before a position that they have heard of. */
const FRAMES_SKIPPED = 2 ** 40;

export async function replaceLostWal(data: Disk, walMarker: WalMarker, options: WalOptions): Promise<void> {
  const copy = await readSalvage(data, PENDING_SALVAGE_FILE);
  if (copy === undefined) return;
  const firstLsn = walMarker.durableLsn + FRAMES_SKIPPED;
  const wal = await Wal.open({ ...options, firstLsn, check: (lastLsn) => lastLsn === 0 || walMarker.check(lastLsn) });
  const isNew = wal.appendedLsn >= firstLsn && wal.storeDamage === undefined;
  if (isNew) await addMetadata(wal, data, copy);
  await wal.close();
  await (isNew ? data.rename(PENDING_SALVAGE_FILE, RUNNING_SALVAGE_FILE) : data.removeFile(PENDING_SALVAGE_FILE));
  await data.syncDirectory('.');
  if (isNew)
    options.log?.warn(
      { event: 'wal-replaced' },
      'Started with a new WAL. When all brokers are running, run flotilla recover',
    );
  else
    options.log?.warn(
      {},
      'The WAL is not lost after all, so the result of flotilla recover --without-wal is discarded',
    );
}

async function addMetadata(wal: Wal, data: Disk, copy: CheckpointCopy): Promise<void> {
  const { replicaId, currentTerm } = copy.metadata;
  const { membership, state } = decodeCheckpointPayload(copy.metadata.payload);
  const { appliedIndex, appliedTerm } = imageIn(copy);
  const saved = await new MetadataCheckpointFiles(data, 'metadata').save(state, appliedIndex);
  if (wal.recovered.length === 0) {
    const descriptor = describeStateMachine({ kind: 'metadata' });
    wal.createReplica(replicaId, encodeReplicaDescriptor({ groupId: METADATA_GROUP_ID, membership, descriptor }));
  }
  wal.setHardState(replicaId, { currentTerm: term(currentTerm + FORGOTTEN_TERMS_MAX), votedFor: 0 });
  wal.lose(replicaId, WAL_LOST);
  const payload = encodeCheckpointPayload({ membership, state: saved });
  const lsn = wal.setCheckpoint(
    replicaId,
    { index: logIndex(appliedIndex), term: term(appliedTerm), payload },
    { resetLog: true },
  );
  await new Promise<void>((resolve, reject) => {
    wal.onFlushed = (flushedLsn) => flushedLsn >= lsn && resolve();
    wal.onFailure = reject;
    wal.flush();
  });
}
