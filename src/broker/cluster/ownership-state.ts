/** What the metadata group knows of clusters that took over from each other, see `src/modules/remote/backup/ownership.ts`. */
import type { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../kafka-protocol/byte-writer.ts';
import { readList, writeList } from './list-codec.ts';

export interface BackupOwner {
  /** Of the object that says so; the highest one counts. */
  readonly number: number;
  readonly clusterId: string;
  readonly sinceMs: number;
}

/** The backup of a cluster that is gone for good. */
export interface TakenOverBackup {
  /** Of the backups, as every broker opens it. */
  readonly address: string;
  /** Whose backup it was. */
  readonly clusterId: string;
  /** Another cluster than this one: only that one may do anything with it. */
  readonly owner: BackupOwner;
  /** Nothing is left in there. */
  readonly isRemoved: boolean;
}

export interface OwnershipState {
  /** Of the backup of this cluster; undefined: nobody ever took it over. */
  readonly owner: BackupOwner | undefined;
  readonly takenOver: readonly TakenOverBackup[];
}

export const NO_OWNERSHIP: OwnershipState = { owner: undefined, takenOver: [] };

/** What becomes of it in a cluster that is restored: it may take over whatever the other one had taken over, too. */
export function restoredOwnership(own: OwnershipState, { takenOver }: OwnershipState): OwnershipState {
  return { owner: own.owner, takenOver };
}

export function writeOwner(writer: ByteWriter, { number, clusterId, sinceMs }: BackupOwner): void {
  writer.uvarint(number);
  writer.compactString(clusterId);
  writer.int64(sinceMs);
}

export function readOwner(reader: ByteReader): BackupOwner {
  return { number: reader.uvarint(), clusterId: reader.compactString(), sinceMs: reader.int64() };
}

export function writeTakenOver(writer: ByteWriter, backup: TakenOverBackup): void {
  writer.compactString(backup.address);
  writer.compactString(backup.clusterId);
  writeOwner(writer, backup.owner);
  writer.bool(backup.isRemoved);
}

export function readTakenOver(reader: ByteReader): TakenOverBackup {
  return {
    address: reader.compactString(),
    clusterId: reader.compactString(),
    owner: readOwner(reader),
    isRemoved: reader.bool(),
  };
}

export function writeOwnership(writer: ByteWriter, { owner, takenOver }: OwnershipState): void {
  writeList(writer, owner === undefined ? [] : [owner], (each) => writeOwner(writer, each));
  writeList(writer, takenOver, (backup) => writeTakenOver(writer, backup));
}

export function readOwnership(reader: ByteReader): OwnershipState {
  const [owner] = readList(reader, () => readOwner(reader));
  return { owner, takenOver: readList(reader, () => readTakenOver(reader)) };
}
