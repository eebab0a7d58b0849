/**
 * A bounded FIFO queue of validated batches for one partition. Each batch gets exactly one response.
 *
 * Batches that arrive in one event loop turn share an entry. Batches wait, in order, while:
 *
 * - the leader is not ready. After 500 ms, all parked batches are rejected.
 * - too many bytes are in flight, or the WAL or disk lags. Connections then stop reading, which slows producers down.
 *   Batches are rejected only if the backlog is very large or stuck.
 *
 * An unknown outcome is always reported with a retriable code (see UNKNOWN_CODES), never as success.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { KIND } from '../../kafka-protocol/job-kinds.ts';
import type { ProposalOutcome, RaftGroup } from '../../raft/raft-group.ts';
import { assert } from '../../std/assert.ts';
import { crc32c } from '../../std/crc32c.ts';
import type { Clock, TimerHandle, Timers } from '../../std/environment.ts';
import { COMMAND_OVERHEAD_BYTES_MAX } from '../../std/size-limits.ts';
import type { BatchIds } from './batches-command.ts';
import { encodeIdsHeader, withKinds } from './jobs/job-command.ts';
import type { CatchUpPace } from './log/catch-up-pace.ts';
import { checksumWithBatch } from './log/stored-batch.ts';
import { encodeBatchesHeader, encodeCopiedHeader } from './partition-command.ts';
import type { ProduceResult } from './partition-log.ts';
import type { BatchResult } from './partition-state-machine.ts';
import { DIGESTED_ROW_BYTES, encodeDigestedHeader } from './producers/digested-batches.ts';
import type { SequencedBatch } from './producers/producer-states.ts';
import { encodeTransactionalHeader } from './transactions/transaction-command.ts';
import type { TransactionGrant } from './transactions/transaction-gate.ts';

/** An entry takes batches until it has this many bytes. */
const ENTRY_BYTES_MAX = 1024 * 1024;
/** Proposed bytes without an outcome. Below the Raft driver's limit for uncommitted bytes. */
const IN_FLIGHT_BYTES_MAX = 8 * 1024 * 1024;
/** Not yet proposed. Connections limit what they have in flight, too. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024;
/** The limit after STUCK_MS without progress, so that a partition without a quorum does not hog memory. */
const STUCK_WAITING_BYTES_MAX = 16 * 1024 * 1024;
const STUCK_MS = 2_000;
const PARKED_BYTES_MAX = 8 * 1024 * 1024;
const PARK_MS = 500;
const TIME_RETRY_MS = 20;

/** A batch that passed validation. */
export interface QueuedBatch {
  /** Called once, when proposing. The bytes must not change before the response, or ever if the outcome is unknown. */
  readonly bytes: (appendTimeMs: number) => Uint8Array;
  readonly sizeBytes: number;
  readonly recordCount: number;
  /** Undefined unless its producer is idempotent. */
  readonly sequence: SequencedBatch | undefined;
  readonly transaction?: TransactionGrant | undefined;
  /** A batch with job ids gets its own entry. */
  readonly ids?: BatchIds | undefined;
  /** It is stored only at its own base offset, and shares an entry only with other such batches. */
  readonly keepsOffset?: boolean | undefined;
  /** Its kinds of jobs, if the partition is to note them. */
  readonly kinds?: number | undefined;
  /** Undefined means no timeout. */
  readonly timeoutMs: number | undefined;
  /** How many voters must flush before the response, or 0 for a majority. */
  readonly requiredFlushes: number;
  /** If set, it has the last word on a duplicate. It never rejects. */
  readonly confirmDuplicate?: ((result: ProduceResult) => Promise<ProduceResult>) | undefined;
  readonly done: (result: ProduceResult) => void;
}

/** The leader's decision just before proposing a batch. A `resuming` batch gets its own entry. */
export type Admission =
  | { readonly kind: 'normal' | 'resuming' }
  | { readonly kind: 'refused'; readonly errorCode: ErrorCode; readonly message: string };

const NORMAL: Admission = { kind: 'normal' };
const NO_BYTES = new Uint8Array(0);

interface Waiting {
  readonly batch: QueuedBatch;
  readonly deadlineMs: number;
  isAnswered: boolean;
}

interface Proposed {
  readonly batches: readonly Waiting[];
  readonly sizeBytes: number;
  readonly atMs: number;
}

