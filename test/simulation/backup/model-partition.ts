/** A model partition. Its records contain their offsets, and it keeps its state for every index. */

import { type LogRange, TierState } from '../../../src/broker/partition/tier/tier-state.ts';
import type { PartitionId } from '../../../src/modules/bucket/backup-keys.ts';
import { type Compaction, compacted, NOT_COMPACTED } from './compacted-records.ts';

export const CLUSTER_ID = 'Zm9yIGEgdGVzdCBvbmx5IQ';
export const RECORD_BYTES = 10;

const NOTHING = new Uint8Array(0);

/** A partition's state after one command. */
export interface Moment {
  readonly atMs: number;
  readonly start: number;
  readonly end: number;
  /** Coordinators only: committed offsets by partition. */
  readonly offsets: Readonly<Record<string, number>>;
  readonly compaction: Compaction;
}

interface Run {
  readonly base: number;
  readonly next: number;
  readonly bytes: Uint8Array;
}

export class ModelPartition {
  readonly topicId: string;
  readonly partition: number;
  readonly isCoordinator: boolean;
  readonly isCompacted: boolean;
  readonly moments: Moment[] = [];
  /** First offsets of batches, and the end. */
  readonly borders = [0];
  term = 1;
  /** How long the files lag behind a compaction. */
  compactionMs = 0;
  leader: number | undefined;
  tier = TierState.NONE;
  /** The stale view of the previous leader. */
  deposed: { readonly tier: TierState; readonly leader: number | undefined; readonly term: number } | undefined;
  /** Left out of the backup. */
  isExcluded = false;
  wasExcluded = false;

  constructor({ topicId, partition }: PartitionId, leader: number, atMs: number) {
    this.topicId = topicId;
    this.partition = partition;
    this.isCoordinator = partition === -1;
    this.isCompacted = partition === 1;
    this.leader = leader;
    this.moments.push({ atMs, start: 0, end: 0, offsets: {}, compaction: NOT_COMPACTED });
  }

  get name(): string {
    return `${this.topicId}-${this.partition}`;
  }

  get now(): Moment {
    return this.moments.at(-1)!;
  }

  get range(): LogRange {
    return { startOffset: this.now.start, endOffset: this.now.end };
  }

  get index(): number {
    return this.moments.length - 1;
  }

  apply(change: Partial<Moment>, atMs: number): void {
    this.moments.push({ ...this.now, ...change, atMs });
  }

  lead(leader: number | undefined, atMs: number): void {
    this.deposed = { tier: this.tier, leader: this.leader, term: this.term };
    this.term++;
    this.apply({}, atMs);
    this.leader = leader;
  }

  moveStart(start: number, atMs: number): void {
    this.apply({ start }, atMs);
    this.tier = this.tier.moveLogStart(start, this.index);
  }

  /** Turns tiering off. */
  untier(atMs: number): void {
    this.moveStart(Math.max(this.now.start, this.tier.releasedOffset), atMs);
    this.tier = this.tier.clear(this.range, this.index)!;
  }

  /** The last record stays. */
  compact({ to, removeTo }: Compaction, atMs: number): void {
    const { compaction, end } = this.now;
    const next = {
      to: Math.min(to, end - 1),
      removeTo: Math.max(compaction.removeTo, Math.min(removeTo, compaction.to)),
    };
    if (next.to > compaction.to) this.apply({ compaction: next }, atMs);
  }

  /** The files follow a compaction a moment after its command. */
  filesCompacted(nowMs: number): Compaction {
    return this.moments.findLast(({ atMs }, at) => at === 0 || atMs <= nowMs - this.compactionMs)!.compaction;
  }

  restOf({ next, bytes }: Run, offset: number): Run {
    const base = this.borders.findLast((border) => border <= offset)!;
    return { base, next, bytes: textOf(offsetsIn(bytes).filter((each) => each >= base)) };
  }

  /** Reads the surviving records of some batches, starting with the batch that holds `from`. */
  read(from: number, to: number, records: number, compaction = this.now.compaction): Run {
    const { borders } = this;
    let at = borders.findLastIndex((border) => border <= from);
    let run: Run | undefined;
    for (; borders[at]! < to && (run === undefined || run.next < from + records); at++) {
      const left = compacted(borders[at]!, borders[at + 1]!, compaction);
      const next = left.at(-1)! + 1;
      if (left.length === 0 || next <= from) continue;
      run = {
        base: run?.base ?? Math.min(from, borders[at]!),
        next,
        bytes: Buffer.concat([run?.bytes ?? NOTHING, textOf(left)]),
      };
    }
    return run ?? { base: from, next: to, bytes: NOTHING };
  }

  append(records: number, atMs: number): void {
    const end = this.now.end + records;
    this.borders.push(end);
    this.apply({ end }, atMs);
  }
}

export function recordsOf(from: number, to: number): Buffer {
  return textOf(Array.from({ length: to - from }, (_, i) => from + i));
}

function textOf(offsets: readonly number[]): Buffer {
  return Buffer.from(offsets.map((offset) => `${offset}`.padStart(RECORD_BYTES)).join(''));
}

export function offsetsIn(records: Uint8Array): number[] {
  const text = Buffer.from(records).toString();
  return Array.from({ length: text.length / RECORD_BYTES }, (_, i) =>
    Number(text.slice(i * RECORD_BYTES, (i + 1) * RECORD_BYTES)),
  );
}
