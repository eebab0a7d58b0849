/**
 * Validates every batch that a partition receives, and recompresses it if the topic has a codec. Cheap batches are
 * validated at once, and the others in the recompression thread. To keep the order of arrival, a batch also waits here
 * if an earlier one does. Every batch leaves once, with its inspection.
 *
 * A batch is refused if the leadership in which it arrived has ended, because its producer may have retried it, or an
 * earlier one, at another leader.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { Inspection, InspectionLimits } from '../../kafka-protocol/inspect-batch.ts';
import { RecordBatch } from '../../kafka-protocol/record-batch.ts';
import type { Term } from '../../std/brands.ts';
import type { Clock, TimerHandle, Timers } from '../../std/environment.ts';
import type { TargetCompression } from '../config/topic-settings.ts';
import type { ProduceOptions, ProduceResult } from './partition-log.ts';
import type { Recompressed } from './recompression/recompress-batch.ts';
import { recompressionTask } from './recompression/recompression-task.ts';
import type { Job, JobSource, Recompressor } from './recompression/recompressor.ts';

/** Results without a response. A partition that cannot commit must not fill the broker's pool. */
const HELD_BYTES_MAX = 4 * 2 ** 20;
const SETTLE_CHECK_MS = 5;

const NOT_LEADER = refused(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'This broker is no longer the leader');
const TIMED_OUT = refused(ErrorCode.REQUEST_TIMED_OUT, 'Timed out waiting for validation or recompression');

/** A batch from a producer, with the limits that applied when it arrived. */
export interface ArrivedBatch {
  readonly records: Uint8Array;
  readonly limits: InspectionLimits;
  readonly options: ProduceOptions;
  readonly done: (result: ProduceResult) => void;
}

interface Waiting {
  readonly batch: ArrivedBatch;
  readonly term: Term | undefined;
  readonly arrivedMs: number;
  readonly deadlineMs: number;
  job: Job | undefined;
  /** Undefined until the thread has answered. */
  outcome: Inspection | Extract<Recompressed, { kind: 'oversized' }> | undefined;
  heldBytes: number;
}

export interface ValidationLineOptions {
  readonly recompressor: Recompressor;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Undefined unless this broker leads. */
  ledTerm(): Term | undefined;
  /** Whether the batch is a retry of a stored one. Undefined while earlier batches have no outcome. */
  isStored(batch: RecordBatch, options: ProduceOptions): boolean | undefined;
  proceed(batch: ArrivedBatch, inspection: Inspection): void;
}

export class ValidationLine implements JobSource {
  readonly #options: ValidationLineOptions;
  /** Batches stay here while they are being released, so that none that arrives in a callback can overtake. */
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  #heldBytes = 0;
  #isReleasing = false;
  #timer: TimerHandle | undefined;
  #timerMs = Number.POSITIVE_INFINITY;

