/** A partition for tiered storage tests: batches in memory, and an extent list that follows the real rules. */
import { EpochTable } from '../../src/broker/partition/log/epoch-table.ts';
import {
  stampStoredBatch,
  storedBaseOffset,
  storedMaxTimestampMs,
  storedNextOffset,
} from '../../src/broker/partition/log/stored-batch.ts';
import type { ColdLog } from '../../src/broker/partition/tier/cold-reader.ts';
import type { TierablePartition, UntieredRecords } from '../../src/broker/partition/tier/tierable-partition.ts';
import type { DroppedExtent, HeldExtent, TieredExtent } from '../../src/broker/partition/tier/tiered-extent.ts';

export class FakeTierablePartition implements TierablePartition, ColdLog {
  readonly gapsTo = 0;
  readonly topic = 'orders';
  readonly topicId: string;
  readonly isTiered = true;
  mayHaveObjects = true;
  readonly partition = 3;
  ledTerm: number | undefined = 1;
  logStart = 0;
  localStartOffset = 0;
  readonly listableOffset = 0;
  extents: HeldExtent[] = [];
  dropped: DroppedExtent[] = [];
  readonly epochs = new EpochTable();
  readonly batches: Uint8Array[] = [];
  readonly heldBytes = 0;
  #index = 0;
  /** The maximum size of a read. */
  readonly #readBytes: number;
  /** The injected outcome of a command that adds an extent. The state can still reject it. */
  outcome: () => Promise<'applied' | 'refused' | 'lost'> = () => Promise.resolve('applied');

  constructor(topicId = 'topic', readBytes = 1_000) {
    this.topicId = topicId;
    this.#readBytes = readBytes;
  }

  get logStartOffset(): number {
    return this.logStart;
  }

  get end(): number {
    const last = this.batches.at(-1);
    return last === undefined ? 0 : storedNextOffset(last, 0);
  }

  /** Everything is in closed segments. */
  append(batches: readonly Uint8Array[]): void {
    for (const batch of batches) {
      const bytes = Uint8Array.from(batch);
      this.epochs.didAppend(this.ledTerm ?? 1, this.end);
      stampStoredBatch(bytes, 0, this.end, this.ledTerm ?? 1);
      this.batches.push(bytes);
    }
  }

  untiered(): UntieredRecords | undefined {
    const from = this.extents.at(-1)?.next ?? this.logStart;
    const to = this.end;
    if (from >= to) return undefined;
    const sizeBytes = this.#between(from, to).reduce((sum, { length }) => sum + length, 0);
    return { from, to, sizeBytes, segments: 1 };
  }

  async readBatches(from: number, to: number): ReturnType<TierablePartition['readBatches']> {
    if (from < this.logStart) return undefined;
    const run: Uint8Array[] = [];
    let sizeBytes = 0;
    for (const batch of this.#between(from, to)) {
      if (run.length > 0 && sizeBytes + batch.length > this.#readBytes) break;
      run.push(batch);
      sizeBytes += batch.length;
    }
    return { base: storedBaseOffset(run[0]!, 0), next: storedNextOffset(run.at(-1)!, 0), bytes: Buffer.concat(run) };
  }

  async addExtent(extent: TieredExtent): Promise<boolean> {
    const outcome = await this.outcome();
    if (outcome === 'refused') return false;
    const last = this.extents.at(-1);
    const follows =
      last === undefined ? extent.base <= this.logStart && extent.next > this.logStart : last.next === extent.base;
    const isTaken = extent.term === this.ledTerm && follows;
    if (isTaken) this.extents = [...this.extents, { ...extent, addedMs: -1 }];
    if (outcome === 'lost') throw new Error('The outcome is not known');
    return isTaken;
  }

  relist(): Promise<boolean> {
    return Promise.reject(new Error('Nothing is released'));
  }

  async forgetDropped(extents: readonly DroppedExtent[]): Promise<void> {
    const nonces = new Set(extents.map(({ nonce }) => nonce));
    this.dropped = this.dropped.filter(({ nonce }) => !nonces.has(nonce));
  }

  moveStart(to: number): void {
    this.logStart = to;
    this.#index++;
    this.epochs.moveLogStart(to, this.end);
    const over = this.extents.filter(({ next }) => next <= to);
    this.dropped.push(...over.map(({ base, term, nonce }) => ({ base, term, nonce, index: this.#index })));
    this.extents = this.extents.filter(({ next }) => next > to);
  }

  /** The batches with a record in [from, to). */
  #between(from: number, to: number): Uint8Array[] {
    return this.batches.filter((batch) => storedNextOffset(batch, 0) > from && storedBaseOffset(batch, 0) < to);
  }

  /** The first offset at or after both `from` and `timestampMs`. Each batch has a single timestamp. */
  firstAsNew(from: number, timestampMs: number): number | undefined {
    const found = this.#between(from, this.end).find((batch) => storedMaxTimestampMs(batch, 0) >= timestampMs);
    return found && Math.max(from, storedBaseOffset(found, 0));
  }
}
