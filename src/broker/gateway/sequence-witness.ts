/**
 * Tracks a kafkajs producer's sequence numbers for one partition, as seen on one connection.
 *
 * kafkajs has one request in flight per broker, but one counter for all brokers. If its gateway changes during
 * concurrent sends, a failure at the old gateway rewinds the counter past batches that the new one has stored. A leader
 * cannot tell the following batches from retries or delayed copies. The gateway can, as a connection is ordered.
 */
import type { Random } from '../../std/environment.ts';
import { type BatchContent, digestOf } from '../partition/batch-content.ts';
import {
  storedBaseSequence,
  storedMaxTimestampMs,
  storedProducerEpoch,
  storedProducerId,
} from '../partition/log/stored-batch.ts';
import { isSequenceBefore } from '../partition/producer-states.ts';

/** After a successful response, kafkajs retries on the same connection only if its request timeout came first. */
const REQUEST_TIMEOUT_MS_MIN = 1_000;
/** kafkajs backs off for longer than this. A batch that arrives sooner was already in transit. */
const RETRY_BACKOFF_MS_MIN = 100;

export class SequenceWitness {
  #producerId = -1;
  #producerEpoch = -1;
  #sequence = -1;
  /** kafkajs stamps each attempt with its own clock, unless the application gives timestamps. */
  #timestampMs = -1;
  #isAcknowledged = false;
  #confirmedFromMs = Number.POSITIVE_INFINITY;

  /** Records the connection's next batch, and returns what the leader needs for its duplicate check. */
  contentOf(batch: Uint8Array, nowMs: number, random: Random): BatchContent {
    const producerId = storedProducerId(batch, 0);
    const producerEpoch = storedProducerEpoch(batch, 0);
    const sequence = storedBaseSequence(batch, 0);
    const timestampMs = storedMaxTimestampMs(batch, 0);
    const isSameProducer = producerId === this.#producerId && producerEpoch === this.#producerEpoch;
    const isSameSequence = isSameProducer && sequence === this.#sequence;
    const sinceMs = timestampMs - this.#timestampMs;
    const isReused = isSameSequence
      ? this.#isAcknowledged && sinceMs > 0 && sinceMs < REQUEST_TIMEOUT_MS_MIN
      : isSameProducer && isSequenceBefore(sequence, this.#sequence);
    this.#producerId = producerId;
    this.#producerEpoch = producerEpoch;
    this.#sequence = sequence;
    this.#timestampMs = timestampMs;
    this.#isAcknowledged = false;
    if (!isSameSequence) this.#confirmedFromMs = Number.POSITIVE_INFINITY;
    // Another send has this sequence, maybe with the same bytes. A random digest keeps the two apart.
    if (isReused) return { digest: Math.floor(random.next() * 2 ** 32), mayRewind: true };
    return { digest: digestOf(batch), mayRewind: nowMs >= this.#confirmedFromMs };
  }

  /** The client was told that the whole request with the last batch succeeded. */
  acknowledged(): void {
    this.#isAcknowledged = true;
  }

  /** The leader suspects a delayed copy, so the client is told to retry. It only will if it is still waiting. */
  challenged(nowMs: number): void {
    this.#confirmedFromMs = Math.min(this.#confirmedFromMs, nowMs + RETRY_BACKOFF_MS_MIN);
  }
}
