/** Tiered objects and their keys. */

/** One object: whole batches in the segment file format, followed by an index. */
export interface TieredExtent {
  readonly isList?: undefined;
  /** The first batch's base offset. */
  readonly base: number;
  /** The offset after the last record. */
  readonly next: number;
  /** The uploading leader's term. */
  readonly term: number;
  /** 16 hexadecimal digits: no two uploads share an object. */
  readonly nonce: string;
  /** Excludes the index. */
  readonly sizeBytes: number;
  readonly indexBytes: number;
  /** CRC-32C of the batches. */
  readonly checksum: number;
  /** -1 if no record has one. */
  readonly maxTimestampMs: number;
}

/** A committed extent. */
export interface HeldExtent extends TieredExtent {
  /** The time of the command that added it, or -1. */
  readonly addedMs: number;
}

/** Stands for consecutive extents, which an immutable object lists. Offsets, size and times cover all of them. */
export interface ExtentList extends Omit<HeldExtent, 'isList' | 'indexBytes' | 'checksum'> {
  readonly isList: true;
  readonly count: number;
  /** The size of the list's own object. */
  readonly listBytes: number;
  /** CRC-32C of the list's rows. */
  readonly checksum: number;
  /** The latest time from which retention ages one of the extents, or the largest number if one has no such time. */
  readonly agedFromMs: number;
}

export type TierEntry = TieredExtent | ExtentList;
export type HeldEntry = HeldExtent | ExtentList;

/** Describes the same extents in another way: by a new list, or without their list. */
export interface Relisting {
  /** The nonces of consecutive entries. */
  readonly replaced: readonly string[];
  readonly entries: readonly HeldEntry[];
}

/** What the key of an object is made of. */
export interface TieredName extends Pick<TieredExtent, 'base' | 'term' | 'nonce'> {
  readonly isList?: true | undefined;
}

/** An extent or list whose object is waiting to be deleted. */
export interface DroppedExtent extends TieredName {
  /** The Raft index of the entry that dropped it. */
  readonly index: number;
  /** The list, if its extents were dropped with it. The extents of a list that was only replaced are still in use. */
  readonly whole?: ExtentList | undefined;
}

export interface TieredPartition {
  readonly topicId: string;
  readonly partition: number;
}

/** Relative to the cluster's prefix. */
export const TIER = 'tier/';

export function tieredFolder({ topicId, partition }: TieredPartition): string {
  return `${TIER}${topicId}/${partition}/`;
}

export function tieredKey(partition: TieredPartition, { base, term, nonce, isList }: TieredName): string {
  return `${tieredFolder(partition)}${isList ? 'lists/' : ''}${String(base).padStart(20, '0')}-${term}-${nonce}`;
}

/** Returns undefined for a key in an unknown format. */
export function parseTieredKey(key: string): TieredName | undefined {
  const [, lists, base, term, nonce] = /\/(lists\/)?(\d{20})-(\d+)-([0-9a-f]{16})$/.exec(key) ?? [];
  if (nonce === undefined) return undefined;
  return { base: Number(base), term: Number(term), nonce, ...(lists !== undefined && { isList: true }) };
}

/** The time from which retention counts, or -1. Records without timestamps age from their upload. */
export function agedFromMs(entry: HeldEntry): number {
  if (entry.isList) return entry.agedFromMs;
  return entry.maxTimestampMs >= 0 ? entry.maxTimestampMs : entry.addedMs;
}

export function objectBytes(entry: TierEntry): number {
  return entry.isList ? entry.listBytes : entry.sizeBytes + entry.indexBytes;
}
