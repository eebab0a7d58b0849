/**
 * Stores the jobs of one partition, one batch at a time.
 *
 * A batch that may have been stored is in doubt, and is only ever retried byte for byte. If it is given up, the next
 * one has a higher producer epoch. So that one is not taken for its retry, and a late copy cannot be stored after it.
 */
import { isConnectionRefused, TIMED_OUT } from '../../client/connection.ts';
import { addressOf, isFinalError, type KafkaClient } from '../../client/kafka-client.ts';
import {
  IDENTITY_REQUEST,
  type Identity,
  isTooLarge,
  produceRequest,
  sequenceAfter,
} from '../../client/produce-requests.ts';
import { sizeOf } from '../../client/producer.ts';
import { expectNone, RequestError } from '../../client/request-error.ts';
import { nameOf } from '../../client/topic-partition.ts';
import { ErrorCode, isRetriable } from '../../kafka-protocol/error-codes.ts';
import { RECORD_BATCH_HEADER_BYTES } from '../../kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../../kafka-protocol/records.ts';
import { hasCode } from '../permissions.ts';
import type { AddOutcome } from '../queue.d.cts';
import type { Route, Routes } from '../routes.ts';
import type { AddCall } from './add-call.ts';
import type { JobRecord } from './job-record.ts';
import { readRules } from './topic-rules.ts';

/** A broker reads a whole batch for each delayed job in it that becomes due. */
const BATCH_BYTES = { immediate: 512 * 1024, delayed: 64 * 1024 };
const ATTEMPT_MS = { first: 5000, max: 60_000 };
/** After a longer pause, the partition may have forgotten the producer. It then takes only sequence 0 without delay. */
const IDLE_MS = 60_000;
const EPOCH_MAX = 2 ** 15 - 2;

/** How a partition may respond if it has lost track of the producer's sequence. */
const FORGOTTEN = [
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.UNKNOWN_PRODUCER_ID,
  ErrorCode.NOT_ENOUGH_REPLICAS,
];
/** Brokers give these only for a request that has stored nothing. That is not true of NOT_LEADER_OR_FOLLOWER. */
const NOT_STORED = [
  ...FORGOTTEN,
  ErrorCode.INVALID_RECORD,
  ErrorCode.INVALID_TIMESTAMP,
  ErrorCode.INVALID_TOPIC_EXCEPTION,
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.POLICY_VIOLATION,
  ErrorCode.RECORD_LIST_TOO_LARGE,
  ErrorCode.SASL_AUTHENTICATION_FAILED,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.UNKNOWN_TOPIC_ID,
];

export interface WriterHost {
  readonly client: KafkaClient;
  readonly topic: string;
  readonly routes: Routes;
  /** The topic's limit for a batch. */
  readonly bytesMax: () => number;
  readonly wake: () => void;
}

interface WaitingJob {
  readonly call: AddCall;
  readonly index: number;
  next: WaitingJob | undefined;
}

/** It has the first `count` of the waiting jobs. */
interface Batch {
  readonly partition: number;
  readonly bytes: Uint8Array;
  readonly count: number;
  readonly hasDelays: boolean;
  /** The requests that may have stored it, including one in flight. */
  doubts: number;
}

export class PartitionWriter {
  /** The ticks for which jobs have waited without progress. The owner counts them. */
  stalledTicks = 0;
  /** The latest failure since the last progress. */
  problem: Error | undefined;
  readonly name: string;
  readonly #host: WriterHost;
  readonly #partition: number;
  #first: WaitingJob | undefined;
  #last: WaitingJob | undefined;
  #batch: Batch | undefined;
  /** The request whose response counts. */
  #request: { readonly route: Route } | undefined;
  #identity: Identity | undefined;
  #sequence = 0;
  #storedMs = 0;
  /** The route whose leader has confirmed that it obeys delays. */
  #confirmed: Route | undefined;
  /** It shrinks until a job that the broker rejects is alone in its batch. */
  #countMax = Number.POSITIVE_INFINITY;
  #attemptMs = ATTEMPT_MS.first;

  constructor(partition: number, host: WriterHost) {
    this.name = nameOf({ topic: host.topic, partition });
    this.#partition = partition;
    this.#host = host;
  }

  get hasJobs(): boolean {
    return this.#first !== undefined;
  }

  get hasRequest(): boolean {
    return this.#request !== undefined;
  }

