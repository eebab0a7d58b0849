/// <reference lib="esnext.disposable" />
/// <reference types="node" />
import type { ConnectionOptions } from 'node:tls';

export interface Job {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  /** The time until which the job was delayed. Undefined if it was not. */
  readonly runAt: Date | undefined;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  /** As in kafkajs, a repeated header has an array. A null value counts as empty. */
  readonly headers: Record<string, Buffer | Buffer[] | undefined>;
  /** The first attempt has the number 1. */
  readonly attempt: number;
  /** If this attempt fails, the job is given up. */
  readonly isLastAttempt: boolean;
  /**
   * Fires at the end of `timeoutMs`, at the deadline of `stop()`, or if the job's lock is lost. The handler's outcome is
   * then ignored, and another worker may get the job.
   */
  readonly signal: AbortSignal;
}

/** Returning accepts the job, throwing retries it, and throwing a {@link RejectJobError} gives it up. */
export type Handler = (job: Job) => unknown;

export interface WorkerOptions {
  /** Each is `HOST:PORT`. */
  brokers: readonly string[];
  topic: string;
  /** The share group. Its workers divide the jobs among them. */
  group: string;
  /** How many jobs this worker runs at once. Default: 1. */
  concurrency?: number | undefined;
  /** How often a job is tried. Default: the group's config, which starts at 5. */
  attempts?: number | undefined;
  /** The delay before the second attempt. It doubles with each further one. Default: the group's config, or none. */
  backoffMs?: number | undefined;
  /** The delay stops doubling at this value. Default: the group's config, which starts at one hour. */
  maxBackoffMs?: number | undefined;
  /** An attempt that takes longer fails, fires its `signal` and frees its slot. Default: no limit. */
  timeoutMs?: number | undefined;
  /** The jobs of a key run one at a time, in order. Default: the group's config, which starts at `false`. */
  orderByKey?: boolean | undefined;
  /** Gets the jobs that are rejected or out of attempts. `false` drops them. Default: the group's config, or `dlq.GROUP`. */
  deadLetterTopic?: string | false | undefined;
  /** Gets each error of the handler with its job, and other problems without one. Default: prints to standard error. */
  onError?: ((error: Error, job?: Job) => void) | undefined;
  /** Default: `flotilla-queue`. */
  clientId?: string | undefined;
  ssl?: boolean | ConnectionOptions | undefined;
  sasl?: { mechanism: 'plain' | 'scram-sha-256' | 'scram-sha-512'; username: string; password: string } | undefined;
}

/**
 * `disconnected`: no leader of the topic has served the worker for five seconds, and it keeps trying. `failed`: it cannot
 * decompress the jobs, and takes no more.
 */
export type WorkerState = 'running' | 'paused' | 'disconnected' | 'failed' | 'stopping' | 'stopped';

export interface StopOptions {
  /** Jobs that still run after this time get their `signal`, and are handed back. Default: no limit. */
  timeoutMs?: number | undefined;
}

export interface Worker extends AsyncDisposable {
  readonly state: WorkerState;
  readonly runningJobs: number;
  /** Takes no more jobs until `resume()`. The running ones go on. */
  pause(): void;
  resume(): void;
  /** Finishes the running jobs, hands back the rest and disconnects. It may be called twice, and never rejects. */
  stop(options: StopOptions | undefined): Promise<void>;
  stop(): Promise<void>;
}

/** A handler throws this to give its job up without further attempts. */
export declare class RejectJobError extends Error {}

export interface RetryOptions {
  /** The delay before the next attempt, instead of the backoff. At most 24 days take effect. */
  delayMs?: number | undefined;
  /** The time of the next attempt, if there is no `delayMs`. */
  retryAt?: Date | undefined;
  /** With `false`, the job keeps its attempt, as suits a rate limit. Default: `true`. */
  countsAsAttempt?: boolean | undefined;
  cause?: unknown;
}

/** A handler throws this to choose the time of the next attempt. Without a valid time, it is an ordinary error. */
export declare class RetryJobError extends Error {
  constructor(message: string, options: RetryOptions);
}

/** The context of the tracing channel `flotilla.queue.job` in `node:diagnostics_channel`. Each attempt has one. */
export interface JobTrace {
  readonly group: string;
  readonly job: Job;
  readonly error?: unknown;
  readonly result?: unknown;
}

/** Resolves when the worker has joined its group. From then on it outlasts any outage, until it is stopped. */
export declare function startWorker(options: WorkerOptions, handler: Handler): Promise<Worker>;
