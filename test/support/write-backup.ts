/** Writes a recovery point from in-process brokers, independently of the backup leader's code. */

import { encodeMetadataState } from '../../src/broker/cluster/metadata/metadata-state-codec.ts';
import type { MetadataStateMachine } from '../../src/broker/cluster/metadata/metadata-state-machine.ts';
import { decodeCatchUpPiece, encodeCatchUpPosition } from '../../src/broker/partition/copy/catch-up-codec.ts';
import { decodePartitionState } from '../../src/broker/partition/partition-checkpoint.ts';
import { BackupFolder } from '../../src/modules/bucket/backup-folder.ts';
import { logKey, packKey, pointKey } from '../../src/modules/bucket/backup-keys.ts';
import { encodePoint, type ObjectRange, type PointRow } from '../../src/modules/bucket/point.ts';
import type { RaftDriver } from '../../src/raft/driver/raft-driver.ts';
import { type GroupId, METADATA_GROUP_ID } from '../../src/std/brands.ts';
import { crc32c } from '../../src/std/crc32c.ts';
import type { ObjectStore } from '../../src/std/object-store.ts';

export interface PartitionContent {
  readonly index: number;
  readonly term: number;
  readonly state: Uint8Array;
  /** Offset of the first batch. */
  readonly base: number;
  readonly batches: Uint8Array;
}

/** The snapshot that a replica would send to an empty follower. */
export async function contentOf(driver: RaftDriver, groupId: GroupId): Promise<PartitionContent> {
  const position = encodeCatchUpPosition({ logEndOffset: 0, lastEpoch: -1 });
  const source = await driver.get(groupId)!.stateMachine.openCatchUp(position);
  if (source === undefined) throw new Error(`Group ${groupId} has nothing to give`);
  const parts: Record<'data' | 'state', Uint8Array[]> = { data: [], state: [] };
  let base = 0;
  for (let bytes = await source.next(); bytes !== undefined; bytes = await source.next()) {
    const piece = decodeCatchUpPiece(bytes);
    if (piece.kind === 'begin') base = piece.fromOffset;
    else parts[piece.kind].push(piece.bytes);
  }
  await source.close();
  const { index, term } = source;
  return { index, term, base, state: Buffer.concat(parts.state), batches: Buffer.concat(parts.data) };
}

export interface WrittenBackup {
  readonly store: ObjectStore;
  readonly prefix?: string;
  readonly number?: number;
  readonly startedMs: number;
  /** Older contents to store for these groups, in place of their current contents. */
  readonly earlier?: ReadonlyMap<GroupId, PartitionContent>;
}

export async function writeBackup(
  driver: RaftDriver,
  { store, prefix = '', number = 1, startedMs, earlier }: WrittenBackup,
): Promise<void> {
  const { image } = driver.get(METADATA_GROUP_ID)!.stateMachine as MetadataStateMachine;
  const folder = new BackupFolder(store, prefix, image.clusterId);
  const objects = new Map<string, number>();
  const rows: PointRow[] = [];
  const states: Uint8Array[] = [];
  const pack = packKey(number, 1, Uint8Array.of(1));
  const put = async (key: string, content: Uint8Array): Promise<void> => {
    await store.create(folder.keyOf(key), [content]);
    objects.set(key, content.length);
  };
  const placeOf = (key: string, position: number, content: Uint8Array): ObjectRange => {
    return { key, position, sizeBytes: content.length, checksum: crc32c(content) };
  };
  for (const { topicId, isInternal, partitions } of image.topics.values()) {
    for (const { partition, groupId } of partitions) {
      const { index, term, base, state, batches } = earlier?.get(groupId) ?? (await contentOf(driver, groupId));
      const { logStartOffset, logEndOffset } = decodePartitionState(state);
      const position = states.reduce((sum, { length }) => sum + length, 0);
      states.push(state);
      const key = logKey(number, { topicId, partition }, Uint8Array.of(2));
      const hasRecords = !isInternal && batches.length > 0;
      if (hasRecords) await put(key, batches);
      rows.push({
        topicId,
        partition,
        index,
        term,
        logStartOffset: isInternal ? logEndOffset : logStartOffset,
        logEndOffset,
        state: placeOf(pack, position, state),
        extents: hasRecords ? [{ ...placeOf(key, 0, batches), base, next: logEndOffset, level: 0 }] : [],
      });
    }
  }
  await put(pack, Buffer.concat(states));
  const metadata = encodeMetadataState(image);
  const { clusterId, featureLevel } = image;
  const point = { number, clusterId, featureLevel, startedMs, metadata, gaps: [], objects, rows };
  await store.create(folder.keyOf(pointKey(number)), [encodePoint(point)]);
}