  add(call: AddCall, index: number): void {
    const job = { call, index, next: undefined };
    if (this.#last === undefined) this.#first = job;
    else this.#last.next = job;
    this.#last = job;
  }

  /** Sends the next request, unless one is under way to this leader. An earlier leader is not waited for. */
  advance(route: Route): void {
    const { client, topic } = this.#host;
    if (this.#request && addressOf(this.#request.route.leader) === addressOf(route.leader)) return;
    this.#request = undefined;
    if (this.#batch === undefined) {
      while (this.#first?.call.hasFailed) this.#settleFirst('not-stored');
      if (this.#first === undefined) return;
      if (this.#sequence > 0 && client.clock.monotonicMs() - this.#storedMs > IDLE_MS) this.#startEpoch();
    }
    if (this.#identity === undefined) return this.#identify(route);
    this.#batch ??= this.#nextBatch();
    if (!this.#batch.hasDelays || this.#confirmed === route) return this.#produce(route, this.#batch);
    this.#await(route, readRules(client, route.leader, topic), ({ delayProblem }) => {
      // Another broker has said that the topic has delays, so either this one lags or the topic was replaced.
      if (delayProblem !== undefined) throw new Error(delayProblem);
      this.#confirmed = route;
    });
  }

  /** Fails all jobs, so that none overtakes a failed one. */
  failAll(error: Error): void {
    this.failDoubted(error);
    while (this.#first !== undefined) this.#settleFirst('not-stored', error);
  }

  /** The jobs that remain are certainly not stored. */
  failDoubted(error: Error): void {
    const batch = this.#batch;
    this.#request = undefined;
    this.#batch = undefined;
    if (!batch?.doubts) return;
    for (let left = batch.count; left > 0; left--) this.#settleFirst('unknown', error);
    this.#startEpoch();
  }

  #identify(route: Route): void {
    const asked = this.#host.client.askOnce(route.leader, IDENTITY_REQUEST, this.#attemptMs);
    this.#await(route, asked, ({ errorCode, producerId, producerEpoch }) => {
      expectNone(`A producer of ${this.name}`, errorCode);
      this.#identity = { producerId, producerEpoch };
    });
  }

  #startEpoch(): void {
    const { producerId, producerEpoch } = this.#identity!;
    this.#identity = producerEpoch < EPOCH_MAX ? { producerId, producerEpoch: producerEpoch + 1 } : undefined;
    this.#sequence = 0;
    this.#batch = undefined;
  }

  #nextBatch(): Batch {
    const records: JobRecord[] = [];
    const bytesMax = this.#host.bytesMax();
    let size = RECORD_BATCH_HEADER_BYTES;
    let hasDelays = false;
    for (let job = this.#first; job && !job.call.hasFailed && records.length < this.#countMax; job = job.next) {
      const record = job.call.records[job.index]!;
      const isDelayed: boolean = hasDelays || record.runAtMs !== undefined;
      size += sizeOf(record);
      if (size > Math.min(bytesMax, isDelayed ? BATCH_BYTES.delayed : BATCH_BYTES.immediate) && records.length > 0)
        break;
      hasDelays = isDelayed;
      records.push(record);
    }
    const bytes = encodeRecordBatch(records, { ...this.#identity, baseSequence: this.#sequence });
    return { partition: this.#partition, bytes, count: records.length, hasDelays, doubts: 0 };
  }

  #produce(route: Route, batch: Batch): void {
    const { client, topic } = this.#host;
    const request = produceRequest({ name: topic, topicId: route.topicId }, [batch], this.#attemptMs);
    const send = async (): Promise<number> => {
      batch.doubts++;
      try {
        const { responses } = await client.askOnce(route.leader, request, this.#attemptMs);
        const { errorCode, errorMessage, baseOffset } = responses[0]!.partitionResponses[0]!;
        expectNone(this.name, errorCode, errorMessage);
        return baseOffset;
      } catch (error) {
        if (hasCode(error, ...NOT_STORED) || isConnectionRefused(error)) batch.doubts--;
        throw error;
      }
    };
    this.#await(route, send(), (baseOffset) => {
      const { partition, count } = batch;
      this.#batch = undefined;
      this.#sequence = sequenceAfter(this.#sequence, count);
      this.#storedMs = client.clock.monotonicMs();
      this.#countMax *= 1.25;
      for (let at = 0; at < count; at++) this.#settleFirst({ partition, offset: baseOffset + at });
    });
  }

  #await<T>(route: Route, response: Promise<T>, use: (response: T) => void): void {
    const request = { route };
    this.#request = request;
    void response
      .then((value) => this.#request === request && use(value))
      .catch((error: Error) => this.#request === request && this.#recover(route, error))
      .then(() => {
        if (this.#request === request) this.#request = undefined;
        this.#host.wake();
      });
  }

  #recover(route: Route, error: Error): void {
    const batch = this.#batch;
    const isBadBatch = isTooLarge(error) || hasCode(error, ErrorCode.INVALID_RECORD);
    this.problem = error;
    if (error === TIMED_OUT) this.#attemptMs = Math.min(2 * this.#attemptMs, ATTEMPT_MS.max);
    if (batch?.doubts === 0) {
      this.#batch = undefined;
      if (this.#sequence > 0 && hasCode(error, ...FORGOTTEN)) return this.#startEpoch();
      if (isBadBatch) {
        if (batch.count > 1) this.#countMax = batch.count / 2;
        else this.#settleFirst('not-stored', error);
        return;
      }
    }
    if (isBadBatch) this.failDoubted(error);
    else if (error instanceof RequestError ? !isRetriable(error.code) : isFinalError(error)) this.failAll(error);
    else this.#host.routes.forget(route, addressOf(route.leader));
  }

  #settleFirst(outcome: AddOutcome, error?: Error): void {
    const { call, index, next } = this.#first!;
    this.#first = next;
    if (next === undefined) {
      this.#last = undefined;
      this.#attemptMs = ATTEMPT_MS.first;
    }
    this.stalledTicks = 0;
    this.problem = undefined;
    call.settle(index, outcome, error);
  }
}
