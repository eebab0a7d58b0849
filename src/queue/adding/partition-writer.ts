/** Stores the jobs of one partition: it sends the batches of an outbox to the leader. */
import { isConnectionRefused, TIMED_OUT } from '../../client/connection.ts';
import { addressOf, isFinalError, type KafkaClient } from '../../client/kafka-client.ts';
import { sizeOf } from '../../client/outgoing-record.ts';
import { type BatchHeader, NOT_STORED, type OutboxBatch, PartitionOutbox } from '../../client/partition-outbox.ts';
import { IDENTITY_REQUEST, produceRequest } from '../../client/produce-requests.ts';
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
}

interface Batch extends OutboxBatch {
  readonly partition: number;
  readonly bytes: Uint8Array;
  readonly hasDelays: boolean;
}

export class PartitionWriter {
  /** The ticks for which jobs have waited without progress. The owner counts them. */
  stalledTicks = 0;
  /** The latest failure since the last progress. */
  problem: Error | undefined;
  readonly name: string;
  readonly #host: WriterHost;
  readonly #partition: number;
  readonly #outbox = new PartitionOutbox<WaitingJob, Batch>({
    ownsEpoch: true,
    pack: (jobs, header) => this.#pack(jobs, header),
    isAbandoned: ({ call }) => call.hasFailed,
    fail: (job, outcome, error) => this.#settle(job, outcome, error),
  });
  /** The request whose response counts. */
  #request: { readonly route: Route } | undefined;
  /** The route whose leader has confirmed that it obeys delays. */
  #confirmed: Route | undefined;
  #attemptMs = ATTEMPT_MS.first;

  constructor(partition: number, host: WriterHost) {
    this.name = nameOf({ topic: host.topic, partition });
    this.#partition = partition;
    this.#host = host;
  }

  get hasJobs(): boolean {
    return !this.#outbox.isEmpty;
  }

  get hasRequest(): boolean {
    return this.#request !== undefined;
  }

  add(call: AddCall, index: number): void {
    this.#outbox.add({ call, index });
  }

  /** Sends the next request, unless one is under way to this leader. An earlier leader is not waited for. */
  advance(route: Route): void {
    const { client, topic } = this.#host;
    if (this.#request && addressOf(this.#request.route.leader) === addressOf(route.leader)) return;
    this.#request = undefined;
    this.#outbox.review(client.clock.monotonicMs());
    if (this.#outbox.isEmpty) return;
    if (this.#outbox.identity === undefined) return this.#identify(route);
    const batch = this.#outbox.batch();
    if (!batch.hasDelays || this.#confirmed === route) return this.#produce(route, batch);
    this.#await(route, readRules(client, route.leader, topic), ({ delayProblem }) => {
      // Another broker has said that the topic has delays, so either this one lags or the topic was replaced.
      if (delayProblem !== undefined) throw new Error(delayProblem);
      this.#confirmed = route;
    });
  }

  failAll(error: Error): void {
    this.#request = undefined;
    this.#outbox.failAll(error);
  }

  failDoubted(error: Error): void {
    this.#request = undefined;
    this.#outbox.failDoubted(error);
  }

  #identify(route: Route): void {
    const asked = this.#host.client.askOnce(route.leader, IDENTITY_REQUEST, this.#attemptMs);
    this.#await(route, asked, ({ errorCode, producerId, producerEpoch }) => {
      expectNone(`A producer of ${this.name}`, errorCode);
      this.#outbox.identity = { producerId, producerEpoch };
    });
  }

  #pack(jobs: Iterable<WaitingJob>, header: BatchHeader): Batch {
    const records: JobRecord[] = [];
    const bytesMax = this.#host.bytesMax();
    let size = RECORD_BATCH_HEADER_BYTES;
    let hasDelays = false;
    for (const { call, index } of jobs) {
      const record = call.records[index]!;
      const isDelayed: boolean = hasDelays || record.runAtMs !== undefined;
      size += sizeOf(record);
      if (size > Math.min(bytesMax, isDelayed ? BATCH_BYTES.delayed : BATCH_BYTES.immediate) && records.length > 0)
        break;
      hasDelays = isDelayed;
      records.push(record);
    }
    const [bytes, count] = [encodeRecordBatch(records, header), records.length];
    return { partition: this.#partition, bytes, entryCount: count, recordCount: count, hasDelays, doubts: 0 };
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
      for (const [at, job] of this.#outbox.stored(client.clock.monotonicMs()).entries())
        this.#settle(job, { partition: this.#partition, offset: baseOffset + at });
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
    this.problem = error;
    if (error === TIMED_OUT) this.#attemptMs = Math.min(2 * this.#attemptMs, ATTEMPT_MS.max);
    if (this.#outbox.recover(error instanceof RequestError ? error.code : ErrorCode.NETWORK_EXCEPTION, error)) return;
    if (error instanceof RequestError ? !isRetriable(error.code) : isFinalError(error)) this.failAll(error);
    else this.#host.routes.forget(route, addressOf(route.leader));
  }

  #settle({ call, index }: WaitingJob, outcome: AddOutcome, error?: Error): void {
    if (this.#outbox.isEmpty) this.#attemptMs = ATTEMPT_MS.first;
    this.stalledTicks = 0;
    this.problem = undefined;
    call.settle(index, outcome, error);
  }
}