/** Backpressure from the tail cache. */
export interface TailRoom {
  readonly isOverfull: boolean;
  whenRoom(callback: () => void): void;
}

export interface ProduceMetrics {
  recordsIn: number;
  bytesIn: number;
  batchesIn: number;
  batchesDuplicate: number;
  batchesRejected: number;
  /** Batches that may or may not be in the log. See UNKNOWN_CODES. */
  batchesUnknown: number;
}

export class ProduceQueue {
  readonly #group: RaftGroup;
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #nextTimeMs: () => number | undefined;
  readonly #logStartOffset: () => number;
  readonly #admit: (batch: SequencedBatch, transaction: TransactionGrant | undefined) => Admission;
  readonly #tail: TailRoom;
  readonly #metrics: ProduceMetrics;
  readonly #catchUps: Pick<CatchUpPace, 'didCommit'>;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  /** Oldest first, the usual completion order. A Set would keep their bytes alive until a major GC. */
  readonly #proposed: Proposed[] = [];
  #inFlightBytes = 0;
  #isScheduled = false;
  /** Paused until there is room or the time is known. */
  #isStopped = false;
  /** When an entry was last applied, or the queue became non-empty. */
  #movedMs = 0;
  #parkTimer: TimerHandle | undefined;
  #deadlineTimer: TimerHandle | undefined;
  #deadlineMs = Number.POSITIVE_INFINITY;

  constructor(options: {
    readonly group: RaftGroup;
    readonly clock: Clock;
    readonly timers: Timers;
    /** The time for the next command. Undefined while the time is uncertain. */
    readonly nextTimeMs: () => number | undefined;
    readonly logStartOffset: () => number;
    readonly admit: (batch: SequencedBatch, transaction: TransactionGrant | undefined) => Admission;
    readonly tail: TailRoom;
    readonly metrics: ProduceMetrics;
    readonly catchUps: Pick<CatchUpPace, 'didCommit'>;
  }) {
    this.#group = options.group;
    this.#clock = options.clock;
    this.#timers = options.timers;
    this.#nextTimeMs = options.nextTimeMs;
    this.#logStartOffset = options.logStartOffset;
    this.#admit = options.admit;
    this.#tail = options.tail;
    this.#metrics = options.metrics;
    this.#catchUps = options.catchUps;
  }

  get pendingBytes(): number {
    return this.#waitingBytes + this.#inFlightBytes;
  }

  /** Call on the leader only. Responds immediately if the queue is full. */
  add(batch: QueuedBatch): void {
    const nowMs = this.#clock.monotonicMs();
    const { timeoutMs = Number.POSITIVE_INFINITY } = batch;
    const deadlineMs = nowMs + Math.max(0, timeoutMs);
    const waiting: Waiting = { batch, deadlineMs, isAnswered: false };
    const isParking = !this.#group.isReady;
    if (this.#waiting.length === 0 && this.#proposed.length === 0) this.#movedMs = nowMs;
    const waitingMax = nowMs - this.#movedMs > STUCK_MS ? STUCK_WAITING_BYTES_MAX : WAITING_BYTES_MAX;
    const limit = isParking ? PARKED_BYTES_MAX : waitingMax;
    if (this.#waitingBytes + batch.sizeBytes > limit && this.#waiting.length > 0) {
      if (isParking)
        this.refuseWaiting(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'Too many requests are waiting for the new leader');
      const message = 'Too many bytes are waiting for a quorum';
      this.#answer(waiting, isParking ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NOT_ENOUGH_REPLICAS, message);
      return;
    }
    this.#waiting.push(waiting);
    this.#waitingBytes += batch.sizeBytes;
    this.#watchDeadline(deadlineMs);
    if (isParking) this.#parkTimer ??= this.#timers.after(PARK_MS, () => this.#stopParking());
    else this.#schedule();
  }

  /** Role or readiness of the group changed. */
  leadershipChanged(): void {
    if (this.#group.role !== 'leader') {
      this.refuseWaiting(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'This broker is no longer the leader');
    } else if (this.#group.isReady && this.#waiting.length > 0) this.#schedule();
  }

  /** Rejects all batches that were not proposed yet, and so are in no log. */
  refuseWaiting(errorCode: ErrorCode, message: string): void {
    this.#parkTimer?.cancel();
    this.#parkTimer = undefined;
    const refused = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    for (const waiting of refused) this.#answer(waiting, errorCode, message);
  }

  #stopParking(): void {
    this.#parkTimer = undefined;
    if (this.#group.isReady) return this.#schedule();
    this.refuseWaiting(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'The new leader is not ready');
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#timers.soon(() => {
      this.#isScheduled = false;
      this.#proposeWaiting();
    });
  }

