/**
 * Has the free ids of one led partition removed. It checks a slice of the table at a time, from the newest rows down,
 * and proposes nothing for a slice without free ids. It does the same for cancelled jobs, from the oldest on.
 */
import type { Partition } from '../../../broker/partition/partition.ts';
import type { TimerHandle, Timers } from '../../../std/environment.ts';

/** Checking or applying a slice takes a few milliseconds. */
const SLICE_ROWS = 16_384;
/** This keeps the free rows of a busy partition below a seventh of the taken ones. */
const ROWS_PER_NEW_ID = 8;
const PAUSE_MS = { usual: 1000, hurried: 20 };

export type SweptPartition = Pick<Partition, 'isLeader' | 'pendingBytes' | 'jobs' | 'proposeJobChange'>;

export interface SweeperHost {
  readonly timers: Timers;
  /** The job clock. */
  nowMs(): number;
  /** So many runs of cancelled jobs stay after all groups have passed them, unless the ids are at their limit. */
  readonly rememberedMax: number;
  onEnd(): void;
}

export class IdSweeper {
  readonly #log: SweptPartition;
  readonly #host: SweeperHost;
  #timer: TimerHandle;
  /** The next slice ends before this row. */
  #position = 0;
  /** The next slice of cancelled jobs begins at this offset. */
  #cancelledFrom = 0;
  #owedRows = 0;
  #hurriedRows = 0;

  constructor(log: SweptPartition, host: SweeperHost) {
    this.#log = log;
    this.#host = host;
    this.#timer = host.timers.after(PAUSE_MS.usual, () => this.#tick());
  }

  /** To be called before a batch is proposed, so that a sweep for it comes first. */
  makeRoom(count: number, sizeMax: number): void {
    const { size } = this.#log.jobs.ids;
    const isFull = size + count > sizeMax;
    if (isFull) this.#hurriedRows = size;
    this.#owedRows += ROWS_PER_NEW_ID * count;
    if (isFull) this.#sweepSlice();
    for (; this.#owedRows >= SLICE_ROWS; this.#owedRows -= SLICE_ROWS) this.#sweepSlice();
  }

  stop(): void {
    this.#timer.cancel();
  }

  get #isIdle(): boolean {
    const { ids } = this.#log.jobs;
    return ids.rowCount === 0 && ids.size <= this.#host.rememberedMax;
  }

  #tick(): void {
    const { isLeader, pendingBytes } = this.#log;
    if (!isLeader || (this.#isIdle && pendingBytes === 0)) return this.#host.onEnd();
    const isFruitful = this.#sweepSlice() > SLICE_ROWS / 8;
    const pauseMs = PAUSE_MS[isFruitful || this.#hurriedRows > 0 ? 'hurried' : 'usual'];
    this.#timer = this.#host.timers.after(pauseMs, () => this.#tick());
  }

  /** Returns the number of free ids. If the proposal fails, the next pass finds them again. */
  #sweepSlice(): number {
    const { ids } = this.#log.jobs;
    const nowMs = this.#host.nowMs();
    const to = this.#position === 0 ? ids.rowCount : Math.min(this.#position, ids.rowCount);
    const rows = { from: Math.max(0, to - SLICE_ROWS), to };
    this.#position = rows.from;
    this.#sweepCancelled();
    this.#hurriedRows -= SLICE_ROWS;
    const free = Number.isFinite(nowMs) ? ids.countFree(rows, nowMs) : 0;
    if (free > 0) void this.#log.proposeJobChange({ kind: 'sweepIds', ...rows, nowMs });
    return free;
  }

  #sweepCancelled(): void {
    const { jobs } = this.#log;
    const { offsets } = jobs.cancelled;
    const excess = offsets.rangeCount - (this.#hurriedRows > 0 ? 0 : this.#host.rememberedMax);
    if (excess <= 0) {
      this.#cancelledFrom = 0;
      return;
    }
    const rest = { from: this.#cancelledFrom, to: Number.POSITIVE_INFINITY };
    const slice = [...offsets.walk(rest).take(Math.min(Math.ceil(excess), SLICE_ROWS))];
    const range = { from: rest.from, to: slice.at(-1)?.to ?? 0 };
    this.#cancelledFrom = range.to;
    if (jobs.passedCancelled(range).length > 0) void this.#log.proposeJobChange({ kind: 'forgetCancelled', ...range });
  }
}
