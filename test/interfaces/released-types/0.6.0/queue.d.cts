/// <reference lib="esnext.disposable" />
/// <reference types="node" />
import type { ConnectionOptions } from 'node:tls';

/** Jobs of a higher priority start first, and each lower one keeps a small share. */
export type Priority = 'high' | 'normal' | 'low';

export interface Job {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  /** The time that the job was added for, even if that had passed. Undefined without a `runAt` or a delay. */
  readonly runAt: Date | undefined;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  /** The value, parsed as JSON on first use. If it is not JSON, reading this throws a {@link RejectJobError}. */
  readonly data?: unknown;
  readonly priority?: Priority;
  /** As in kafkajs, a repeated header has an array. A null value counts as empty. */
  readonly headers: Record<string, Buffer | Buffer[] | undefined>;
  /** The id that the job was added with. */
  readonly id?: string | undefined;
  /** The schedule that has added the job. */
  readonly schedule?: JobSchedule | undefined;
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

/** What the handler of `startWorker<Data>` gets. Nothing checks that the JSON has this type. */
export interface TypedJob<Data> extends Job {
  readonly data: Data;
  readonly priority: Priority;
}

/** Returning accepts the job, throwing retries it, and throwing a {@link RejectJobError} gives it up. */
export type Handler = (job: Job) => unknown;

export interface ClientOptions {
  /** Each is `HOST:PORT`. */
  brokers: readonly string[];
  topic: string;
  /** Default: `flotilla-queue`. */
  clientId?: string | undefined;
  ssl?: boolean | ConnectionOptions | undefined;
  sasl?: { mechanism: 'plain' | 'scram-sha-256' | 'scram-sha-512'; username: string; password: string } | undefined;
}

export interface WorkerOptions extends ClientOptions {
  /** The share group. Its workers divide the jobs among them. */
  group: string;
  /** How many jobs this worker runs at once. Default: 1. */
  concurrency?: number | undefined;
  /** How often a job is tried. Default: the group's config, which starts at 10. */
  attempts?: number | undefined;
  /** The delay before the second attempt. It doubles with each further one. Default: the group's config, which starts at 1000. */
  backoffMs?: number | undefined;
  /** The delay stops doubling at this value. Default: the group's config, which starts at one hour. */
  maxBackoffMs?: number | undefined;
  /** An attempt that takes longer fails, fires its `signal` and frees its slot. Default: no limit. */
  timeoutMs?: number | undefined;
  /** The jobs of a key run one at a time, in order. Default: the group's config, which starts at `false`. */
  orderByKey?: boolean | undefined;
  /**
   * All workers of the group together start at most `max` attempts in any period of `perMs`. `false` removes the limit.
   * Default: the group's config, or none.
   */
  rateLimit?: { max: number; perMs: number } | false | undefined;
  /** How many jobs all workers of the group run at once. `false` removes the limit. Default: the group's config, or none. */
  groupConcurrency?: number | false | undefined;
  /** Gets the jobs that are rejected or out of attempts. `false` drops them. Default: the group's config, or `dlq.GROUP`. */
  deadLetterTopic?: string | false | undefined;
  /** Gets each error of the handler with its job, and other problems without one. Default: prints to standard error. */
  onError?: ((error: Error, job?: Job) => void) | undefined;
}

/** `disconnected`: no leader of the topic has served the worker for five seconds, and it keeps trying. */
export type WorkerState = 'running' | 'paused' | 'disconnected' | 'stopping' | 'stopped';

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
  /** With `false`, the job keeps its attempt. Default: `true`. */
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
export declare function startWorker<Data>(
  options: WorkerOptions,
  handler: (job: TypedJob<Data>) => unknown,
): Promise<Worker>;

export interface QueueOptions extends ClientOptions {
  /** For a topic that `openQueue` creates. An existing topic keeps its partitions. Default: the cluster's `num.partitions`. */
  partitions?: number | undefined;
  /** Raises the topic's `delayed.delivery.max.ms` to this, if it is lower. That config starts at 30 days. */
  maxDelayMs?: number | undefined;
  /** If a partition stores nothing for this long, the jobs that wait for it fail. Default: 30 seconds. */
  timeoutMs?: number | undefined;
  /** `add` rejects while the waiting jobs take this much memory. One call counts as half at most. Default: 256 MiB. */
  maxBufferBytes?: number | undefined;
}

export interface NewJob {
  /** Chooses the partition, as in kafkajs. Without a key the id does, and jobs without both go to the partitions in turn. */
  key?: string | Uint8Array | null | undefined;
  value: string | Uint8Array | null;
  /** An array repeats the header. */
  headers?: Readonly<Record<string, string | Uint8Array | readonly (string | Uint8Array)[] | undefined>> | undefined;
  /** The job runs no earlier than this long after the call. With 0 or less, it is due at once. */
  delayMs?: number | undefined;
  /** The job runs no earlier than this. It excludes `delayMs`. */
  runAt?: Date | undefined;
  /** The job is not stored while one with the same id and key waits for an attempt. It follows one that is running. */
  id?: string | undefined;
  /** The id stays taken for this long after the job was stored, even if the job is finished. Default: 0. */
  idWindowMs?: number | undefined;
  /** Cancels the unfinished job that has the id, and takes its place. */
  replace?: boolean | undefined;
  /** Default: `normal`. */
  priority?: Priority | undefined;
  /** Replaces the worker's `attempts` for this job. */
  attempts?: number | undefined;
  /** Replaces the worker's `backoffMs` for this job. */
  backoffMs?: number | undefined;
}

export interface NewTypedJob<Data> extends Omit<NewJob, 'value'> {
  /** It is stored as JSON, in the job's value. */
  data: Data;
}

export interface StoredJob {
  readonly partition: number;
  readonly offset: number;
  /** Only a job with an id has this. If true, the job was not stored, and the offset is that of the job with its id. */
  readonly isDuplicate?: boolean | undefined;
  /** An earlier job with this id is running, and this one waits for it. With `replace`, that one gets no retry. */
  readonly followsRunningJob?: true | undefined;
}

/** With `unknown`, the job was sent but not confirmed. Adding it again may store it twice, unless its id is taken. */
export type AddOutcome = StoredJob | 'not-stored' | 'unknown';

/** `add` could not store all of its jobs. A malformed job causes a `TypeError` instead, and then none is stored. */
export declare class AddJobError extends Error {
  /** If false, no job of the call is stored or ever will be, and it is safe to repeat the call. */
  readonly mayBeStored: boolean;
  /** One for each job of the call. */
  readonly outcomes: readonly AddOutcome[];
}

export interface Queue<Data = unknown> extends AsyncDisposable {
  /** Resolves when the jobs are stored, once each. Each partition has its jobs in the order of the calls. */
  add(jobs: readonly (NewJob | NewTypedJob<Data>)[]): Promise<StoredJob[]>;
  add(job: NewJob | NewTypedJob<Data>): Promise<StoredJob>;
  /** Waits for the calls so far, and disconnects. It may be called twice, and never rejects. */
  close(): Promise<void>;
}

export interface JobSchedule {
  readonly id: string;
  /** The time of the job's tick. After an outage, that is the first missed one. */
  readonly tickAt: Date;
  /**
   * The `tickAt` of the schedule's previous job, or undefined for its first. The periods between the two have no gaps,
   * even where ticks got no job.
   */
  readonly previousTickAt?: Date | undefined;
}

export interface NewSchedule<Data = unknown> {
  /** A schedule replaces the topic's earlier one with this id. It is also the key of its jobs. */
  id: string;
  /** The interval, of at least a second. The first tick is that long after the schedule is first set. */
  everyMs?: number | undefined;
  /** A cron expression with five fields, or six with the seconds first. It excludes `everyMs`. */
  cron?: string | undefined;
  /** The time zone of `cron`, such as `Europe/Berlin`. Default: `UTC`. */
  timeZone?: string | undefined;
  /** The value of each job. Default: null. */
  value?: NewJob['value'] | undefined;
  /** It is stored as JSON, instead of `value`. */
  data?: Data | undefined;
  headers?: NewJob['headers'];
  priority?: NewJob['priority'];
  attempts?: NewJob['attempts'];
  backoffMs?: NewJob['backoffMs'];
}

export interface Schedule {
  readonly id: string;
  readonly everyMs?: number | undefined;
  readonly cron?: string | undefined;
  readonly timeZone?: string | undefined;
  /** Undefined if `cron` matches no later time. */
  readonly nextAt: Date | undefined;
  /** The tick of its last job. Undefined if it has added none. */
  readonly lastAt?: Date | undefined;
  /** Its last job has not started. Until it has, ticks add no further job. */
  readonly isWaiting: boolean;
}

export interface JobCounts {
  /** Due, and not taken by a worker. */
  readonly waiting: number;
  readonly running: number;
  /** Failed, and in the backoff before their next attempt. */
  readonly retrying: number;
  /** Delayed, and not due yet. */
  readonly scheduled: number;
  /** Given up, and neither retried nor discarded since. */
  readonly dead: number;
  /** Whether the whole group is paused. A single worker's `pause()` does not count. */
  readonly isPaused: boolean;
}

export interface PauseOptions {
  /** Pauses a group before its first worker has started. By default, an unknown group is an error. */
  allowUnknownGroup?: boolean | undefined;
}

export interface GetOptions {
  /** The key that the job was added with. An id belongs to its key. */
  key?: NewJob['key'];
  /** If several groups read the topic, the one whose state counts. Default: the one that has got furthest. */
  group?: string | undefined;
}

export interface FoundJob<Data = unknown>
  extends Pick<TypedJob<Data>, 'partition' | 'offset' | 'runAt' | 'key' | 'value' | 'data' | 'priority' | 'headers'> {
  readonly id: string;
  /** A `finished` job was accepted or is dead. It is found only until its `idWindowMs` ends. */
  readonly state: 'scheduled' | 'waiting' | 'running' | 'retrying' | 'finished';
  /** The attempts that have begun. Undefined once the job is finished. */
  readonly attempts: number | undefined;
  /** When a scheduled or a retrying job is due. */
  readonly nextAt: Date | undefined;
}

export interface CancelOptions {
  /** The key that the job was added with. An id belongs to its key. */
  key?: NewJob['key'];
  /** Cancels the job only if it is the one at this offset, which `add` or `get` has reported. */
  offset?: number | undefined;
}

/** With `running`, the current attempt goes on, and no other follows. With `not-found`, no unfinished job has the id. */
export type CancelOutcome = 'cancelled' | 'running' | 'not-found';

/** It is unknown whether `cancel` has cancelled its job. */
export declare class CancelJobError extends Error {
  /** Repeats the call for the same job, and resolves with its outcome. It hits no newer job with the id. */
  retry(): Promise<CancelOutcome>;
}

/** What `openQueue` returns. Code that only adds jobs can take a {@link Queue}, which is easier to stub. */
export interface OpenQueue<Data = unknown> extends Queue<Data> {
  /** The job that has the id. Undefined if it was cancelled, has finished, or was never added. */
  get(id: string, options?: GetOptions): Promise<FoundJob<Data> | undefined>;
  /** Once this resolves, no group starts the job that had the id. */
  cancel(id: string, options?: CancelOptions): Promise<CancelOutcome>;
  /** The jobs of the queue's topic in the workers' group. It rejects while a partition is offline. */
  counts(group: string): Promise<JobCounts>;
  /** No worker of the group gets another job, of any topic, until `resume`. The running ones go on, and `add` works. */
  pause(group: string, options?: PauseOptions): Promise<void>;
  resume(group: string): Promise<void>;
  /** The brokers add a job at each tick, until the schedule is removed. Setting the same one again changes nothing. */
  setSchedule(schedule: NewSchedule<Data>): Promise<Schedule>;
  /** The topic's schedules, in the order of their ids. */
  schedules(): Promise<Schedule[]>;
  /** Resolves with false if there is no such schedule. The jobs that it has added stay. */
  removeSchedule(id: string): Promise<boolean>;
}

/** Creates the topic if it is missing. The queue keeps the process alive only while one of its calls is running. */
export declare function openQueue<Data = unknown>(options: QueueOptions): Promise<OpenQueue<Data>>;
