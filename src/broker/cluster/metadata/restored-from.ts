/** The metadata about the backup that a cluster was restored from. */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import type { InitialState } from '../../../raft/raft-group.ts';
import { type GroupId, groupId, logIndex, term } from '../../../std/brands.ts';

export interface BackupOrigin {
  /** The backup location, valid on every broker. */
  readonly address: string;
  /** The cluster that wrote the backup. */
  readonly clusterId: string;
  readonly point: number;
  /** When the recovery point was started. `timeMs` is when it was restored. */
  readonly pointMs: number;
  readonly timeMs: number;
  /**
   * Restored groups start after this index and term, which exceed any that a client or broker has seen. The field's
   * name is part of a call between brokers.
   */
  readonly seed: InitialState;
}

export interface RestoredFrom extends BackupOrigin {
  /** Time excluded from retention: from the recovery point to the restore, summed over successive restores. */
  readonly pauseMs: number;
  /** The restored groups, as a half-open range. */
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
