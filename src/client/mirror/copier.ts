/**
 * Reads partitions from the source and writes them to the target. Any surprise ends a partition's copy, and its owner
 * starts a new one from what both clusters have by then.
 */

import { gapBatches } from '../../kafka-protocol/copied-batches.ts';
import { type ReadRange, readFetched } from '../consumer/read-partitions.ts';
import { nameOf } from '../topic-partition.ts';
import { type Clusters, MirrorStop } from './clusters.ts';
import { type CopiedPiece, copiedPiece } from './copied-pieces.ts';
import { CopyWriter, type Destination } from './copy-writer.ts';

export interface CopyPlan extends Omit<Destination, 'hasEnded' | 'fail'> {
  /** Where the target's partition ends. */
  readonly end: number;
  /** Where the source's begins and ends. */
  readonly sourceStart: number;
  readonly sourceEnd: number;
  /** The source's leader epoch when both were compared. A later leader may have truncated the log. */
  readonly epoch: number;
  /** Why records after a gap that compaction has left cannot be copied now. */
  whyNotCompacted(): MirrorStop | undefined;
  onStored(piece: Pick<CopiedPiece, 'next' | 'lastMs'>): void;
  onEnd(reason: Error | { readonly epoch: number }): void;
}

interface Copy extends Destination {
  readonly plan: CopyPlan;
  hasEnded: boolean;
  /** All before it is written, or on its way. */
  next: number;
}

export class Copier {
  readonly #source: Clusters['source'];
  readonly #writer: CopyWriter;
  readonly #copies = new Map<string, Copy>();
  #reading = new AbortController();
  #isClosed = false;

  constructor({ source, target }: Clusters) {
    this.#source = source;
    this.#writer = new CopyWriter(target);
  }

  has(name: string): boolean {
    return this.#copies.has(name);
  }

  start(plans: readonly CopyPlan[]): void {
    if (plans.length === 0 || this.#isClosed) return;
    for (const plan of plans) {
      const { topic, partition, leader, topicId, sourceTopicId, end: next, sourceStart, sourceEnd } = plan;
      const fail = (error: Error): void => this.#end(copy, error);
      const copy: Copy = { topic, partition, leader, topicId, sourceTopicId, plan, next, hasEnded: false, fail };
      this.#copies.set(nameOf(copy), copy);
      // No fetch will tell where an empty partition ends.
      if (sourceStart === sourceEnd && next < sourceEnd)
        this.#write(copy, { batches: [...gapBatches(next, sourceEnd)], next: sourceEnd, lastMs: -1 });
    }
    this.#readAgain();
  }

  stop(name: string): void {
    const copy = this.#copies.get(name);
    if (copy === undefined) return;
    copy.hasEnded = true;
    this.#copies.delete(name);
  }

  close(): void {
    this.#isClosed = true;
    for (const name of this.#copies.keys()) this.stop(name);
    this.#reading.abort();
    this.#writer.close();
  }

  #end(copy: Copy, reason: Parameters<CopyPlan['onEnd']>[0]): void {
    if (copy.hasEnded) return;
    this.stop(nameOf(copy));
    copy.plan.onEnd(reason);
  }

  #readAgain(): void {
    this.#reading.abort();
    this.#reading = new AbortController();
    const copies = new Map(this.#copies);
    this.#read(copies, this.#reading.signal).catch((error: Error) => {
      for (const copy of copies.values()) copy.fail(error);
    });
  }

  async #read(copies: ReadonlyMap<string, Copy>, signal: AbortSignal): Promise<void> {
    const ranges = Array.from(copies.values(), ({ topic, partition, next, plan }): ReadRange => {
      return { topic, partition, from: Math.max(next, plan.sourceStart) };
    });
    const options = { isolation: 'read_committed', signal, outlastsErrors: true } as const;
    const pieces = readFetched(this.#source, ranges, options, (fetched, range) => {
      const copy = copies.get(nameOf(range))!;
      return fetched.records?.length ? [{ copy, ...copiedPiece(fetched, copy.next) }] : [];
    });
    for await (const piece of pieces) {
      if (signal.aborted) return;
      if ('copy' in piece) {
        // The reading would go on with a partition whose copy has ended.
        if (piece.copy.hasEnded || !this.#take(piece.copy, piece)) return this.#readAgain();
      } else {
        copies.get(nameOf(piece))!.fail(new Error(`On the source: ${piece.problem}`));
        return this.#readAgain();
      }
      await this.#writer.room();
    }
  }

  /** Returns false if the copy has ended. */
  #take(copy: Copy, piece: CopiedPiece): boolean {
    const { plan } = copy;
    const stop = piece.isCompacted && copy.next > 0 ? plan.whyNotCompacted() : undefined;
    if (piece.epoch > plan.epoch) this.#end(copy, { epoch: piece.epoch });
    else if (stop !== undefined) copy.fail(stop);
    else if (piece.batches.length > 0) this.#write(copy, piece);
    else if (piece.flaw !== undefined) {
      const cause = `The source's batch at offset ${piece.next} of ${nameOf(copy)} cannot be copied. ${piece.flaw}`;
      copy.fail(
        new MirrorStop(cause, 'Repair or delete it on the source. Only the format of Kafka 0.11 and later is copied'),
      );
    }
    return !copy.hasEnded;
  }

  #write(copy: Copy, { batches, next, lastMs }: Pick<CopiedPiece, 'batches' | 'next' | 'lastMs'>): void {
    copy.next = next;
    this.#writer.write(copy, batches, () => copy.plan.onStored({ next, lastMs }));
  }
}
