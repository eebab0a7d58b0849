/** Records of a partition that are in the bucket, as the state of the partition names them. */

/** Whole batches back to back, as a segment file has them. */
export interface TieredExtent {
  /** Of the first batch. */
  readonly base: number;
  /** Behind the last record. */
  readonly next: number;
  /** Of the leader that uploaded it. */
  readonly term: number;
  /** 16 hexadecimal digits: no two uploads share an object. */
  readonly nonce: string;
  /** Of the batches, which the object begins with. */
  readonly sizeBytes: number;
  /** Of the index behind them. */
  readonly indexBytes: number;
  /** CRC-32C of the batches. */
  readonly checksum: number;
  /** -1 if no record has one. */
  readonly maxTimestampMs: number;
}

/** One that no reader needs any more, until its object is removed. */
export interface DroppedExtent extends Pick<TieredExtent, 'base' | 'term' | 'nonce'> {
  /** Of the entry that dropped it. */
  readonly index: number;
}

export interface TieredPartition {
  readonly topicId: string;
  readonly partition: number;
}

/** Below the folder of the cluster. */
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

/** Undefined: the key is of nothing that this version uploads. */
export function parseTieredKey(key: string): Pick<TieredExtent, 'base' | 'term' | 'nonce'> | undefined {
  const [, base, term, nonce] = /\/(\d{20})-(\d+)-([0-9a-f]{16})$/.exec(key) ?? [];
  return nonce === undefined ? undefined : { base: Number(base), term: Number(term), nonce };
}
