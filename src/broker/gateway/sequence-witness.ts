/**
 * What one connection shows about a kafkajs producer's sequence numbers in one partition.
 *
 * kafkajs has one request in flight per broker, but one counter for all brokers. When its gateway changes under
 * concurrent sends, a failure at the old gateway takes the counter back over batches that the new one has stored. A
 * leader cannot tell the batches that follow from retries or from delayed copies. The connection can: it is ordered.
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
/** kafkajs waits longer than this before a retry. What arrives sooner was already on its way. */
const RETRY_BACKOFF_MS_MIN = 100;

export class SequenceWitness {
  #producerId = -1;
  #producerEpoch = -1;
  #sequence = -1;
  /** kafkajs stamps each attempt with its own clock, unless the application gives timestamps. */
  #timestampMs = -1;
  #isAcknowledged = false;
  #confirmedFromMs = Number.POSITIVE_INFINITY;

  /** How the leader is to judge the connection's next batch. */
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

  /** The leader took the last batch for a delayed copy, and the client is told to retry. Only a live one will. */
  challenged(nowMs: number): void {
    this.#confirmedFromMs = Math.min(this.#confirmedFromMs, nowMs + RETRY_BACKOFF_MS_MIN);
  }
}
