/** Runs the handler for each acquired record, and gives its lock an outcome. */

import type { LogRecord } from '../kafka-protocol/records.ts';
import { assert } from '../std/assert.ts';
import type { Clock, Timers } from '../std/environment.ts';
import { judge } from './job-errors.ts';
import { type OwnRetries, ownDelayMs, ownRetriesIn } from './own-retries.ts';
import { handBack, type Lock } from './partition-locks.ts';
import type { GroupRules } from './prepare-queue.ts';
import type { Handler, Job, WorkerOptions } from './queue.d.cts';
import type { Fate } from './reporter.ts';
import { RunningJob } from './running-job.ts';

/** Handlers that block the event loop for longer are followed by a pause, for acknowledgements and renewals. */
const TURN_MS = 50;
const PAUSE = { share: 0.05, maxMs: 200 };

export interface JobMachine {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Runs an attempt in an async context of its own, and traces it. */
  readonly inContext?: (job: Job, attempt: () => Promise<unknown>) => Promise<unknown>;
}

export interface RunnerHost {
  readonly reportFailure: (error: Error, job: Job, fate: Fate) => void;
  readonly rules: Pick<GroupRules, 'ownBackoffMs'>;
  readonly report: (error: Error) => void;
  /** A slot has become vacant. */
  readonly wake: () => void;
}

export class JobRunner {
  readonly #options: WorkerOptions;
  readonly #handler: Handler;
  readonly #machine: JobMachine;
  readonly #host: RunnerHost;
  readonly #concurrency: number;
  #unstarted: (readonly [Lock, LogRecord])[] = [];
  /** The running jobs. Each has a function that ends its attempt without waiting for the handler. */
  readonly #running = new Map<Lock, (error: Error) => void>();
  #isStarting = false;

  constructor(options: WorkerOptions, handler: Handler, machine: JobMachine, host: RunnerHost) {
    this.#options = options;
    this.#handler = handler;
    this.#machine = machine;
    this.#host = host;
    this.#concurrency = options.concurrency ?? 1;
  }

  /** The jobs that run or are about to. */
  get size(): number {
    return this.#running.size + this.#unstarted.length;
  }