  #proposeWaiting(): void {
    if (!this.#group.isReady) {
      // Leadership may have been lost since scheduling. A leader that is not ready yet keeps its parked batches.
      if (this.#group.role !== 'leader') this.leadershipChanged();
      return;
    }
    this.#parkTimer?.cancel();
    this.#parkTimer = undefined;
    let taken = 0;
    const refused: [Waiting, ErrorCode, string][] = [];
    while (taken < this.#waiting.length && this.#inFlightBytes < IN_FLIGHT_BYTES_MAX) {
      const next = this.#waiting[taken]!;
      const admission = this.#admissionOf(next);
      if (admission.kind === 'refused') {
        this.#waitingBytes -= next.batch.sizeBytes;
        refused.push([next, admission.errorCode, admission.message]);
        taken++;
        continue;
      }
      if (!this.#hasRoom(taken)) break;
      const timeMs = this.#nextTimeMs();
      if (timeMs === undefined) {
        this.#pauseUntil((callback) => this.#timers.after(TIME_RETRY_MS, callback));
        break;
      }
      taken += this.#proposeOne(taken, timeMs, admission.kind === 'resuming');
    }
    if (taken > 0) this.#waiting.splice(0, taken);
    for (const [waiting, errorCode, message] of refused) this.#answer(waiting, errorCode, message);
  }

  #admissionOf({ batch: { sequence, transaction } }: Waiting): Admission {
    return sequence === undefined ? NORMAL : this.#admit(sequence, transaction);
  }

  /** Whether the batch at `from` can be proposed now. If not, arranges to resume later. */
  #hasRoom(from: number): boolean {
    const isTailFull = this.#tail.isOverfull;
    if (!isTailFull && this.#group.hasRoomFor(this.#entryBytesAtMost(from))) return true;
    this.#pauseUntil((callback) => (isTailFull ? this.#tail.whenRoom(callback) : this.#group.whenRoom(callback)));
    return false;
  }

