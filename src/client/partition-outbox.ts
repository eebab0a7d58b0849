/**
 * What a producer has yet to store in one partition, one batch at a time. It decides about sequences and epochs, and its
 * owner sends the requests. An entry is records that stay in one batch. It has none if it repeats a job id of that batch.
 *
 * A batch that may have been stored is in doubt, and is retried byte for byte. If it is given up, the next one has a
 * higher producer epoch. So that one is not taken for its retry, and a late copy cannot be stored after it.
 */
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { assert } from '../std/assert.ts';
import { type Identity, sequenceAfter, TOO_LARGE } from './produce-requests.ts';

/** After a longer pause, the partition may have forgotten the producer. It then takes only sequence 0 without delay. */
const IDLE_MS = 60_000;
const EPOCH_MAX = 2 ** 15 - 2;

/** The partition has lost track of the producer's sequence. */
const FORGOTTEN: readonly number[] = [ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, ErrorCode.UNKNOWN_PRODUCER_ID];
/** A part of the batch may be accepted. */
export const BAD_BATCH: readonly number[] = [...TOO_LARGE, ErrorCode.INVALID_RECORD, ErrorCode.INVALID_TIMESTAMP];
/** Brokers give these only for a request that has stored nothing. That is not true of NOT_LEADER_OR_FOLLOWER. */
export const NOT_STORED: readonly number[] = [
  ...FORGOTTEN,
  ...BAD_BATCH,
  ErrorCode.INVALID_TOPIC_EXCEPTION,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.POLICY_VIOLATION,
  ErrorCode.SASL_AUTHENTICATION_FAILED,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
];

export interface OutboxBatch {
  /** It has the first `entryCount` of the waiting entries. */
  readonly entryCount: number;
  readonly recordCount: number;
  /** The requests that may have stored it, including one in flight. The owner counts them. */
  doubts: number;
}

export interface BatchHeader extends Identity {
  readonly baseSequence: number;
}

export interface OutboxOwner<Entry, Batch> {
  /** False if only a coordinator can raise the epoch. */
  readonly ownsEpoch: boolean;
  /** Makes a batch of the first of these entries, at least one. */
  pack(entries: Iterable<Entry>, header: BatchHeader): Batch;
  /** Such an entry is left out of new batches. */
  isAbandoned(entry: Entry): boolean;
  /** An abandoned entry gets no error. */
  fail(entry: Entry, outcome: 'not-stored' | 'unknown', error: Error | undefined): void;
}

interface Place<Entry> {
  readonly entry: Entry;
  next: Place<Entry> | undefined;
}

export class PartitionOutbox<Entry, Batch extends OutboxBatch> {
  /** While it is undefined, the owner must supply one that this partition has not seen. */
  identity: Identity | undefined;
  readonly #owner: OutboxOwner<Entry, Batch>;
  #first: Place<Entry> | undefined;
  #last: Place<Entry> | undefined;
  #batch: Batch | undefined;
  #sequence = 0;
  #storedMs = 0;
  /** It shrinks until an entry that the broker rejects is alone in its batch. */
  #entriesMax = Number.POSITIVE_INFINITY;
  /**
   * How many of the first entries come from a batch that was split while in doubt. A part of that batch has its
   * sequence and fewer records, so the broker accepts the part only if the whole was not stored.
   */
  #splitInDoubt = 0;
  /** The entries that are left of a batch with taken ids. They go alone, or new duplicates could hold them up forever. */
  #remainder = 0;

  constructor(owner: OutboxOwner<Entry, Batch>) {
    this.#owner = owner;
  }

  get isEmpty(): boolean {
    return this.#first === undefined;
  }

  get first(): Entry | undefined {
    return this.#first?.entry;
  }