  constructor(options: ValidationLineOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  get sinceMs(): number {
    return this.#waiting[0]?.arrivedMs ?? Number.POSITIVE_INFINITY;
  }

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Without a `target`, the batch keeps its codec. */
  add(batch: ArrivedBatch, target: TargetCompression | undefined): void {
    const { recompressor, clock, ledTerm, proceed } = this.#options;
    const { records, limits, options } = batch;
    const conversion = target && recompressionTask(records, limits, target);
    const outcome = conversion === undefined ? recompressor.inline.inspect(records, limits) : undefined;
    if (outcome !== undefined && this.isEmpty) return proceed(batch, outcome);
    const arrivedMs = clock.monotonicMs();
    const deadlineMs = options.acks === -1 ? arrivedMs + Math.max(0, options.timeoutMs) : Number.POSITIVE_INFINITY;
    const waiting: Waiting = { batch, term: ledTerm(), arrivedMs, deadlineMs, job: undefined, outcome, heldBytes: 0 };
    const task = outcome === undefined ? (conversion ?? { limits }) : undefined;
    waiting.job = task && { records, task, isSuspect: false, finish: (result) => this.#finish(waiting, result) };
    this.#waiting.push(waiting);
    this.#waitingBytes += records.length;
    this.#releaseAt(deadlineMs);
    recompressor.serve(this);
  }

  *jobs(): Generator<Job> {
    if (this.#heldBytes >= HELD_BYTES_MAX) return;
    for (const { job, outcome } of this.#waiting) {
      // Nothing can leave before it, and later results would pile up.
      if (outcome?.kind === 'oversized') return;
      if (job !== undefined) yield job;
    }
  }

  /** Call when leadership is lost or the partition is deleted. */
  refuseWaiting(errorCode: ErrorCode, message: string): void {
    this.#refuseFrom(0, refused(errorCode, message));
    if (this.#isReleasing) this.#releaseAt(0);
    else this.release();
  }

  release(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const kept: Waiting[] = [];
    this.#isReleasing = true;
    for (const waiting of this.#waiting) {
      const inspection = kept.length === 0 ? this.#inspectionOf(waiting) : undefined;
      if (inspection !== undefined) this.#leave(waiting, inspection, nowMs);
      else if (waiting.deadlineMs <= nowMs) this.#leave(waiting, TIMED_OUT, nowMs);
      else kept.push(waiting);
    }
    this.#isReleasing = false;
    this.#waiting = kept;
    if (kept.length === 0) return this.#options.recompressor.forget(this);
    const nextMs = kept[0]!.outcome === undefined ? Number.POSITIVE_INFINITY : nowMs + SETTLE_CHECK_MS;
    this.#releaseAt(kept.reduce((earliest, { deadlineMs }) => Math.min(earliest, deadlineMs), nextMs));
    this.#options.recompressor.serve(this);
  }

  /** Undefined if the batch must wait. */
  #inspectionOf({ batch, term, outcome }: Waiting): Inspection | undefined {
    if (outcome?.kind === 'refused') return outcome;
    if (term !== this.#options.ledTerm()) return NOT_LEADER;
    if (outcome?.kind !== 'oversized') return outcome;
    // An earlier try may have been stored with another codec. After MESSAGE_TOO_LARGE, Java clients would split the
    // batch and store its records again.
    const arrived = RecordBatch.at(batch.records)!;
    const isStored = this.#options.isStored(arrived, batch.options);
    if (isStored === undefined) return undefined;
    if (isStored) return { kind: 'accepted', batch: arrived, maxTimestamp: outcome.maxTimestamp };
    const message = `Record batch of ${outcome.sizeBytes} bytes with the topic's compression.type is larger than ${batch.limits.batchBytesMax}`;
    return refused(ErrorCode.MESSAGE_TOO_LARGE, message);
  }

  #finish(waiting: Waiting, result: Recompressed | undefined): void {
    if (waiting.job === undefined) return;
    waiting.job = undefined;
    if (result === undefined) {
      // Later batches would overtake its retry.
      const failure = refused(ErrorCode.NOT_ENOUGH_REPLICAS, "The broker's recompression thread failed");
      this.#refuseFrom(this.#waiting.indexOf(waiting), failure);
    } else if (result.kind === 'recompressed') {
      waiting.outcome = { ...result, kind: 'accepted', batch: RecordBatch.at(result.bytes)! };
      waiting.heldBytes = result.bytes.length;
      this.#hold(waiting.heldBytes);
    } else if (result.kind === 'valid') {
      waiting.outcome = { ...result, kind: 'accepted', batch: RecordBatch.at(waiting.batch.records)! };
    } else waiting.outcome = result;
  }

  #refuseFrom(position: number, refusal: Inspection): void {
    for (const waiting of this.#waiting.slice(position)) {
      waiting.job = undefined;
      waiting.outcome = refusal;
    }
  }

  #leave(waiting: Waiting, inspection: Inspection, nowMs: number): void {
    const { batch, arrivedMs, heldBytes } = waiting;
    waiting.job = undefined;
    this.#waitingBytes -= batch.records.length;
    const { timeoutMs, waitingSinceMs = arrivedMs } = batch.options;
    const options = { ...batch.options, timeoutMs: timeoutMs - (nowMs - arrivedMs), waitingSinceMs };
    const done = (result: ProduceResult): void => {
      this.#hold(-heldBytes);
      batch.done(result);
    };
    this.#options.proceed({ ...batch, options, done }, inspection);
  }

  #hold(sizeBytes: number): void {
    this.#heldBytes += sizeBytes;
    this.#options.recompressor.hold(sizeBytes);
  }

  /** Uses one timer for the earliest deadline, instead of one per batch. */
  #releaseAt(atMs: number): void {
    if (atMs >= this.#timerMs) return;
    const { clock, timers } = this.#options;
    this.#timer?.cancel();
    this.#timerMs = atMs;
    this.#timer = timers.after(Math.max(0, atMs - clock.monotonicMs()), () => {
      this.#timerMs = Number.POSITIVE_INFINITY;
      this.release();
    });
  }
}

function refused(errorCode: ErrorCode, message: string): Inspection {
  return { kind: 'refused', errorCode, message };
}
