/** Tiered objects and their keys. */

/** One object: whole batches in the segment file format, followed by an index. */
export interface TieredExtent {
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

/** An extent whose object is waiting to be deleted. */
export interface DroppedExtent extends Pick<TieredExtent, 'base' | 'term' | 'nonce'> {
  /** The Raft index of the entry that dropped it. */
  readonly index: number;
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

export function tieredKey(
  partition: TieredPartition,
  { base, term, nonce }: Pick<TieredExtent, 'base' | 'term' | 'nonce'>,
): string {
  return `${tieredFolder(partition)}${String(base).padStart(20, '0')}-${term}-${nonce}`;
}

/** Returns undefined for a key in an unknown format. */
export function parseTieredKey(key: string): Pick<TieredExtent, 'base' | 'term' | 'nonce'> | undefined {
  const [, base, term, nonce] = /\/(\d{20})-(\d+)-([0-9a-f]{16})$/.exec(key) ?? [];
  return nonce === undefined ? undefined : { base: Number(base), term: Number(term), nonce };
}