  *entries(countMax = Number.POSITIVE_INFINITY): Generator<Entry> {
    for (let place = this.#first, count = 0; place && count < countMax; place = place.next, count++) yield place.entry;
  }

  /** The entries that are certainly not stored, and belong to no batch. */
  unpacked(): Entry[] {
    return [...this.entries()].slice(Math.max(this.#splitInDoubt, this.#batch?.entryCount ?? 0));
  }

  add(entry: Entry): void {
    const place = { entry, next: undefined };
    if (this.#last === undefined) this.#first = place;
    else this.#last.next = place;
    this.#last = place;
  }

  /** Call before `batch`. Afterwards the outbox may be empty, or lack its identity. A new topic knows no sequence. */
  review(nowMs: number, isNewTopic = false): void {
    if (this.#batch !== undefined) return;
    while (this.#first && this.#owner.isAbandoned(this.#first.entry)) this.#failFirst(undefined);
    const mayBeUnknown = isNewTopic || nowMs - this.#storedMs > IDLE_MS;
    if (mayBeUnknown && this.#sequence > 0 && this.#splitInDoubt === 0 && this.#owner.ownsEpoch && !this.isEmpty)
      this.#startEpoch();
  }

  /** The batch to send, or to send again. */
  batch(): Batch {
    assert(this.identity !== undefined && !this.isEmpty, 'A batch needs an identity and an entry');
    this.#batch ??= this.#owner.pack(this.#candidates(), { ...this.identity, baseSequence: this.#sequence });
    return this.#batch;
  }

  /** Removes and returns the entries of the batch. */
  stored(nowMs: number): Entry[] {
    const { entryCount, recordCount } = this.#batch!;
    this.#batch = undefined;
    this.#splitInDoubt = 0;
    this.#remainder = 0;
    this.#sequence = sequenceAfter(this.#sequence, recordCount);
    this.#storedMs = nowMs;
    this.#entriesMax *= 1.25;
    return Array.from({ length: entryCount }, () => this.#shift());
  }

  /** An owner without sequences may call `stored` at once. This undoes that, and `batch` is the one that has failed. */
  putBack(entries: readonly Entry[], batch?: Batch): void {
    this.#batch = batch;
    for (const entry of entries.toReversed()) {
      this.#first = { entry, next: this.#first };
      this.#last ??= this.#first;
    }
  }

  /**
   * The partition has rejected the batch and ended its epoch, so no copy is or will be stored. `takes` gets each entry of
   * the batch, and returns true for those that are not to be sent again.
   */
  fenced(takes: (entry: Entry, at: number) => boolean): void {
    const entries = Array.from({ length: this.#batch!.entryCount }, () => this.#shift());
    this.#batch = undefined;
    this.#splitInDoubt = 0;
    this.#startEpoch();
    const rest = entries.filter((entry, at) => !takes(entry, at));
    this.putBack(rest);
    this.#remainder = rest.length;
  }

  /** Call after each failed attempt. Returns true if that has dealt with the error, so that the next batch can go at once. */
  recover(code: number, error: Error): boolean {
    const batch = this.#batch;
    if (batch === undefined) return false;
    if (batch.doubts === 0) this.#batch = undefined;
    if (BAD_BATCH.includes(code)) {
      this.#split(batch, code, error);
      return true;
    }
    // Flotilla also responds with NOT_ENOUGH_REPLICAS while it waits for earlier batches of an unknown producer.
    const isForgotten = FORGOTTEN.includes(code) || (this.#owner.ownsEpoch && code === ErrorCode.NOT_ENOUGH_REPLICAS);
    if (!isForgotten || this.#sequence === 0 || this.#doubtedCount > 0) return false;
    this.#startEpoch();
    return true;
  }

  /** Fails all entries, so that none overtakes a failed one. */
  failAll(error: Error): void {
    this.failDoubted(error);
    while (!this.isEmpty) this.#failFirst(error);
  }

  /** The entries that remain are certainly not stored. */
  failDoubted(error: Error | undefined): void {
    const count = this.#doubtedCount;
    this.#batch = undefined;
    this.#splitInDoubt = 0;
    for (let left = count; left > 0; left--) this.#owner.fail(this.#shift(), 'unknown', error);
    if (count > 0) this.#startEpoch();
  }

  /** Gives up on a batch in doubt if no caller waits for it any longer. */
  dropIfAbandoned(): void {
    for (const entry of this.entries(this.#doubtedCount)) if (!this.#owner.isAbandoned(entry)) return;
    this.failDoubted(undefined);
  }

  get #doubtedCount(): number {
    return this.#splitInDoubt || (this.#batch?.doubts ? this.#batch.entryCount : 0);
  }

  *#candidates(): Generator<Entry> {
    for (const entry of this.entries(Math.min(this.#entriesMax, this.#splitInDoubt || this.#remainder || Infinity))) {
      if (this.#owner.isAbandoned(entry)) return;
      yield entry;
    }
  }

  #split({ doubts, entryCount }: Batch, code: number, error: Error): void {
    if (doubts > 0) {
      // Two parts can have equal sequences and counts. INVALID_TIMESTAMP can mean that the producer was evicted.
      if (this.#splitInDoubt > 0 || code === ErrorCode.INVALID_TIMESTAMP) return this.failDoubted(error);
      this.#splitInDoubt = entryCount;
      this.#batch = undefined;
    }
    if (entryCount > 1) this.#entriesMax = entryCount / 2;
    else this.#failFirst(error);
  }

  #startEpoch(): void {
    const { producerId, producerEpoch } = this.identity!;
    const canRaise = this.#owner.ownsEpoch && producerEpoch < EPOCH_MAX;
    this.identity = canRaise ? { producerId, producerEpoch: producerEpoch + 1 } : undefined;
    this.#sequence = 0;
  }

  #failFirst(error: Error | undefined): void {
    const isDoubted = this.#splitInDoubt > 0;
    if (isDoubted && --this.#splitInDoubt === 0) this.#startEpoch();
    this.#owner.fail(this.#shift(), isDoubted ? 'unknown' : 'not-stored', error);
  }

  #shift(): Entry {
    const { entry, next } = this.#first!;
    this.#first = next;
    if (next === undefined) this.#last = undefined;
    return entry;
  }
}
