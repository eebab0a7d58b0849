/**
 * A partition's idempotent producer state and duplicate check. It is a pure function of the applied commands, and holds
 * each producer's epoch, last five batches and last-seen time. docs/internals/producers.md lists every decision.
 *
 * - Unlike in Kafka, an unknown producer must start at sequence 0. Otherwise a leader change could reorder two
 *   pipelined batches. The exceptions are ids that may have expired and batches that the leader marks as resuming. The
 *   leader keeps those in order (new-producers.ts).
 * - A retry older than the five batches is still recognized, without its offset, if the epoch was seen from sequence 0.
 *   That happens when a client's oldest batch times out twice.
 * - A retry must be in the original's transaction: an old client may drop a batch, abort, and reuse its sequence.
 * - A batch with a {@link BatchContent} is a duplicate if sequence, count and digest match, and is otherwise appended
 *   at any sequence, because no error makes kafkajs repair its counter. See `contentVerdict`.
 * - For evicted producers, see evicted-producers.ts.
 */

import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { assert } from '../../../std/assert.ts';
import type { TransactionIdentity } from '../transaction.ts';
import { NO_TRANSACTIONS, type ProducerTransactions, transactionFault } from '../transactions/producer-transactions.ts';
import { type BatchContent, NO_DIGEST } from './batch-content.ts';
import { EncodedRows, type RowFormat } from './encoded-rows.ts';
import { EvictedProducers } from './evicted-producers.ts';

const SEQUENCE_MAX = 0x7fff_ffff;
const EPOCH_MAX = 0x7fff;
/** Clients keep at most five requests in flight. */
const WINDOW_BATCHES = 5;

/**
 * Above this count, producers with untracked timestamps are evictable too. An upgraded partition may have thousands.
 */
const UNNOTED_KEPT_MAX = 100;

const OLD_DUPLICATE_DISTANCE_MAX = 2 ** 30;
const SEQUENCES_HALF = 2 ** 30;

/** Flags of an encoded producer. */
const IS_FROM_START = 1;
const HAS_DIGESTS = 2;
/** Where the first producer is encoded. */
const ROWS_AT = 12;
/** The layout of an encoded producer. */
const FLAGS_AT = 10;
const BATCH_COUNT_AT = 19;
const BATCH_BYTES = 24;
const DIGEST_BYTES = 8;

export interface RememberedBatch {
  readonly firstSequence: number;
  readonly lastSequence: number;
  readonly baseOffset: number;
  /** -1 unless the topic stamps log append time. */
  readonly logAppendTimeMs: number;
  /** -1 unless the batch was deduplicated by content. */
  readonly digest: number;
}

interface ProducerState {
  epoch: number;
  /** The epoch started at sequence 0 here, or must, so every sequence below the last one was appended. */
  isFromStart: boolean;
  /** The command time of the last write, or -1 if unknown. {@link EvictedProducers.lastSeenMs} may raise it. */
  lastTimeMs: number;
  /** The offset of the last write or transaction end. */
  lastOffset: number;
  /** Oldest first. Empty if a transaction end or {@link ProducerStates.endEpoch} created this state or bumped the epoch. */
  batches: RememberedBatch[];
  /** Undefined if the producer never had a transaction here. */
  transactions: ProducerTransactions | undefined;
  /** The monotonic time when the producer's last abort was applied. Local, not replicated. */
  abortedMs?: number | undefined;
}

/** The idempotence fields of one batch. `producerId` is not -1. */
export interface SequencedBatch {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly lastOffsetDelta: number;
  /** The first record's timestamp. */
  readonly timestampMs?: number | undefined;
  readonly content?: BatchContent | undefined;
}

export type SequenceVerdict =
  | { readonly kind: 'append' }
  | { readonly kind: 'duplicate'; readonly original: RememberedBatch }
  | { readonly kind: 'refused'; readonly errorCode: ErrorCode };

const APPEND: SequenceVerdict = { kind: 'append' };
const OUT_OF_ORDER: SequenceVerdict = { kind: 'refused', errorCode: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER };
/** Clients treat this as an acknowledgement without an offset. */
const OLD_DUPLICATE: SequenceVerdict = { kind: 'refused', errorCode: ErrorCode.DUPLICATE_SEQUENCE_NUMBER };
const FENCED: SequenceVerdict = { kind: 'refused', errorCode: ErrorCode.INVALID_PRODUCER_EPOCH };
/** No client sends a batch again after this code, not even under a new epoch. */
const MAY_BE_STORED: SequenceVerdict = { kind: 'refused', errorCode: ErrorCode.INVALID_TIMESTAMP };
const SEND_AGAIN: SequenceVerdict = { kind: 'refused', errorCode: ErrorCode.NOT_ENOUGH_REPLICAS };
const MUST_ABORT: SequenceVerdict = { kind: 'refused', errorCode: ErrorCode.TRANSACTION_ABORTABLE };

