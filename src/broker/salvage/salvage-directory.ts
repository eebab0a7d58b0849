/**
 * The offline part of `flotilla recover --without-wal`: gives each replica a checkpoint that covers its files. It only
 * adds files. The next start creates the WAL, or discards the result if it finds the old WAL after all.
 */
import { isInternalTopic } from '../../kafka-protocol/internal-topics.ts';
import { decodeCheckpointPayload } from '../../raft/driver/replica-codec.ts';
import { PENDING_SALVAGE_FILE } from '../../raft/identity/wal-directory.ts';
import type { Disk } from '../../std/disk.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../std/feature-level.ts';
import { mirrorIn } from '../../std/mirror-configs.ts';
import { replaceFile } from '../../std/replace-file.ts';
import type { MetadataState } from '../cluster/metadata/metadata-state.ts';
import { decodeMetadataState } from '../cluster/metadata/metadata-state-codec.ts';
import {
  PARTITIONS_DIRECTORY,
  type ReplicaFolder,
  replicaDirectory,
  replicaFolders,
} from '../partition/log/replica-directory.ts';
import {
  decodePartitionCheckpoint,
  encodePartitionCheckpoint,
  encodePartitionState,
  type PartitionCheckpoint,
  stateFileFor,
} from '../partition/partition-checkpoint.ts';
import { NO_PARTITION } from '../partition/restored-partition.ts';
import {
  type CheckpointCopy,
  COPY_FILE,
  type CopiedReplica,
  FINAL_COPY_FILE,
  readCopy,
  writeCopy,
} from './checkpoint-copy.ts';
import { type ExtendedState, extendState } from './extend-state.ts';
import { checkedState } from './replica-files.ts';

export interface SalvagedPartition {
  readonly topic: string;
  readonly partition: number;
  /** False if this broker's copy of the metadata lacks the replica. Another broker's may have it. */
  readonly isKnown: boolean;
  /** Why the files cannot be used in place, or null. */
  readonly problem: string | null;
  readonly startOffset: number;
  readonly endOffset: number;
  readonly stableOffset: number;
  /** The files have every write until this time that the replica had. */
  readonly lastWriteMs: number | null;
  readonly unusableBytes: number;
}

export interface SalvagedDirectory {
  readonly clusterId: string;
  readonly wasStoppedGracefully: boolean;
  readonly metadataTimeMs: number | null;
  readonly partitions: readonly SalvagedPartition[];
}

const NOTHING = { startOffset: 0, endOffset: 0, stableOffset: 0, lastWriteMs: null, unusableBytes: 0 } as const;

/** Undefined if the directory has no intact copy of its checkpoints. */
export async function salvageDirectory(
  disk: Disk,
  { isDryRun }: { readonly isDryRun: boolean },
): Promise<SalvagedDirectory | undefined> {
  const copy = (await readCopy(disk, FINAL_COPY_FILE)) ?? (await readCopy(disk, COPY_FILE));
  if (copy === undefined) return undefined;
  const image = imageIn(copy);
  const rows = new Map(copy.partitions.map((each) => [each.replicaId, each]));
  const partitions: SalvagedPartition[] = [];
  for (const { topic, partition, replicaId, directory, isKnown } of await foldersOf(disk, copy, image)) {
    const row = rows.get(replicaId) ?? { replicaId, currentTerm: 0, payload: new Uint8Array(0) };
    const checkpoint = checkpointOf(row);
    const base = await checkedState(disk, directory, checkpoint);
    if (base instanceof Error) {
      partitions.push({ topic, partition, isKnown, problem: base.message, ...NOTHING });
      continue;
    }
    // A coordinator's state cannot be derived from its records.
    const extended = isInternalTopic(topic)
      ? undefined
      : await extendState(
          disk,
          directory,
          base,
          Math.max(base.timeMs, image.clusterTimeMs ?? -1),
          copiedTo(image, topic, partition),
        );
    const { logStartOffset: startOffset, logEndOffset: endOffset, timeMs } = extended?.state ?? base;
    const { stableOffset = endOffset, unusableBytes = 0 } = extended ?? {};
    partitions.push({
      topic,
      partition,
      isKnown,
      problem: null,
      startOffset,
      endOffset,
      stableOffset,
      lastWriteMs: timeMs > 0 ? timeMs : null,
      unusableBytes,
    });
    if (isDryRun || extended === undefined || endOffset === base.logEndOffset) continue;
    const stored = await store(disk, directory, checkpoint, extended);
    rows.set(replicaId, {
      replicaId,
      currentTerm: Math.max(row.currentTerm, stored.term),
      payload: encodePartitionCheckpoint(stored),
    });
  }
  if (!isDryRun) await writeCopy(disk, PENDING_SALVAGE_FILE, { ...copy, partitions: [...rows.values()] });
  return {
    clusterId: image.clusterId,
    wasStoppedGracefully: copy.isFinal,
    metadataTimeMs: image.clusterTimeMs ?? null,
    partitions,
  };
}

