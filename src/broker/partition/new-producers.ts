/**
 * How an idempotent producer begins in a partition that does not know it. At sequence 0, as a rule. One whose topic was
 * deleted and created again goes on where it was, and its client may be unable to begin anew; but so looks the second of
 * two pipelined batches whose first is still on its way to a broker that led before. To take that one would put it ahead
 * of the first, so it has to be certain that the producer sent nothing earlier that is still open:
 *
 *  - The leader that the partition began with saw everything that was sent to it. It waits for a moment, in which clients
 *    repeat what was refused before it led.
 *  - Any other leader waits until the batch has come again and again for as long as clients wait for an answer: by then
 *    they would have repeated an earlier one.
 *  - For a producer that may have expired or been evicted, it also counts that the leader has led for longer than clients keep metadata.
 *
 * Apply takes any sequence from an id that may have expired, and a new producer can have such an id too, because each
 * broker gives out ids from a block of its own. So the leader holds back its later batches until the earliest is proposed.
 *
 * Memory of the leader, not state: what it decides is in the entry.
 */
import type { Clock } from '../../std/environment.ts';
import { isSequenceBefore, type ProducerStates, type SequencedBatch } from './producer-states.ts';

/** From the first leader's election on; clients have several requests under way, but not for longer than this. */
const SETTLING_MS = 500;
/** Longest that clients wait for an answer, unless told otherwise. */
const ANSWER_MS_MAX = 60_000;
/** Clients refresh their metadata every five minutes, unless told otherwise. */
const KNOWN_EVERYWHERE_MS = 300_000 + ANSWER_MS_MAX;
/** A partition that meets more new producers at once forgets the oldest: it waits longer for them then. */
const NEWCOMERS_MAX = 1_000;

interface Newcomer {
  readonly epoch: number;
  /** The earliest that came. */
  readonly sequence: number;
  /** When the first batch came, and when that sequence did last. */
  readonly sinceMs: number;
  seenMs: number;
  /** That batch found no room, and has to come again before any later one. */
  isTurnedAway?: boolean;
  /** That batch was admitted, and has not failed since. */
  isAdmitted?: boolean;
}

/** `proceeds`: apply judges it; `resumes`: apply shall take it wherever it begins; `waits`: the client has to send it again. */
export type Beginning = 'proceeds' | 'resumes' | 'waits';

export class NewProducers {
  readonly #states: () => ProducerStates;
  readonly #clock: Clock;
  readonly #newcomers = new Map<number, Newcomer>();
  /** When this broker became the partition's first leader; undefined if there was another. */
  #firstLedMs: number | undefined;
  #ledSinceMs = 0;

  /** `states`: the applied ones. */
  constructor(states: () => ProducerStates, clock: Clock) {
    this.#states = states;
    this.#clock = clock;
  }

  /** This broker leads anew. */
  leadershipBegan(isFirst: boolean): void {
    this.#newcomers.clear();
    this.#ledSinceMs = this.#clock.monotonicMs();
    this.#firstLedMs = isFirst ? this.#ledSinceMs : undefined;
  }

  /** Called for every batch in order of arrival, also for those that are refused. */
  arrived({ producerId, producerEpoch, baseSequence }: SequencedBatch): void {
    if (this.#states().has(producerId)) return;
    const nowMs = this.#clock.monotonicMs();
    const known = this.#newcomers.get(producerId);
    if (known?.epoch === producerEpoch) {
      if (baseSequence === known.sequence) {
        known.seenMs = nowMs;
        return;
      }
      const isGivenUp = nowMs - known.seenMs > ANSWER_MS_MAX;
      if (!isGivenUp && !isSequenceBefore(baseSequence, known.sequence)) return;
    }
    const sinceMs = known?.epoch === producerEpoch ? known.sinceMs : nowMs;
    this.#makeRoom();
    this.#newcomers.set(producerId, { epoch: producerEpoch, sequence: baseSequence, sinceMs, seenMs: nowMs });
  }

  /** After {@link arrived}. Whether a batch may go on: not without room for its producer, nor ahead of one that found none. */
  letsIn({ producerId, baseSequence }: SequencedBatch, hasRoom: boolean): boolean {
    const newcomer = this.#states().has(producerId) ? undefined : this.#newcomers.get(producerId);
    if (newcomer?.sequence === baseSequence) newcomer.isTurnedAway = !hasRoom;
    return hasRoom && newcomer?.isTurnedAway !== true;
  }

  /** Asked by a leader that is ready, when the batch is about to be proposed. */
  beginningOf(
    { producerId, producerEpoch, baseSequence, content }: SequencedBatch,
    isTransactional = false,
  ): Beginning {
    const states = this.#states();
    if (states.has(producerId) || content !== undefined) return 'proceeds';
    // A minute's wait would time the transaction out. If a batch is overtaken, its error aborts the transaction instead.
    if (isTransactional && producerId <= states.highestExpiredId) return 'proceeds';
    const newcomer = this.#newcomers.get(producerId);
    const isEarliest = newcomer?.epoch === producerEpoch && newcomer.sequence === baseSequence;
    if (isEarliest && baseSequence === 0) newcomer.isAdmitted = true;
    if (baseSequence === 0) return 'proceeds';
    // Forgotten, or it came before this leadership: the next attempt is noted.
    if (newcomer === undefined) return 'waits';
    if (producerId <= states.highestExpiredId) {
      if (isEarliest) newcomer.isAdmitted = this.#isCertain(producerId, newcomer);
      return newcomer.epoch === producerEpoch && newcomer.isAdmitted === true ? 'proceeds' : 'waits';
    }
    if (newcomer.epoch !== producerEpoch || newcomer.sequence === 0) return 'proceeds';
    if (!this.#isCertain(producerId, newcomer)) return 'waits';
    return isEarliest ? 'resumes' : 'proceeds';
  }

  /** A batch of a producer that was not known got an error. */
  failed({ producerId, producerEpoch, baseSequence }: SequencedBatch): void {
    const newcomer = this.#newcomers.get(producerId);
    if (newcomer?.epoch === producerEpoch && newcomer.sequence === baseSequence) newcomer.isAdmitted = false;
  }

  /** Whether no batch before the earliest that came can still be on its way. */
  #isCertain(producerId: number, { sinceMs }: Newcomer): boolean {
    const { highestExpiredId, highestEvictedId = -1 } = this.#states();
    const nowMs = this.#clock.monotonicMs();
    const mayBeForgotten = producerId <= Math.max(highestExpiredId, highestEvictedId);
    if (mayBeForgotten && nowMs >= this.#ledSinceMs + KNOWN_EVERYWHERE_MS) return true;
    return nowMs >= (this.#firstLedMs === undefined ? sinceMs + ANSWER_MS_MAX : this.#firstLedMs + SETTLING_MS);
  }

  #makeRoom(): void {
    for (const producerId of this.#newcomers.keys()) {
      if (this.#newcomers.size < NEWCOMERS_MAX && !this.#states().has(producerId)) return;
      this.#newcomers.delete(producerId);
    }
  }
}