/** Sequence of the last record of a batch; sequences wrap to 0 after 2^31 - 1 and are never negative. */
export function lastSequenceOf(baseSequence: number, lastOffsetDelta: number): number {
  const last = baseSequence + lastOffsetDelta;
  return last > SEQUENCE_MAX ? last - SEQUENCE_MAX - 1 : last;
}

/** Sequences wrap to 0 after 2^31 - 1. */
export function isSequenceBefore(sequence: number, other: number): boolean {
  const distance = other - sequence;
  return distance > 0 ? distance < SEQUENCES_HALF : distance < -SEQUENCES_HALF;
}

/** Whether `batch` is a retry of `original`, as far as their headers and digests tell. */
function isRetryOf(original: RememberedBatch, { baseSequence, lastOffsetDelta, content }: SequencedBatch): boolean {
  if (original.firstSequence !== baseSequence) return false;
  if (original.lastSequence !== lastSequenceOf(baseSequence, lastOffsetDelta)) return false;
  return content === undefined || content.digest === original.digest;
}

/**
 * Decides on a batch with a digest that is not a duplicate within its transaction. It is appended, with two exceptions:
 *
 * - Inside a transaction, a reused sequence means that the transaction holds records of a failed attempt, which the
 *   client resends elsewhere. Only an abort removes them.
 * - A batch from before the newest one, or a copy of one from the last transaction, may be a delayed request. It would
 *   be duplicated and reordered, so its gateway must confirm that the client still wants it.
 */
function contentVerdict(
  { batches }: ProducerState,
  batch: SequencedBatch,
  { mayRewind }: BatchContent,
  isInsideTransaction: boolean,
): SequenceVerdict {
  const newest = batches.at(-1);
  if (newest === undefined || isSequenceBefore(newest.lastSequence, batch.baseSequence)) return APPEND;
  if (isInsideTransaction) return MUST_ABORT;
  const mayBeDelayed =
    isSequenceBefore(batch.baseSequence, newest.firstSequence) || batches.some((each) => isRetryOf(each, batch));
  return mayBeDelayed && !mayRewind ? OUT_OF_ORDER : APPEND;
}

/** The batch is below the window, and too close to it to come from after a sequence wraparound. */
function isOldDuplicate(state: ProducerState, baseSequence: number, lastSequence: number): boolean {
  const oldest = state.batches[0]?.firstSequence ?? 0;
  const isBelow = baseSequence <= lastSequence && lastSequence < oldest;
  return state.isFromStart && isBelow && oldest - baseSequence < OLD_DUPLICATE_DISTANCE_MAX;
}

const PRODUCER_ROW: RowFormat<ProducerState> = {
  write(writer, producerId, state) {
    writer.int64(producerId);
    writer.int16(state.epoch);
    const hasDigests = state.batches.some(({ digest }) => digest !== NO_DIGEST);
    writer.int8((state.isFromStart ? IS_FROM_START : 0) | (hasDigests ? HAS_DIGESTS : 0));
    writer.int64(state.lastTimeMs);
    writer.int8(state.batches.length);
    for (const batch of state.batches) {
      writer.int32(batch.firstSequence);
      writer.int32(batch.lastSequence);
      writer.int64(batch.baseOffset);
      writer.int64(batch.logAppendTimeMs);
      if (hasDigests) writer.int64(batch.digest);
    }
  },
  sizeAt(bytes, at) {
    const batchBytes = (bytes[at + FLAGS_AT]! & HAS_DIGESTS) === 0 ? BATCH_BYTES : BATCH_BYTES + DIGEST_BYTES;
    return BATCH_COUNT_AT + 1 + bytes[at + BATCH_COUNT_AT]! * batchBytes;
  },
};

export class ProducerStates {
  readonly #producers = new Map<number, ProducerState>();
  readonly #encoded = new EncodedRows(this.#producers, PRODUCER_ROW);
  #highestExpiredId = -1;
  #evictions = 0;
  #expiries = 0;
  /** Undefined before the first {@link evict}. */
  #evicted: EvictedProducers | undefined;

