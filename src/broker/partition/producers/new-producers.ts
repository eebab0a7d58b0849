/**
 * Decides whether an unknown idempotent producer may start at a sequence other than 0.
 *
 * After its topic is recreated, a producer continues its old sequence, and may be unable to reset it. But that looks
 * like the second of two pipelined batches whose first went to the previous leader. Accepting it would reorder them, so
 * the leader must be sure that no earlier batch is in flight:
 *
 * - The partition's first leader has seen every batch. It waits briefly for retries of those rejected before it led.
 * - A later leader waits until the batch has been retried for a full request timeout. By then the client would have
 *   retried an earlier one.
 * - For a producer that may have expired or been evicted, it is enough to have led longer than clients cache metadata.
 *
 * Apply accepts any sequence from an id that may have expired. A new producer can have such an id too, because each
 * broker allocates ids from its own block. So the leader holds back later batches until the earliest is proposed.
 *
 * This is not replicated state. The leader records its decision in the entry.
 */
import type { Clock } from '../../../std/environment.ts';
import { isSequenceBefore, type ProducerStates, type SequencedBatch } from './producer-states.ts';

/** How long after the first election pipelined requests from before it may still arrive. */
const SETTLING_MS = 500;
/** The longest default request timeout among clients. */
const REQUEST_TIMEOUT_MS_MAX = 60_000;
/** By default, clients refresh their metadata every five minutes. */
const KNOWN_EVERYWHERE_MS = 300_000 + REQUEST_TIMEOUT_MS_MAX;
/** Beyond this many, the oldest newcomer is forgotten and its wait restarts. */
const NEWCOMERS_MAX = 1_000;

interface Newcomer {
  readonly epoch: number;
  /** The earliest sequence seen. */
  readonly sequence: number;
  /** When the first batch arrived, and when `sequence` last did. */
  readonly sinceMs: number;
  seenMs: number;
  /** The earliest batch hit the producer limit, and must be retried before any later one. */
  isOverLimit?: boolean;
  /** The earliest batch was admitted and has not failed since. */
  isAdmitted?: boolean;
}

/** `proceeds`: apply checks the sequence. `resumes`: apply accepts any sequence. `waits`: the client must retry. */
export type FirstBatchDecision = 'proceeds' | 'resumes' | 'waits';

export class NewProducers {
  readonly #states: () => ProducerStates;
  readonly #clock: Clock;
  readonly #newcomers = new Map<number, Newcomer>();
  /** When this broker became the partition's first leader; undefined if there was another. */
  #firstLedMs: number | undefined;
  #ledSinceMs = 0;

  constructor(states: () => ProducerStates, clock: Clock) {
    this.#states = states;
    this.#clock = clock;
  }

  leadershipBegan(isFirst: boolean): void {
    this.#newcomers.clear();
    this.#ledSinceMs = this.#clock.monotonicMs();
    this.#firstLedMs = isFirst ? this.#ledSinceMs : undefined;
  }

  /** Call for every batch in arrival order, including rejected ones. */
  arrived({ producerId, producerEpoch, baseSequence }: SequencedBatch): void {
    if (this.#states().has(producerId)) return;
    const nowMs = this.#clock.monotonicMs();
    const known = this.#newcomers.get(producerId);
    if (known?.epoch === producerEpoch) {
      if (baseSequence === known.sequence) {
        known.seenMs = nowMs;
        return;
      }
      const isGivenUp = nowMs - known.seenMs > REQUEST_TIMEOUT_MS_MAX;
      if (!isGivenUp && !isSequenceBefore(baseSequence, known.sequence)) return;
    }
    const sinceMs = known?.epoch === producerEpoch ? known.sinceMs : nowMs;
    this.#makeRoom();
    this.#newcomers.set(producerId, { epoch: producerEpoch, sequence: baseSequence, sinceMs, seenMs: nowMs });
  }

  /** Call after {@link arrived}. False if there is no room for the producer, or was none for its earlier batch. */
  admits({ producerId, baseSequence }: SequencedBatch, hasRoom: boolean): boolean {
    const newcomer = this.#states().has(producerId) ? undefined : this.#newcomers.get(producerId);
    if (newcomer?.sequence === baseSequence) newcomer.isOverLimit = !hasRoom;
    return hasRoom && newcomer?.isOverLimit !== true;
  }

  /** Called by a ready leader just before it proposes the batch. */
  firstBatchDecision(
    { producerId, producerEpoch, baseSequence, content }: SequencedBatch,
    isTransactional = false,
  ): FirstBatchDecision {
    const states = this.#states();
    if (states.has(producerId) || content !== undefined) return 'proceeds';
    // A minute's wait would time the transaction out. An overtaken batch fails and aborts the transaction instead.
    if (isTransactional && producerId <= states.highestExpiredId) return 'proceeds';
    const newcomer = this.#newcomers.get(producerId);
    const isEarliest = newcomer?.epoch === producerEpoch && newcomer.sequence === baseSequence;
    if (isEarliest && baseSequence === 0) newcomer.isAdmitted = true;
    if (baseSequence === 0) return 'proceeds';
    // The producer was forgotten or predates this leadership. Its retry will be tracked.
    if (newcomer === undefined) return 'waits';
    if (producerId <= states.highestExpiredId) {
      if (isEarliest) newcomer.isAdmitted = this.#isCertain(producerId, newcomer);
      return newcomer.epoch === producerEpoch && newcomer.isAdmitted === true ? 'proceeds' : 'waits';
    }
    if (newcomer.epoch !== producerEpoch || newcomer.sequence === 0) return 'proceeds';
    if (!this.#isCertain(producerId, newcomer)) return 'waits';
    return isEarliest ? 'resumes' : 'proceeds';
  }

  /** Call when an unknown producer's batch fails. */
  failed({ producerId, producerEpoch, baseSequence }: SequencedBatch): void {
    const newcomer = this.#newcomers.get(producerId);
    if (newcomer?.epoch === producerEpoch && newcomer.sequence === baseSequence) newcomer.isAdmitted = false;
  }

  /** True if no batch before the earliest one seen can still be in flight. */
  #isCertain(producerId: number, { sinceMs }: Newcomer): boolean {
    const { highestExpiredId, highestEvictedId = -1 } = this.#states();
    const nowMs = this.#clock.monotonicMs();
    const mayBeForgotten = producerId <= Math.max(highestExpiredId, highestEvictedId);
    if (mayBeForgotten && nowMs >= this.#ledSinceMs + KNOWN_EVERYWHERE_MS) return true;
    return (
      nowMs >= (this.#firstLedMs === undefined ? sinceMs + REQUEST_TIMEOUT_MS_MAX : this.#firstLedMs + SETTLING_MS)
    );
  }

  #makeRoom(): void {
    for (const producerId of this.#newcomers.keys()) {
      if (this.#newcomers.size < NEWCOMERS_MAX && !this.#states().has(producerId)) return;
      this.#newcomers.delete(producerId);
    }
  }
}
