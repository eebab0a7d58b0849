import { assert } from '../../std/assert.ts';
import { SequenceTracker } from './sequence-tracker.ts';

export interface SentBatch {
  /** Set while its result waits for those of earlier batches. */
  onOldest: (() => void) | undefined;
}

/**
 * Keeps one connection's batches for one partition in order. Several may be in flight, but only to one leader. After a
 * failure nothing is sent until all of them have completed, so that retries start with the oldest.
 */
export class PartitionPipeline {
  /** Since when the leader has rejected every batch for lack of replicas or space. */
  rejectedSinceMs: number | undefined;
  #tracker: SequenceTracker | undefined;
  /** Oldest first. */
  readonly #inFlight: SentBatch[] = [];
  #term = -1;
  #hasFailure = false;
  #heldBackInPass = -1;

  get isIdle(): boolean {
    return this.#inFlight.length === 0;
  }

  /** A batch waits for its retry while later ones are still in flight. */
  get hasFailure(): boolean {
    return this.#hasFailure;
  }

  trackerOf(batch: Uint8Array): SequenceTracker {
    if (this.#tracker?.isProducerOf(batch) !== true) this.#tracker = new SequenceTracker(batch);
    return this.#tracker;
  }

  /** Counts a batch as sent to the leader of `term`, unless it would overtake an earlier one. */
  admit(batch: SentBatch, term: number, pass: number): boolean {
    if (pass === this.#heldBackInPass) return false;
    if (!this.isIdle && (this.#hasFailure || term !== this.#term)) return false;
    this.#inFlight.push(batch);
    this.#term = term;
    return true;
  }

  /** A batch cannot be sent in this pass over the connection's requests, so no later one may be. */
  holdBack(pass: number): void {
    this.#heldBackInPass = pass;
  }

  isOldest(batch: SentBatch): boolean {
    return this.#inFlight[0] === batch;
  }

  ended(batch: SentBatch, willRetry: boolean): void {
    const position = this.#inFlight.indexOf(batch);
    assert(position !== -1, 'Only a batch in flight can end');
    this.#inFlight.splice(position, 1);
    batch.onOldest = undefined;
    this.#hasFailure = !this.isIdle && (this.#hasFailure || willRetry);
    this.#inFlight[0]?.onOldest?.();
  }
}