  get count(): number {
    return this.#producers.size;
  }

  /** Ids up to this one may have expired. */
  get highestExpiredId(): number {
    return this.#highestExpiredId;
  }

  /** Ids up to this one may have been evicted. Undefined before the first {@link evict}. */
  get highestEvictedId(): number | undefined {
    return this.#evicted?.highestId;
  }

  /** Increases whenever producers are expired or evicted. Local, not replicated. */
  get expiries(): number {
    return this.#expiries;
  }

  /** How many producers were evicted. Local, not replicated. */
  get evictions(): number {
    return this.#evictions;
  }

  /** Whether the producer's next sequence is known. */
  has(producerId: number): boolean {
    const state = this.#producers.get(producerId);
    return state !== undefined && (state.isFromStart || state.batches.length > 0);
  }

  *all(): Generator<{ producerId: number; producerEpoch: number; lastSequence: number; lastTimeMs: number }> {
    for (const [producerId, { epoch, batches, lastTimeMs }] of this.#producers) {
      yield { producerId, producerEpoch: epoch, lastSequence: batches.at(-1)?.lastSequence ?? -1, lastTimeMs };
    }
  }

  /** Whether any producer uses kafkajs. */
  hasDigests(): boolean {
    return [...this.#producers.values()].some(({ batches }) => batches.some(({ digest }) => digest !== NO_DIGEST));
  }

  epochOf(producerId: number): number | undefined {
    return this.#producers.get(producerId)?.epoch;
  }

  transactionsOf(producerId: number): Readonly<ProducerTransactions> {
    return this.#producers.get(producerId)?.transactions ?? NO_TRANSACTIONS;
  }

  /** Has no side effects. `isResuming` lets an unknown producer start anywhere. `number` is the transaction, or 0. */
  check(batch: SequencedBatch, isResuming = false, number = 0): SequenceVerdict {
    const { producerId, producerEpoch, baseSequence, content } = batch;
    const state = this.#producers.get(producerId);
    // Transactions are exempt: an open one prevents eviction, and an ended one rejects its batches.
    if (state === undefined && number === 0 && this.#evicted?.mayHaveWritten(batch)) return MAY_BE_STORED;
    if (state === undefined) return this.#checkBeginning(batch, isResuming || content !== undefined);
    if (producerEpoch < state.epoch) return FENCED;
    const { transactions = NO_TRANSACTIONS } = state;
    const isSameEpoch = producerEpoch === state.epoch;
    const mayRepeat = isSameEpoch && transactions.writtenNumber === number;
    const lastSequence = lastSequenceOf(baseSequence, batch.lastOffsetDelta);
    if (mayRepeat) {
      for (const original of state.batches) if (isRetryOf(original, batch)) return { kind: 'duplicate', original };
    }
    const errorCode = transactionFault(transactions, number, isSameEpoch);
    if (errorCode !== undefined) return { kind: 'refused', errorCode };
    if (!isSameEpoch) return baseSequence === 0 || content !== undefined ? APPEND : OUT_OF_ORDER;
    if (content !== undefined) return contentVerdict(state, batch, content, mayRepeat && number > 0);
    const previous = state.batches.at(-1)?.lastSequence;
    if (previous === undefined && !state.isFromStart) return this.#checkBeginning(batch, isResuming);
    if (baseSequence === (previous === undefined || previous === SEQUENCE_MAX ? 0 : previous + 1)) return APPEND;
    return mayRepeat && isOldDuplicate(state, baseSequence, lastSequence) ? OLD_DUPLICATE : OUT_OF_ORDER;
  }

  /**
   * Changes the digest if {@link check} would match an earlier batch whose sequence has since been reused. After ON,
   * OFF and ON at one sequence, the last is a new send or a delayed copy, not a retry.
   */
  distinguish(batch: SequencedBatch): SequencedBatch {
    const { content, baseSequence } = batch;
    const state = content && this.#producers.get(batch.producerId);
    if (content === undefined || state?.epoch !== batch.producerEpoch) return batch;
    const at = state.batches.findIndex((each) => isRetryOf(each, batch));
    const isSuperseded = at !== -1 && state.batches.slice(at + 1).some((later) => later.firstSequence === baseSequence);
    if (!isSuperseded) return batch;
    return this.distinguish({ ...batch, content: { ...content, digest: (content.digest + 1) % 2 ** 32 } });
  }

  /** Like {@link check}, for a transactional command without records. Returns undefined if it is allowed. */
  checkTransaction({ producerId, producerEpoch, number }: TransactionIdentity): ErrorCode | undefined {
    const state = this.#producers.get(producerId);
    if (state === undefined) return undefined;
    if (producerEpoch < state.epoch) return ErrorCode.INVALID_PRODUCER_EPOCH;
    return transactionFault(state.transactions ?? NO_TRANSACTIONS, number, producerEpoch === state.epoch);
  }

  #checkBeginning({ producerId, baseSequence }: SequencedBatch, isResuming: boolean): SequenceVerdict {
    if (baseSequence === 0 || isResuming || producerId <= this.#highestExpiredId) return APPEND;
    // The producer may have been evicted after the leader admitted the batch. OUT_OF_ORDER is fatal in librdkafka.
    return producerId <= (this.highestEvictedId ?? -1) ? SEND_AGAIN : OUT_OF_ORDER;
  }

  /** Records a batch that {@link check} accepted. */
  didAppend(batch: SequencedBatch, baseOffset: number, logAppendTimeMs: number, timeMs: number, number = 0): void {
    this.#encoded.changed(batch.producerId);
    let state = this.#producers.get(batch.producerId);
    if (state === undefined) {
      state = {
        epoch: batch.producerEpoch,
        isFromStart: batch.baseSequence === 0,
        lastTimeMs: timeMs,
        lastOffset: baseOffset,
        batches: [],
        transactions: undefined,
      };
      this.#producers.set(batch.producerId, state);
    } else if (
      batch.producerEpoch !== state.epoch ||
      state.batches.length === 0 ||
      (state.transactions ?? NO_TRANSACTIONS).writtenNumber !== number
    ) {
      state.epoch = batch.producerEpoch;
      state.isFromStart = batch.baseSequence === 0;
      state.batches.length = 0;
    }
    if (number > 0 || state.transactions !== undefined) {
      state.transactions ??= { ...NO_TRANSACTIONS };
      state.transactions.openNumber = number;
      state.transactions.writtenNumber = number;
    }
    if (state.batches.length === WINDOW_BATCHES) state.batches.shift();
    const evicted = timeMs < 0 || number > 0 ? undefined : this.#evicted;
    state.lastTimeMs = evicted ? Math.max(state.lastTimeMs, evicted.lastSeenMs(batch, timeMs)) : timeMs;
    state.lastOffset = baseOffset;
    const remembered = {
      firstSequence: batch.baseSequence,
      lastSequence: lastSequenceOf(batch.baseSequence, batch.lastOffsetDelta),
      baseOffset,
      logAppendTimeMs,
      digest: batch.content?.digest ?? NO_DIGEST,
    };
    // The first push reserves room for 17, and most short-lived producers write one batch.
    if (state.batches.length === 0) state.batches = [remembered];
    else state.batches.push(remembered);
  }

  /**
   * Records that a transaction opened without a batch, or ended. This counts as producer activity and fences older
   * epochs. A new epoch restarts the sequence.
   */
  noteTransaction(
    { producerId, producerEpoch }: { readonly producerId: number; readonly producerEpoch: number },
    at: { readonly offset: number; readonly timeMs: number },
    change: Partial<ProducerTransactions>,
  ): void {
    this.#encoded.changed(producerId);
    const known = this.#producers.get(producerId);
    const isNewEpoch = known !== undefined && producerEpoch > known.epoch;
    const { transactions = NO_TRANSACTIONS } = known ?? {};
    this.#producers.set(producerId, {
      epoch: Math.max(producerEpoch, known?.epoch ?? 0),
      isFromStart: isNewEpoch || known?.isFromStart === true,
      lastTimeMs: at.timeMs,
      lastOffset: at.offset,
      batches: isNewEpoch ? [] : (known?.batches ?? []),
      transactions: { ...transactions, ...change },
      abortedMs: known?.abortedMs,
    });
  }

