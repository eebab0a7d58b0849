/** Stores records in one partition: it sends the batches of an outbox to the leader. Its host decides when. */

import { ErrorCode, isRetriable } from '../kafka-protocol/error-codes.ts';
import type { TakenId } from '../kafka-protocol/id-claims.ts';
import { RECORD_BATCH_HEADER_BYTES } from '../kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../kafka-protocol/records.ts';
import { BatchClaims } from './batch-claims.ts';
import type { Compressor } from './compressor.ts';
import { isConnectionRefused, TIMED_OUT } from './connection.ts';
import { addressOf, type Endpoint, isFinalError, type KafkaClient } from './kafka-client.ts';
import { type OutgoingRecord, sizeOf } from './outgoing-record.ts';
import { type BatchHeader, NOT_STORED, type OutboxBatch, PartitionOutbox } from './partition-outbox.ts';
import { IDENTITY_REQUEST, type Identity, type PartitionBatch, type ProduceResponse } from './produce-requests.ts';
import { expectGranted, RequestError } from './request-error.ts';
import type { Route, Routes } from './routes.ts';
import { nameOf } from './topic-partition.ts';

export interface Stored {
  readonly partition: number;
  readonly offset: number;
  /** Set for a record with a job id. If true, the offset is that of the job that has the id. */
  readonly isDuplicate?: boolean;
  /** Set if an earlier job with the id is running. */
  readonly followsRunningJob?: true;
}

export type WriteOutcome = Stored | 'not-stored' | 'unknown';

/** The records that a caller has passed together. They may go to several partitions. */
export interface WriteCall<R> {
  readonly records: readonly R[];
  /** Its other records are then left out of new batches. */
  readonly hasFailed: boolean;
  settle(index: number, outcome: WriteOutcome, error?: Error): void;
}

/** What a leader must confirm before it gets certain records. */
export interface Condition<R> {
  appliesTo(record: R): boolean;
  confirm(leader: Endpoint): Promise<void>;
}

export interface WriterHost<R> {
  readonly client: KafkaClient;
  readonly topic: string;
  readonly routes: Routes;
  readonly compression?: Compressor;
  /** The timeout of a request. It doubles each time that it expires. */
  readonly attemptMs: { readonly first: number; readonly max: number };
  readonly conditions?: readonly Condition<R>[];
  /** The limit for a batch that has this record, before compression. */
  bytesMaxWith(record: R): number;
  /** Sends one request, which may have the batches of other partitions too. */
  produce(route: Route, batch: PartitionBatch, timeoutMs: number): Promise<ProduceResponse>;
  /** Called whenever a request has ended. */
  wake(): void;
}

type PartitionResponse = ProduceResponse['responses'][number]['partitionResponses'][number];

interface Waiting<R> {
  readonly call: WriteCall<R>;
  readonly index: number;
}

interface Batch<R> extends OutboxBatch, PartitionBatch {
  readonly conditions: readonly Condition<R>[];
  /** For each entry, the position of its record. Entries with the same job id share one. */
  readonly positions: readonly number[];
}

/** The partition has found a taken id, at this attempt or at an earlier one. */
const FENCED: readonly number[] = [ErrorCode.DUPLICATE_RESOURCE, ErrorCode.INVALID_PRODUCER_EPOCH];