  /** Under a small limit, room for a full entry exists only while nothing is in flight, which may be never. */
  #entryBytesAtMost(from: number): number {
    const allBytes = this.#waitingBytes + (this.#waiting.length - from) * DIGESTED_ROW_BYTES;
    const { sizeBytes, ids } = this.#waiting[from]!.batch;
    const firstBytes = sizeBytes + (ids?.claims.length ?? 0);
    return Math.max(firstBytes, Math.min(allBytes, ENTRY_BYTES_MAX)) + COMMAND_OVERHEAD_BYTES_MAX;
  }

  /** Pauses the queue until `whenPossible` calls back. */
  #pauseUntil(whenPossible: (callback: () => void) => void): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    whenPossible(() => {
      this.#isStopped = false;
      if (this.#waiting.length > 0 && this.#group.isReady) this.#schedule();
    });
  }

  /** Proposes one entry of the batches from `from` on, and returns how many it took. */
  #proposeOne(from: number, timeMs: number, isResuming: boolean): number {
    const { requiredFlushes, ids, keepsOffset } = this.#waiting[from]!.batch;
    const isAlone = isResuming || ids !== undefined;
    const bytesMax = Math.min(ENTRY_BYTES_MAX, this.#group.entryBytesMax - COMMAND_OVERHEAD_BYTES_MAX);
    const batches: Waiting[] = [];
    const payload: Uint8Array[] = [NO_BYTES];
    let sizeBytes = 0;
    for (let index = from; index < this.#waiting.length; index++) {
      const next = this.#waiting[index]!;
      const { batch } = next;
      const fits =
        batches.length === 0 || sizeBytes + batch.sizeBytes + batches.length * DIGESTED_ROW_BYTES <= bytesMax;
      if (!fits || batch.requiredFlushes !== requiredFlushes || batch.keepsOffset !== keepsOffset) break;
      if (batches.length > 0 && (isAlone || batch.ids !== undefined || this.#admissionOf(next).kind !== 'normal'))
        break;
      batches.push(next);
      payload.push(batch.bytes(timeMs));
      sizeBytes += batch.sizeBytes;
    }
    payload[0] = ids ? encodeIdsHeader(timeMs, ids, isResuming) : headerOf(batches, timeMs, isResuming);
    if (batches.some(({ batch }) => batch.kinds !== undefined))
      payload[0] = withKinds(
        payload[0],
        batches.reduce((kinds, { batch }) => kinds | (batch.kinds ?? KIND.unknown), 0),
      );
    // Each batch's checksum was verified on arrival.
    let payloadChecksum = crc32c(payload[0]);
    for (let at = 1; at < payload.length; at++) payloadChecksum = checksumWithBatch(payload[at]!, payloadChecksum);
    const proposed: Proposed = { batches, sizeBytes, atMs: this.#clock.monotonicMs() };
    this.#waitingBytes -= sizeBytes;
    this.#inFlightBytes += sizeBytes;
    this.#proposed.push(proposed);
    this.#group.propose(payload, (outcome) => this.#ended(proposed, outcome), {
      requiredFlushes,
      isRefusedOnFullDisk: true,
      payloadChecksum,
    });
    return batches.length;
  }

  #ended(proposed: Proposed, outcome: ProposalOutcome): void {
    const position = this.#proposed.indexOf(proposed);
    assert(position >= 0, 'A proposal must end exactly once');
    this.#proposed.splice(position, 1);
    this.#inFlightBytes -= proposed.sizeBytes;
    if (outcome.kind === 'applied') this.#applied(proposed, outcome.result as readonly BatchResult[]);
    else {
      const [errorCode, message] = outcome.kind === 'refused' ? refusal(outcome.reason) : UNKNOWN;
      for (const waiting of proposed.batches) this.#answer(waiting, errorCode, message);
    }
    if (this.#waiting.length > 0 && this.#group.isReady) this.#schedule();
  }

  #applied(proposed: Proposed, results: readonly BatchResult[]): void {
    this.#movedMs = this.#clock.monotonicMs();
    this.#catchUps.didCommit(proposed.atMs, this.#movedMs);
    const metrics = this.#metrics;
    const logStartOffset = this.#logStartOffset();
    const { batches } = proposed;
    for (let index = 0; index < batches.length; index++) {
      const waiting = batches[index]!;
      const result = results[index]!;
      if (result.errorCode !== ErrorCode.NONE) {
        const message = REJECTIONS.get(result.errorCode) ?? 'The batch was rejected';
        this.#answer(waiting, result.errorCode, message, result.takenIds);
        continue;
      }
      if (result.isDuplicate) metrics.batchesDuplicate++;
      else {
        metrics.batchesIn++;
        metrics.recordsIn += waiting.batch.recordCount;
        metrics.bytesIn += waiting.batch.sizeBytes;
      }
      if (waiting.isAnswered) continue;
      waiting.isAnswered = true;
      const { baseOffset, logAppendTimeMs } = result;
      const success = { errorCode: ErrorCode.NONE, baseOffset, logAppendTimeMs, logStartOffset, errorMessage: null };
      const { confirmDuplicate, done } = waiting.batch;
      if (result.isDuplicate && confirmDuplicate !== undefined) void confirmDuplicate(success).then(done);
      else done(success);
    }
  }

  #answer(waiting: Waiting, errorCode: ErrorCode, errorMessage: string, takenIds?: BatchResult['takenIds']): void {
    if (waiting.isAnswered) return;
    waiting.isAnswered = true;
    if (UNKNOWN_CODES.has(errorCode)) this.#metrics.batchesUnknown++;
    else if (takenIds === undefined) this.#metrics.batchesRejected++;
    const logStartOffset = this.#logStartOffset();
    waiting.batch.done({
      errorCode,
      baseOffset: -1,
      logAppendTimeMs: -1,
      logStartOffset,
      errorMessage,
      ...(takenIds && { takenIds }),
    });
  }

  #watchDeadline(deadlineMs: number): void {
    if (deadlineMs >= this.#deadlineMs) return;
    this.#deadlineTimer?.cancel();
    this.#deadlineMs = deadlineMs;
    const delayMs = Math.max(0, deadlineMs - this.#clock.monotonicMs());
    this.#deadlineTimer = this.#timers.after(delayMs, () => this.#timeOut());
  }

  /** Uses one timer for the earliest deadline, instead of one per request. */
  #timeOut(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#deadlineMs = Number.POSITIVE_INFINITY;
    this.#deadlineTimer = undefined;
    const isExpired = (waiting: Waiting): boolean => waiting.deadlineMs <= nowMs;
    const expired = this.#waiting.filter(isExpired);
    this.#waiting = this.#waiting.filter((waiting) => !isExpired(waiting));
    for (const waiting of expired) this.#waitingBytes -= waiting.batch.sizeBytes;
    let nextMs = Number.POSITIVE_INFINITY;
    for (const waiting of this.#waiting) nextMs = Math.min(nextMs, waiting.deadlineMs);
    for (const { batches } of this.#proposed) {
      for (const waiting of batches) {
        if (isExpired(waiting)) expired.push(waiting);
        else nextMs = Math.min(nextMs, waiting.deadlineMs);
      }
    }
    if (nextMs < Number.POSITIVE_INFINITY) this.#watchDeadline(nextMs);
    for (const waiting of expired) {
      if (waiting.batch.requiredFlushes === 0)
        this.#answer(waiting, ErrorCode.REQUEST_TIMED_OUT, 'Timed out waiting for a quorum');
      else
        this.#answer(waiting, ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, 'Timed out waiting for min.insync.replicas');
    }
  }
}