  /** Fences every copy of a batch that {@link check} accepted, but that is not appended. */
  endEpoch({ producerId, producerEpoch }: SequencedBatch, timeMs: number): void {
    this.#encoded.changed(producerId);
    const known = this.#producers.get(producerId);
    this.#producers.set(producerId, {
      epoch: Math.min(producerEpoch + 1, EPOCH_MAX),
      isFromStart: true,
      lastTimeMs: Math.max(timeMs, known?.lastTimeMs ?? -1),
      // A checkpoint takes this offset from the last batch.
      lastOffset: 0,
      batches: [],
      transactions: known?.transactions,
    });
  }

  /** Call after {@link noteTransaction}. */
  noteAbort(producerId: number, monotonicMs: number): void {
    this.#producers.get(producerId)!.abortedMs = monotonicMs;
  }

  hasAbortedSince(producerId: number, monotonicMs: number): boolean {
    return (this.#producers.get(producerId)?.abortedMs ?? monotonicMs) > monotonicMs;
  }

  /** Marks all open transactions as ended, for a restore. The coordinators of the new cluster have their own terms. */
  endTransactions(): void {
    for (const { transactions } of this.#producers.values()) {
      if (transactions === undefined) continue;
      transactions.endedNumber = Math.max(transactions.endedNumber, transactions.openNumber);
      transactions.openNumber = 0;
      transactions.coordinatorTerm = -1;
    }
  }

  /**
   * Removes producers that last wrote before `beforeMs` or below `beforeOffset` (0: none), and returns their count.
   * Producers with an unknown last-seen time get `timeMs`.
   *
   * Keeps producers with an open transaction, or with one that ended after the leader's `appliedIndex`. The leader may
   * have proposed a batch of that transaction, and only this state can reject it.
   */
  expire(beforeMs: number, beforeOffset: number, timeMs: number, appliedIndex = 0): number {
    let expired = 0;
    for (const [producerId, state] of this.#producers) {
      const { openNumber, endedIndex } = state.transactions ?? NO_TRANSACTIONS;
      if (openNumber > 0 || endedIndex > appliedIndex) continue;
      const isIdle = state.lastTimeMs >= 0 && state.lastTimeMs < beforeMs;
      if (!isIdle && state.lastOffset >= beforeOffset) {
        if (state.lastTimeMs < 0) {
          state.lastTimeMs = timeMs;
          this.#encoded.changed(producerId);
        }
        continue;
      }
      this.#producers.delete(producerId);
      if (producerId > this.#highestExpiredId) this.#highestExpiredId = producerId;
      this.#encoded.changed(producerId);
      expired++;
    }
    if (expired > 0) this.#expiries++;
    const evicted = this.#evicted;
    if (evicted !== undefined && this.#areEvictedIdle(beforeMs)) {
      this.#highestExpiredId = Math.max(this.#highestExpiredId, evicted.highestId);
      evicted.highestId = -1;
    }
    return expired;
  }

  /** Whether all evicted producers would have expired by now. They then count as expired. */
  #areEvictedIdle(beforeMs: number): boolean {
    return this.#evicted !== undefined && this.#evicted.highestId >= 0 && this.#evicted.beforeMs <= beforeMs;
  }

  /**
   * Evicts producers last seen before `beforeMs`, except those that {@link expire} keeps for a transaction. The first
   * call starts tracking timestamps.
   */
  evict(beforeMs: number, appliedIndex: number, endOffset: number): void {
    this.#evicted ??= new EvictedProducers(this.count <= UNNOTED_KEPT_MAX ? endOffset : 0);
    const { count } = this;
    for (const [producerId, state] of this.#producers) {
      if (!this.#isEvictable(state, beforeMs, appliedIndex)) continue;
      this.#producers.delete(producerId);
      this.#encoded.changed(producerId);
      this.#evicted.add(producerId, state.lastTimeMs);
    }
    this.#evictions += count - this.count;
    if (this.count < count) this.#expiries++;
  }

  /** The `beforeMs` that evicts the `count` oldest producers last seen before `idleMs`, if there are any. */
  evictionTime(count: number, idleMs: number, appliedIndex: number): number | undefined {
    const times: number[] = [];
    for (const state of this.#producers.values()) {
      if (this.#isEvictable(state, idleMs, appliedIndex)) times.push(state.lastTimeMs);
    }
    const lastMs = Float64Array.from(times).sort()[Math.min(count, times.length) - 1];
    return lastMs === undefined ? undefined : lastMs + 1;
  }

  #isEvictable(
    { lastTimeMs, lastOffset, transactions }: ProducerState,
    beforeMs: number,
    appliedIndex: number,
  ): boolean {
    const { openNumber, endedIndex } = transactions ?? NO_TRANSACTIONS;
    if (openNumber > 0 || endedIndex > appliedIndex) return false;
    return lastTimeMs >= 0 && lastTimeMs < beforeMs && lastOffset >= (this.#evicted?.fromOffset ?? 0);
  }

  /** Whether {@link expire} has anything to do: an idle producer, or one whose time is unknown. */
  hasIdle(beforeMs: number): boolean {
    for (const { lastTimeMs, transactions } of this.#producers.values()) {
      if (lastTimeMs < beforeMs && (transactions ?? NO_TRANSACTIONS).openNumber === 0) return true;
    }
    return this.#areEvictedIdle(beforeMs);
  }

  /** In order of producer ids, so that equal states have equal bytes. */
  encode(writer: ByteWriter): void {
    writer.int64(this.#highestExpiredId);
    writer.int32(this.#producers.size);
    writer.raw(this.#encoded.encode());
    this.#evicted?.encode(writer);
  }

  /** `source` has the reader's bytes, which spare the next {@link encode} most of its work. */
  static decode(reader: ByteReader, source?: Uint8Array): ProducerStates {
    const states = new ProducerStates();
    states.#highestExpiredId = reader.int64();
    for (let left = reader.int32(); left > 0; left--) {
      const producerId = reader.int64();
      const epoch = reader.int16();
      const flags = reader.int8();
      const state: ProducerState = {
        epoch,
        isFromStart: (flags & IS_FROM_START) !== 0,
        lastTimeMs: reader.int64(),
        lastOffset: 0,
        batches: [],
        transactions: undefined,
      };
      for (let batches = reader.int8(); batches > 0; batches--) {
        state.batches.push({
          firstSequence: reader.int32(),
          lastSequence: reader.int32(),
          baseOffset: reader.int64(),
          logAppendTimeMs: reader.int64(),
          digest: (flags & HAS_DIGESTS) === 0 ? NO_DIGEST : reader.int64(),
        });
      }
      state.lastOffset = state.batches.at(-1)?.baseOffset ?? 0;
      states.#producers.set(producerId, state);
    }
    if (source !== undefined)
      states.#encoded.adopt(Buffer.from(source.subarray(ROWS_AT, source.length - reader.remaining)));
    if (reader.remaining > 0) states.#evicted = EvictedProducers.decode(reader);
    return states;
  }

  /** Encoded separately, because the format of {@link encode} predates transactions. */
  encodeTransactions(writer: ByteWriter): void {
    const ids = this.#transactionalProducers();
    writer.int32(ids.length);
    for (const producerId of ids) {
      const { transactions = NO_TRANSACTIONS, lastOffset } = this.#producers.get(producerId)!;
      writer.int64(producerId);
      writer.int64(lastOffset);
      writer.int64(transactions.openNumber);
      writer.int64(transactions.endedNumber);
      writer.int64(transactions.endedIndex);
      writer.int64(transactions.writtenNumber);
    }
  }

  /** Their ids, in ascending order. */
  #transactionalProducers(): Float64Array {
    const ids: number[] = [];
    this.#producers.forEach(({ transactions }, producerId) => {
      if (transactions !== undefined) ids.push(producerId);
    });
    return Float64Array.from(ids).sort();
  }

  /** Call after {@link decode}. */
  decodeTransactions(reader: ByteReader): void {
    for (let left = reader.int32(); left > 0; left--) {
      const producerId = reader.int64();
      const state = this.#producers.get(producerId);
      assert(state !== undefined, `The transaction state refers to unknown producer ${producerId}`);
      state.lastOffset = reader.int64();
      state.transactions = {
        openNumber: reader.int64(),
        endedNumber: reader.int64(),
        endedIndex: reader.int64(),
        writtenNumber: reader.int64(),
        coordinatorTerm: -1,
      };
    }
  }

  /** Writes nothing if no term is known, as in an old state. */
  encodeCoordinatorTerms(writer: ByteWriter): void {
    const ids = this.#transactionalProducers().filter((id) => this.transactionsOf(id).coordinatorTerm >= 0);
    if (ids.length === 0) return;
    writer.int32(ids.length);
    for (const producerId of ids) {
      writer.int64(producerId);
      writer.int64(this.transactionsOf(producerId).coordinatorTerm);
    }
  }

  /** Call after {@link decodeTransactions}. */
  decodeCoordinatorTerms(reader: ByteReader): void {
    for (let left = reader.int32(); left > 0; left--) {
      const transactions = this.#producers.get(reader.int64())?.transactions;
      assert(transactions !== undefined, 'A coordinator term belongs to a producer without transactions');
      transactions.coordinatorTerm = reader.int64();
    }
  }
}
