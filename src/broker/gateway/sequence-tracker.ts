/**
 * Tracks a kafkajs producer's sequence numbers for one partition, as seen on one connection.
 *
 * kafkajs has one request in flight per broker, but one counter for all brokers. If its gateway changes during
 * concurrent sends, a failure at the old gateway rewinds the counter past batches that the new one has stored. A leader
 * cannot tell the following batches from retries or delayed copies. The gateway can, as a connection is ordered.
 *
 * The hard case is a batch that repeats the sequence and the bytes of an acknowledged one. If all earlier numbers were
 * used on this connection, nothing can have rewound the counter, so it is a retry after a request timeout. If a request
 * at another broker may have held some, it can also be a new send, and is stored.
 */
import type { Random } from '../../std/environment.ts';
import {
  storedBaseSequence,
  storedProducerEpoch,
  storedProducerId,
  storedRecordCount,
} from '../partition/log/stored-batch.ts';
import { type BatchContent, digestOf } from '../partition/producers/batch-content.ts';
import { isSequenceBefore, lastSequenceOf } from '../partition/producers/producer-states.ts';

/** A send waits for at most 66 s for its turn at the old gateway, and then by default for 30 s for the response. */
const ELSEWHERE_MS_MAX = 120_000;

interface SeenBatch {
  readonly sequence: number;
  readonly nextSequence: number;
  readonly digest: number;
  readonly arrivedMs: number;
  readonly content: BatchContent;
  isAcknowledged: boolean;
}

export class SequenceTracker {
  readonly #producerId: number;
  readonly #producerEpoch: number;
  #last: SeenBatch | undefined;
  /** When the sequence last skipped numbers, which the producer must have used on another connection. */
  #skippedMs: number | undefined;
  /** The producer has sent equal batches in a row, or has shown that it sends concurrently. */
  #mayCollide = false;
  /** Set while the producer uses numbers again. The salt keeps its new batches apart from equal earlier ones. */
  #reuse: { readonly throughSequence: number; readonly salt: number } | undefined;

  constructor(first: Uint8Array) {
    this.#producerId = storedProducerId(first, 0);
    this.#producerEpoch = storedProducerEpoch(first, 0);
  }

  isProducerOf(batch: Uint8Array): boolean {
    return storedProducerId(batch, 0) === this.#producerId && storedProducerEpoch(batch, 0) === this.#producerEpoch;
  }

  /** Records the connection's next batch, and returns what the leader needs for its duplicate check. */
  contentOf(batch: Uint8Array, arrivedMs: number, isRewindConfirmed: boolean, random: Random): BatchContent {
    const sequence = storedBaseSequence(batch, 0);
    const digest = digestOf(batch);
    const last = this.#last;
    if (isSequenceBefore(last?.nextSequence ?? 0, sequence)) this.#skippedMs = arrivedMs;
    if (this.#reuse !== undefined && isSequenceBefore(this.#reuse.throughSequence, sequence)) this.#reuse = undefined;
    if (last !== undefined && this.#isReused(last, sequence, digest)) {
      const throughSequence = this.#reuse?.throughSequence ?? last.sequence;
      this.#reuse = { throughSequence, salt: 1 + Math.floor(random.next() * (2 ** 32 - 1)) };
    }
    const mayRewind = isRewindConfirmed || (this.#reuse !== undefined && this.#mayCollide);
    const content = { digest: (digest ^ (this.#reuse?.salt ?? 0)) >>> 0, mayRewind };
    const nextSequence = lastSequenceOf(sequence, storedRecordCount(batch, 0));
    this.#last = { sequence, nextSequence, digest, arrivedMs, content, isAcknowledged: false };
    return content;
  }

  /** False once the client has sent another batch, which it does only after it has given up on this one. */
  isAwaited(content: BatchContent): boolean {
    return content === this.#last?.content;
  }

  /** The client was told that the whole request with this batch succeeded. */
  acknowledged(content: BatchContent): void {
    if (this.isAwaited(content)) this.#last!.isAcknowledged = true;
  }

  #isReused(last: SeenBatch, sequence: number, digest: number): boolean {
    if (sequence !== last.sequence) {
      const isRewound = isSequenceBefore(sequence, last.sequence);
      this.#mayCollide ||= isRewound || digest === last.digest;
      return isRewound;
    }
    if (!last.isAcknowledged || digest !== last.digest || this.#skippedMs === undefined) return false;
    if (this.#mayCollide) return true;
    const mayBeOpenElsewhere = last.arrivedMs - this.#skippedMs < ELSEWHERE_MS_MAX;
    // The other request has ended now: it caused this rewind, or it is older than one that has timed out.
    this.#skippedMs = Number.NEGATIVE_INFINITY;
    return mayBeOpenElsewhere;
  }
}
