/** The metadata about backup takeovers. See `src/modules/bucket/ownership.ts`. */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { readList, writeList } from './list-codec.ts';

export interface BackupOwner {
  /** The ownership object's sequence number. The highest wins. */
  readonly number: number;
  readonly clusterId: string;
  readonly sinceMs: number;
}

/** The backup of a cluster that is gone for good. */
export interface TakenOverBackup {
  /** The backup location, valid on every broker. */
  readonly address: string;
  /** The cluster that wrote the backup. */
  readonly clusterId: string;
  /** Only the owner may act on the backup. It may be another cluster. */
  readonly owner: BackupOwner;
  /** The backup has been deleted completely. */
  readonly isRemoved: boolean;
}

export interface OwnershipState {
  /** The owner of this cluster's backup. Undefined if it was never taken over. */
  readonly owner: BackupOwner | undefined;
  readonly takenOver: readonly TakenOverBackup[];
}

export const NO_OWNERSHIP: OwnershipState = { owner: undefined, takenOver: [] };

/** A restored cluster inherits the source's list, so that it can take those backups over too. */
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