export class PartitionWriter<R extends OutgoingRecord> {
  /** The ticks for which records have waited without progress. The owner counts them. */
  stalledTicks = 0;
  /** The latest failure since the last progress. */
  problem: Error | undefined;
  readonly name: string;
  readonly partition: number;
  readonly #host: WriterHost<R>;
  readonly #outbox = new PartitionOutbox<Waiting<R>, Batch<R>>({
    ownsEpoch: true,
    pack: (entries, header) => this.#pack(entries, header),
    isAbandoned: ({ call }) => call.hasFailed,
    fail: (entry, outcome, error) => this.#settle(entry, outcome, error),
  });
  /** The request whose response counts. */
  #request: { readonly route: Route } | undefined;
  /** For each condition, the route whose leader has confirmed it. */
  readonly #confirmed = new Map<Condition<R>, Route>();
  #attemptMs: number;

  /** Without an `identity`, it requests one. The partition must not have seen it before. */
  constructor(partition: number, host: WriterHost<R>, identity?: Identity) {
    this.name = nameOf({ topic: host.topic, partition });
    this.partition = partition;
    this.#host = host;
    this.#attemptMs = host.attemptMs.first;
    this.#outbox.identity = identity;
  }

  get hasRecords(): boolean {
    return !this.#outbox.isEmpty;
  }

  get hasRequest(): boolean {
    return this.#request !== undefined;
  }

  add(call: WriteCall<R>, index: number): void {
    this.#outbox.add({ call, index });
  }

  /** Sends the next request, unless one is under way to this leader. An earlier leader is not waited for. */
  advance(route: Route): void {
    const { client } = this.#host;
    if (this.#request && addressOf(this.#request.route.leader) === addressOf(route.leader)) return;
    this.#request = undefined;
    this.#outbox.review(client.clock.monotonicMs());
    if (this.#outbox.isEmpty) return;
    if (this.#outbox.identity === undefined) return this.#identify(route);
    const batch = this.#outbox.batch();
    const condition = batch.conditions.find((each) => this.#confirmed.get(each) !== route);
    if (condition === undefined) return this.#produce(route, batch);
    this.#await(route, condition.confirm(route.leader), () => this.#confirmed.set(condition, route));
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
      expectGranted(`A producer of ${this.name}`, 'Write on the topic', errorCode);
      this.#outbox.identity = { producerId, producerEpoch };
    });
  }

  #pack(entries: Iterable<Waiting<R>>, header: BatchHeader): Batch<R> {
    const { compression, conditions = [] } = this.#host;
    const records: R[] = [];
    const positions: number[] = [];
    const claims = new BatchClaims();
    let bytesMax = Number.POSITIVE_INFINITY;
    let size = RECORD_BATCH_HEADER_BYTES;
    for (const { call, index } of entries) {
      const record = call.records[index]!;
      const first = record.claim && claims.indexOf(record.claim);
      if (first !== undefined) {
        positions.push(first);
        continue;
      }
      bytesMax = Math.min(bytesMax, this.#host.bytesMaxWith(record));
      size += sizeOf(record);
      if ((size > bytesMax || claims.isFull) && records.length > 0) break;
      if (record.claim !== undefined) claims.add(record.claim, records.length);
      positions.push(records.length);
      records.push(record);
    }
    return {
      partition: this.partition,
      bytes: encodeRecordBatch(records, { ...header, compression }),
      jobIds: claims.encode(),
      entryCount: positions.length,
      recordCount: records.length,
      conditions: conditions.filter(({ appliesTo }) => records.some(appliesTo)),
      positions,
      doubts: 0,
    };
  }

  #produce(route: Route, batch: Batch<R>): void {
    const send = async (): Promise<PartitionResponse> => {
      batch.doubts++;
      try {
        const { responses } = await this.#host.produce(route, batch, this.#attemptMs);
        const own = responses[0]?.partitionResponses.find(({ index }) => index === this.partition);
        if (own === undefined) throw new Error(`The response of ${addressOf(route.leader)} omits ${this.name}`);
        if (batch.jobIds === undefined || !FENCED.includes(own.errorCode))
          expectGranted(this.name, 'Write on the topic', own.errorCode, own.errorMessage);
        return own;
      } catch (error) {
        if (error instanceof RequestError ? NOT_STORED.includes(error.code) : isConnectionRefused(error))
          batch.doubts--;
        throw error;
      }
    };
    this.#await(route, send(), (response) =>
      response.errorCode === ErrorCode.NONE
        ? this.#didStore(batch, response)
        : this.#didReject(batch, response.takenIds),
    );
  }

  #didStore({ positions }: Batch<R>, { baseOffset, successors }: PartitionResponse): void {
    const { partition } = this;
    const waiting = new Set(successors);
    let nextPosition = 0;
    for (const [at, entry] of this.#outbox.stored(this.#host.client.clock.monotonicMs()).entries()) {
      const offset = baseOffset + positions[at]!;
      const isDuplicate = positions[at]! < nextPosition;
      if (!isDuplicate) nextPosition++;
      const hasId = entry.call.records[entry.index]!.claim !== undefined;
      const stored: Stored = hasId ? { partition, offset, isDuplicate } : { partition, offset };
      this.#settle(entry, waiting.has(offset) ? { ...stored, followsRunningJob: true } : stored);
    }
  }

  /** The jobs whose ids are not taken are sent again. */
  #didReject({ positions }: Batch<R>, taken: readonly TakenId[]): void {
    const offsets = new Map(taken.map(({ index, offset }) => [index, offset]));
    this.#outbox.fenced((entry, at) => {
      const offset = offsets.get(positions[at]!);
      if (offset !== undefined) this.#settle(entry, { partition: this.partition, offset, isDuplicate: true });
      return offset !== undefined;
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
    if (error === TIMED_OUT) this.#attemptMs = Math.min(2 * this.#attemptMs, this.#host.attemptMs.max);
    if (this.#outbox.recover(error instanceof RequestError ? error.code : ErrorCode.NETWORK_EXCEPTION, error)) return;
    if (error instanceof RequestError ? !isRetriable(error.code) : isFinalError(error)) this.failAll(error);
    else this.#host.routes.forget(route, addressOf(route.leader));
  }

  #settle({ call, index }: Waiting<R>, outcome: WriteOutcome, error?: Error): void {
    if (this.#outbox.isEmpty) this.#attemptMs = this.#host.attemptMs.first;
    this.stalledTicks = 0;
    this.problem = undefined;
    call.settle(index, outcome, error);
  }
}
