/**
 * Shares a broker's recompression thread among its partitions, which take turns. A call carries many small batches.
 * The thread also validates the compressed batches that would hold up the event loop.
 *
 * A waiting batch stays in the memory of its request, so connections stop reading when the thread falls behind. A
 * result can be far larger than that, so results have their own pool, and the thread pauses while it is full.
 */

import type { Clock, Timers } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { MemoryPool } from '../../../std/memory-pool.ts';
import { messageOf } from '../../../std/message-of.ts';
import type { Thread } from '../../../std/thread.ts';
import { InlineInspector } from './inline-inspector.ts';
import type { Recompressed } from './recompress-batch.ts';
import { askToRecompress, type RecompressionJob } from './recompression-calls.ts';

const CALL_BYTES_MAX = 512 * 1024;
const CALL_JOBS_MAX = 256;
const HELD_BYTES_MAX = 64 * 2 ** 20;
const FAILURE_LOG_INTERVAL_MS = 10_000;
/** How long doctor reports a failure. */
const FAILURE_REPORT_MS = 60_000;

export interface Job extends RecompressionJob {
  /** Set after the thread failed with this job. It then gets a call of its own, so that it cannot fail others. */
  isSuspect: boolean;
  /** Undefined if the thread failed again. */
  finish(result: Recompressed | undefined): void;
}

/** A partition with waiting batches. */
export interface JobSource {
  /** When its oldest batch arrived. */
  readonly sinceMs: number;
  readonly waitingBytes: number;
  /** The jobs that may run now, oldest first. */
  jobs(): Iterable<Job>;
  /** Called after some of its jobs have finished. */
  release(): void;
}

export class Recompressor {
  readonly metrics = { batches: 0, bytesIn: 0, bytesOut: 0, busyMs: 0, threadFailures: 0 };
  readonly inline: InlineInspector;
  readonly #thread: Thread;
  readonly #machine: { readonly clock: Clock; readonly timers: Timers; readonly log: Log };
  /** In the order of their turns. */
  readonly #sources = new Set<JobSource>();
  #heldBytes = 0;
  /** A call is scheduled or running. */
  #isBusy = false;
  #failure: { readonly atMs: number; readonly reason: string } | undefined;
  #loggedMs = Number.NEGATIVE_INFINITY;

  /** The thread must run `answerRecompression`. */
  constructor(thread: Thread, machine: { readonly clock: Clock; readonly timers: Timers; readonly log: Log }) {
    this.inline = new InlineInspector(machine.timers);
    this.#thread = thread;
    this.#machine = machine;
  }

  get pool(): MemoryPool {
    return { name: 'recompressed', usedBytes: this.#heldBytes, limitBytes: HELD_BYTES_MAX };
  }

  get waitingBytes(): number {
    return [...this.#sources].reduce((sum, { waitingBytes }) => sum + waitingBytes, 0);
  }

  /** How long the oldest batch has waited. */
  get behindMs(): number {
    const nowMs = this.#machine.clock.monotonicMs();
    return [...this.#sources].reduce((longest, { sinceMs }) => Math.max(longest, nowMs - sinceMs), 0);
  }

  /** Why the thread failed, if it has in the last minute. */
  get recentFailure(): string | undefined {
    const failure = this.#failure;
    const isRecent = failure !== undefined && this.#machine.clock.monotonicMs() - failure.atMs < FAILURE_REPORT_MS;
    return isRecent ? failure.reason : undefined;
  }

  /** Call whenever the source may have more jobs. */
  serve(source: JobSource): void {
    this.#sources.add(source);
    this.#schedule();
  }

  forget(source: JobSource): void {
    this.#sources.delete(source);
  }

  /** Counts a result until its batch is answered, and then with a negative size. */
  hold(sizeBytes: number): void {
    this.#heldBytes += sizeBytes;
    if (sizeBytes < 0) this.#schedule();
  }

  #schedule(): void {
    if (this.#isBusy || this.#sources.size === 0) return;
    this.#isBusy = true;
    this.#machine.timers.soon(() => this.#call());
  }

  #call(): void {
    const { clock, timers } = this.#machine;
    const taken = this.#heldBytes < HELD_BYTES_MAX ? this.#take() : [];
    this.#isBusy = taken.length > 0;
    if (!this.#isBusy) return;
    const startMs = clock.monotonicMs();
    // The timers of a broker that has stopped run nothing.
    const end = (handle: () => void): void =>
      timers.soon(() => {
        this.metrics.busyMs += clock.monotonicMs() - startMs;
        handle();
        this.#call();
      });
    const jobs = taken.map(([, job]) => job);
    askToRecompress(this.#thread, jobs).then(
      (results) => end(() => this.#answered(taken, results)),
      (error: unknown) => end(() => this.#failed(taken, messageOf(error))),
    );
  }

  #take(): [JobSource, Job][] {
    const taken: [JobSource, Job][] = [];
    let sizeBytes = 0;
    for (const source of this.#sources) {
      for (const job of source.jobs()) {
        sizeBytes += job.records.length;
        const isAlone = job.isSuspect || sizeBytes > CALL_BYTES_MAX;
        if (isAlone) return taken.length === 0 ? [[source, job]] : taken;
        if (taken.push([source, job]) === CALL_JOBS_MAX) return taken;
      }
    }
    return taken;
  }

  #answered(taken: readonly [JobSource, Job][], results: readonly Recompressed[]): void {
    const finished = taken.slice(0, results.length);
    for (const [at, [, job]] of finished.entries()) {
      const result = results[at]!;
      if (result.kind === 'recompressed') {
        this.metrics.batches++;
        this.metrics.bytesIn += job.records.length;
        this.metrics.bytesOut += result.bytes.length;
      }
      job.finish(result);
    }
    this.#endTurns(finished);
  }

  #failed(taken: readonly [JobSource, Job][], reason: string): void {
    const atMs = this.#machine.clock.monotonicMs();
    this.metrics.threadFailures++;
    this.#failure = { atMs, reason };
    if (atMs - this.#loggedMs >= FAILURE_LOG_INTERVAL_MS) {
      this.#loggedMs = atMs;
      this.#machine.log.error({ reason }, 'The recompression thread failed; each of its batches is tried once more');
    }
    for (const [, job] of taken) {
      if (job.isSuspect) job.finish(undefined);
      job.isSuspect = true;
    }
    this.#endTurns(taken);
  }

  #endTurns(served: readonly [JobSource, Job][]): void {
    for (const source of new Set(served.map(([source]) => source))) {
      if (this.#sources.delete(source)) this.#sources.add(source);
      source.release();
    }
  }
}