export function imageIn({ metadata }: CheckpointCopy): MetadataState {
  return decodeMetadataState(decodeCheckpointPayload(metadata.payload).state, HIGHEST_FEATURE_LEVEL);
}

/** A replica has no folder before its first write, and the metadata may be older than a folder. */
export async function foldersOf(
  disk: Disk,
  { metadata }: CheckpointCopy,
  image: MetadataState,
): Promise<(ReplicaFolder & { readonly isKnown: boolean })[]> {
  const folders = new Map((await replicaFolders(disk)).map((each) => [each.replicaId, { ...each, isKnown: false }]));
  const own = [...image.brokers.values()].find(({ metadataReplicaId }) => metadataReplicaId === metadata.replicaId);
  for (const { name: topic, partitions } of image.topics.values()) {
    for (const { partition, replicas, removing } of partitions) {
      for (const { replicaId } of [...replicas, ...removing].filter(({ storeId }) => storeId === own?.storeId)) {
        folders.set(replicaId, {
          topic,
          partition,
          replicaId,
          directory: replicaDirectory(topic, partition, replicaId),
          isKnown: true,
        });
      }
    }
  }
  return [...folders.values()];
}

function copiedTo({ topics }: MetadataState, topic: string, partition: number): number {
  const mirror = mirrorIn(topics.get(topic)?.configs ?? new Map());
  if (mirror === undefined) return 0;
  return mirror.promotedOffsets === undefined ? Number.POSITIVE_INFINITY : (mirror.promotedOffsets[partition] ?? 0);
}

function checkpointOf({ replicaId, payload }: CopiedReplica): PartitionCheckpoint {
  if (payload.length > 0) return decodePartitionCheckpoint(payload);
  return { replicaId, index: 0, term: 0, state: { kind: 'inline', bytes: NO_PARTITION.state } };
}

/** The index stays that of `base`, because batches do not tell theirs. */
async function store(
  disk: Disk,
  directory: string,
  base: PartitionCheckpoint,
  { state, paths }: ExtendedState,
): Promise<PartitionCheckpoint> {
  for (const path of paths) {
    const file = await disk.openFile(path);
    await file.sync().finally(() => file.close());
  }
  await disk.syncDirectory(directory);
  await disk.syncDirectory(PARTITIONS_DIRECTORY);
  const bytes = encodePartitionState(state);
  const term = Math.max(base.term, state.epochs.at(-1)!.epoch);
  const reference = stateFileFor(bytes, base.index, undefined);
  if (reference === undefined) return { ...base, term, state: { kind: 'inline', bytes } };
  const name = `salvaged-${state.logEndOffset}.state`;
  await replaceFile(disk, `${directory}/${name}`, bytes);
  return { ...base, term, state: { kind: 'file', ...reference, name } };
}