  get vacant(): number {
    return Math.max(0, this.#concurrency - this.size);
  }

  add(lock: Lock, record: LogRecord): void {
    this.#unstarted.push([lock, record]);
    this.#startSoon();
  }

  /** A job without a lease is still run, because handing it back would cost it an attempt. */
  handBackUnstarted(): void {
    for (const [lock] of this.#unstarted) if (lock.isLease) handBack(lock);
    this.#unstarted = this.#unstarted.filter(([lock]) => !lock.isLease);
  }

  /** Hands all jobs back, without waiting for their handlers. */
  abortAll(error: Error): void {
    for (const [lock] of this.#unstarted.splice(0)) handBack(lock);
    for (const [lock, end] of this.#running) {
      if (lock.outcome === undefined) handBack(lock);
      end(error);
    }
  }

  /** To be called when locks may have been renewed or lost. */
  review(): void {
    this.#startSoon();
  }

  /** The index of the first job that need not wait for a renewal, or -1. */
  get #nextIndex(): number {
    if (this.#running.size === this.#concurrency) return -1;
    const nowMs = this.#machine.clock.monotonicMs();
    return this.#unstarted.findIndex(([{ isLost, times }]) => isLost || nowMs < times.startByMs);
  }

  /**
   * Starts the waiting jobs, each in a callback of its own. The clock between two callbacks shows how long a handler has
   * blocked the event loop, even after an `await` of something that was ready.
   */
  #startSoon(): void {
    const { clock, timers } = this.#machine;
    if (this.#isStarting || this.#nextIndex < 0) return;
    this.#isStarting = true;
    const finish = (): void => {
      this.#isStarting = false;
      this.#startSoon();
    };
    let beganMs: number | undefined;
    const startOne = (): void => {
      const nowMs = clock.monotonicMs();
      beganMs ??= nowMs;
      if (nowMs - beganMs < TURN_MS) this.#startNext();
    };
    const endTurn = (): void => {
      const turnMs = clock.monotonicMs() - beganMs!;
      if (turnMs < TURN_MS) finish();
      else timers.after(Math.min(PAUSE.share * turnMs, PAUSE.maxMs), finish);
    };
    // The jobs are counted in a microtask, when all those of the response have been added.
    void Promise.resolve().then(() => {
      for (let left = Math.max(1, this.#unstarted.length); left > 0; left--) timers.soon(startOne);
      timers.soon(endTurn);
    });
  }

  #startNext(): void {
    const { inContext = (_, attempt) => attempt() } = this.#machine;
    const index = this.#nextIndex;
    if (index < 0) return;
    const [lock, record] = this.#unstarted.splice(index, 1)[0]!;
    if (lock.isLost) return this.#host.wake();
    assert(!lock.hasStarted && lock.outcome === undefined, 'A job would start twice, or after its outcome');
    lock.hasStarted = true;
    const own = ownRetriesIn(record.headers);
    const job = new RunningJob(this.#options.topic, lock, record, isLastAttempt(this.#options, lock, own));
    const vacate = (): void => {
      this.#running.delete(lock);
      this.#startSoon();
      this.#host.wake();
    };
    inContext(job, () => this.#attempt(lock, job, own)).then(vacate, vacate);
  }

  /** Rejects if the attempt has failed, for the trace. */
  async #attempt(lock: Lock, job: Job, own: OwnRetries): Promise<unknown> {
    const { timeoutMs } = this.#options;
    const timer =
      timeoutMs === undefined
        ? undefined
        : this.#machine.timers.after(timeoutMs, () => this.#running.get(lock)?.(timeoutError(timeoutMs)));
    try {
      const result = await new Promise((resolve, reject) => {
        this.#running.set(lock, (error) => {
          reject(error);
          lock.controller.abort(error);
        });
        Promise.resolve(this.#handler.call(undefined, job)).then(resolve, reject);
      });
      lock.outcome ??= 'accept';
      return result;
    } catch (thrown) {
      this.#fail(lock, job, own, thrown);
      throw thrown;
    } finally {
      timer?.cancel();
    }
  }

  #fail(lock: Lock, job: Job, own: OwnRetries, thrown: unknown): void {
    const { error, failure, isRejected } = judge(thrown, this.#machine.clock.wallMs());
    if (lock.isLost || lock.outcome !== undefined) return this.#host.reportFailure(error, job, 'failed');
    const { attempts, maxBackoffMs } = this.#options;
    const backoffMs = ownDelayMs(own, lock.attempt, maxBackoffMs) ?? this.#host.rules.ownBackoffMs?.(lock.attempt);
    const delayMs = lock.isLease && failure.delayMs < 0 ? (backoffMs ?? failure.delayMs) : failure.delayMs;
    lock.failure = { ...failure, delayMs, hasAttemptsLeft: lock.attempt < (own.attempts ?? 0) };
    const isAttempt = lock.failure.isAttempt || !lock.isLease;
    // The group knows neither a job's own limit nor one below two attempts, so the worker rejects such a job itself.
    const isExhausted = own.attempts === undefined ? attempts === 1 : lock.attempt >= own.attempts;
    lock.outcome = isRejected || (isAttempt && isExhausted) ? 'reject' : 'release';
    if (lock.outcome === 'reject' || (isAttempt && job.isLastAttempt)) this.#host.reportFailure(error, job, 'given-up');
    else this.#host.reportFailure(error, job, isAttempt ? 'failed' : 'postponed');
    if (lock.failure.delayMs >= 0 && !lock.isLease)
      this.#host.report(new Error('A RetryJobError is an ordinary failure here. It needs Flotilla'));
  }
}

function timeoutError(timeoutMs: number): Error {
  return Object.assign(new Error(`The job did not finish within timeoutMs=${timeoutMs}`), { name: 'TimeoutError' });
}

function isLastAttempt({ attempts }: WorkerOptions, lock: Lock, own: OwnRetries): boolean {
  // Only with a lease can a job get more attempts than its group has.
  const isGroupsLast = lock.isLastAttempt && (own.attempts === undefined || !lock.isLease);
  return isGroupsLast || (own.attempts === undefined ? attempts === 1 : lock.attempt >= own.attempts);
}