/** The oldest form of the command that can hold these batches. */
function headerOf(batches: readonly Waiting[], timeMs: number, isResuming: boolean): Uint8Array {
  if (batches[0]!.batch.keepsOffset) return encodeCopiedHeader(timeMs, batches.length);
  if (batches.some(({ batch }) => batch.sequence?.content !== undefined)) {
    assert(!isResuming, 'A batch with a digest must not be proposed as resuming');
    const contents = batches.map(({ batch }) => batch.sequence?.content);
    return encodeDigestedHeader({ timeMs, numbers: batches.map(numberOf), contents });
  }
  return batches.some(({ batch }) => batch.transaction !== undefined)
    ? encodeTransactionalHeader(timeMs, batches.map(numberOf), isResuming)
    : encodeBatchesHeader(timeMs, batches.length, isResuming);
}

/** The batch's transaction number, or 0. */
function numberOf({ batch: { transaction } }: Waiting): number {
  return transaction?.number ?? 0;
}

const UNKNOWN: readonly [ErrorCode, string] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  'Leadership was lost before the batch was committed',
];

const UNKNOWN_CODES: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
]);

const REJECTIONS: ReadonlyMap<ErrorCode, string> = new Map([
  [ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 'The sequence does not follow the last one of this producer'],
  [ErrorCode.DUPLICATE_SEQUENCE_NUMBER, 'The batch is a duplicate, and its original offset is no longer known'],
  [ErrorCode.INVALID_PRODUCER_EPOCH, 'A newer epoch of this producer was seen'],
  [ErrorCode.INVALID_TXN_STATE, 'The producer has an open transaction, to which the batch does not belong'],
  [ErrorCode.OFFSET_OUT_OF_RANGE, 'The partition does not end where the copied batch begins'],
  [ErrorCode.DUPLICATE_RESOURCE, 'The batch has a job whose id is taken'],
  [
    ErrorCode.POLICY_VIOLATION,
    'The broker has reached max.job.ids. Let the workers catch up, shorten idWindowMs, or raise that property',
  ],
  [ErrorCode.TRANSACTION_ABORTABLE, "The batch's transaction has ended, or another one is open"],
]);

/** Maps a Raft rejection to an error. KAFKA_STORAGE_ERROR makes clients look for a new leader, and names the cause. */
function refusal(reason: Extract<ProposalOutcome, { kind: 'refused' }>['reason']): readonly [ErrorCode, string] {
  switch (reason) {
    case 'notLeader':
    case 'notReady':
      return [ErrorCode.NOT_LEADER_OR_FOLLOWER, 'This broker is not the leader'];
    case 'overloaded':
      return [ErrorCode.NOT_ENOUGH_REPLICAS, 'Too many bytes are waiting for a quorum'];
    case 'tooLarge':
      return [
        ErrorCode.MESSAGE_TOO_LARGE,
        'A batch of this size needs a higher feature level of the cluster; raise it once all brokers are upgraded',
      ];
    case 'diskFull':
      return [ErrorCode.KAFKA_STORAGE_ERROR, "A replica's disk is full"];
  }
}
