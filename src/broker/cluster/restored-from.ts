/** The backup from which a cluster was restored, as its metadata remembers it. */
import type { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import type { GroupSeed } from '../../raft/raft-group.ts';
import { type GroupId, groupId, logIndex, term } from '../../std/brands.ts';

export interface BackupOrigin {
  /** Of the backups, as every broker opens it. */
  readonly address: string;
  /** Whose backup it is. */
  readonly clusterId: string;
  readonly point: number;
  /** When the point was begun, and when it was restored. */
  readonly pointMs: number;
  readonly timeMs: number;
  /** All restored groups go on behind these: no client and no broker ever saw higher ones. */
  readonly seed: GroupSeed;
}

export interface RestoredFrom extends BackupOrigin {
  /** Between the point and the restore nothing aged. It is more if the backup is that of a restored cluster. */
  readonly pauseMs: number;
  /** The groups that go on from the backup: from the first to below the second. */
  readonly groups: readonly [GroupId, GroupId];
  /** All replicas have their state: the backup is not needed any more. */
  readonly isComplete: boolean;
}

export function isRestored({ groups: [first, end] }: RestoredFrom, groupId: GroupId): boolean {
  return groupId >= first && groupId < end;
}

export function writeOrigin(writer: ByteWriter, origin: BackupOrigin): void {
  writer.compactString(origin.address);
  writer.compactString(origin.clusterId);
  writer.int64(origin.point);
  writer.int64(origin.pointMs);
  writer.int64(origin.timeMs);
  writer.int64(origin.seed.index);
  writer.int64(origin.seed.term);
}

export function readOrigin(reader: ByteReader): BackupOrigin {
  return {
    address: reader.compactString(),
    clusterId: reader.compactString(),
    point: reader.int64(),
    pointMs: reader.int64(),
    timeMs: reader.int64(),
    seed: { index: logIndex(reader.int64()), term: term(reader.int64()) },
  };
}

export function writeRestoredFrom(writer: ByteWriter, restored: RestoredFrom): void {
  writeOrigin(writer, restored);
  writer.int64(restored.pauseMs);
  for (const group of restored.groups) writer.int64(group);
  writer.bool(restored.isComplete);
}

export function readRestoredFrom(reader: ByteReader): RestoredFrom {
  return {
    ...readOrigin(reader),
    pauseMs: reader.int64(),
    groups: [groupId(reader.int64()), groupId(reader.int64())],
    isComplete: reader.bool(),
  };
}
