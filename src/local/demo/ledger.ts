/** Compares the producers' acknowledgements with the records that a consumer reads. */

export interface ReadRecord {
  /** `topic/partition`. */
  readonly partition: string;
  readonly offset: number;
  readonly value: string;
}

export interface Verdict {
  readonly acknowledged: number;
  readonly readBack: number;
  /** Acknowledged values that are not there. */
  readonly lost: readonly string[];
  /** Exactly-once values that are there more than once. */
  readonly doubled: readonly string[];
  /** Further copies of other values, which a retry may leave. */
  readonly allowedDuplicates: number;
  /** Values of aborted transactions that were read. */
  readonly aborted: number;
  /** Exactly-once values that lie before an earlier value of their producer in the same partition. */
  readonly reordered: number;
  /** Never acknowledged, yet present: allowed, as an unanswered request may have succeeded. */
  readonly unacknowledgedPresent: number;
  /** No partition has a gap, apart from those with transaction markers. */
  readonly offsetsDense: boolean;
}

export class Ledger {
  /** In the order in which they were acknowledged. */
  readonly acknowledged: string[] = [];
  readonly attempted: string[] = [];
  /** Acknowledged values that must be stored once and in order → their producer. */
  readonly exactlyOnce = new Map<string, string>();
  readonly aborted = new Set<string>();

  /** `records` are in order within each partition. `hasMarkers` tells where transactions leave gaps. */
  verify(records: readonly ReadRecord[], hasMarkers: (partition: string) => boolean = () => false): Verdict {
    const first = new Map<string, ReadRecord>();
    const copies: string[] = [];
    const ends = new Map<string, number>();
    let offsetsDense = true;
    for (const record of records) {
      const { partition, offset, value } = record;
      if (first.has(value)) copies.push(value);
      else first.set(value, record);
      offsetsDense &&= hasMarkers(partition) || offset === (ends.get(partition) ?? 0);
      ends.set(partition, offset + 1);
    }
    const lost = this.acknowledged.filter((value) => !first.has(value));
    const doubled = copies.filter((value) => this.exactlyOnce.has(value));
    const known = new Set(this.acknowledged);
    return {
      acknowledged: this.acknowledged.length,
      readBack: this.acknowledged.length - lost.length,
      lost,
      doubled,
      allowedDuplicates: copies.length - doubled.length,
      aborted: [...this.aborted].filter((value) => first.has(value)).length,
      reordered: this.#countReordered(first),
      unacknowledgedPresent: [...first.keys()].filter((value) => !known.has(value)).length,
      offsetsDense,
    };
  }

  #countReordered(stored: ReadonlyMap<string, ReadRecord>): number {
    const highest = new Map<string, number>();
    let reordered = 0;
    for (const [value, producer] of this.exactlyOnce) {
      const record = stored.get(value);
      if (record === undefined) continue;
      const stream = `${producer} ${record.partition}`;
      if (record.offset < (highest.get(stream) ?? -1)) reordered += 1;
      else highest.set(stream, record.offset);
    }
    return reordered;
  }
}

/** Describes each violation of the guarantee. */
export function violations(verdict: Verdict): string[] {
  const found: string[] = [];
  if (verdict.lost.length > 0) found.push(`${verdict.lost.length} acknowledged records lost`);
  if (verdict.doubled.length > 0) found.push(`${verdict.doubled.length} records duplicated`);
  if (verdict.reordered > 0) found.push(`${verdict.reordered} records reordered`);
  if (verdict.aborted > 0) found.push(`${verdict.aborted} records of aborted transactions read`);
  if (!verdict.offsetsDense) found.push('offsets are not dense');
  return found;
}
