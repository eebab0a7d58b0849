/// <reference types="node" />
import type { ConnectionOptions } from 'node:tls';

export interface Job {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  /** As in kafkajs, a repeated header has an array. A null value counts as empty. */
  readonly headers: Record<string, Buffer | Buffer[] | undefined>;
  /** The first attempt has the number 1. */
  readonly attempt: number;
  /** Fires if the job's lock is lost. The handler's outcome is then ignored, and another worker may get the job. */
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
  /** Gets the jobs that are rejected or out of attempts. Default: the group's config, or they are dropped. */
  deadLetterTopic?: string | undefined;
  /** Gets each error of the handler with its job, and other problems without one. Default: prints to standard error. */
  onError?: ((error: Error, job?: Job) => void) | undefined;
  /** Default: `flotilla-queue`. */
  clientId?: string | undefined;
  ssl?: boolean | ConnectionOptions | undefined;
  sasl?: { mechanism: 'plain' | 'scram-sha-256' | 'scram-sha-512'; username: string; password: string } | undefined;
}

export interface Worker {
  /** Finishes the running jobs, releases the rest and disconnects. It may be called twice, and never rejects. */
  stop(): Promise<void>;
}

/** A handler throws this to give its job up without further attempts. */
export declare class RejectJobError extends Error {}

/** Resolves when the worker has joined its group. From then on it outlasts any outage, until it is stopped. */
export declare function startWorker(options: WorkerOptions, handler: Handler): Promise<Worker>;
