/**
 * An idempotent producer for one topic, for callers that await each send. It runs its partition writers in rounds of one
 * batch each, so it needs no timer and no `close`. The batches for one leader share a request.
 */

import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { RECORD_BATCH_HEADER_BYTES } from '../kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../kafka-protocol/records.ts';
import { entryOf } from '../std/entry-of.ts';
import { type Compressor, compressorOf } from './compressor.ts';
import { addressOf, isFinalError, type KafkaClient } from './kafka-client.ts';
import { attemptMs, leadersIn } from './leaders.ts';
import { type OutgoingRecord, sizeOf } from './outgoing-record.ts';
import { partitionForKey } from './partition-for-key.ts';
import {
  PartitionWriter,
  type Stored,
  type WriteCall,
  type WriteOutcome,
  type WriterHost,
} from './partition-writer.ts';
import {
  IDENTITY_REQUEST,
  type Identity,
  type PartitionBatch,
  type ProduceResponse,
  produceRequest,
} from './produce-requests.ts';
import { expectGranted, RequestError } from './request-error.ts';
import { type Route, Routes } from './routes.ts';
import { noSuchPartition, partitionsOf } from './topic-partition.ts';

/** Below the default of `max.message.bytes`. */
const BATCH_BYTES = 1_000_000;
/** After a longer pause, a lookup costs less than waiting for a leader that has gone silent meanwhile. */
const REUSE_WITHIN_MS = 1_000;
/** A writer would go on to store the records before the invalid one, and every repeat of a command would duplicate them. */
const INVALID: readonly number[] = [ErrorCode.INVALID_RECORD, ErrorCode.INVALID_TIMESTAMP];

type Writer = PartitionWriter<OutgoingRecord>;

interface SharedRequest {
  readonly batches: PartitionBatch[];
  readonly response: Promise<ProduceResponse>;
}

class SendCall implements WriteCall<OutgoingRecord> {
  readonly records: readonly OutgoingRecord[];
  readonly stored: Stored[];
  error: Error | undefined;

  constructor(records: readonly OutgoingRecord[]) {
    this.records = records;
    this.stored = new Array(records.length);
  }

  get hasFailed(): boolean {
    return this.error !== undefined;
  }

  settle(index: number, outcome: WriteOutcome, error?: Error): void {
    if (typeof outcome === 'object') this.stored[index] = outcome;
    else this.error ??= error;
  }
}

export class Producer {
  readonly #host: WriterHost<OutgoingRecord>;
  /** By partition. */
  readonly #writers: readonly Writer[];
  /** The requests that are not sent yet, by leader and topic id. */
  readonly #requests = new Map<string, SharedRequest>();
  #keylessPartition: number;
  #storedMs = Number.NEGATIVE_INFINITY;
  #last: Promise<unknown> = Promise.resolve();
  #onResponse: (() => void) | undefined;

  private constructor(
    client: KafkaClient,
    topic: string,
    partitions: number,
    identity: Identity,
    compression: Compressor,
  ) {
    this.#host = {
      client,
      topic,
      compression,
      // `#lookUp` supplies the metadata, and throws its errors.
      routes: new Routes(client, [], { topic, report() {} }),
      attemptMs: { first: attemptMs(client), max: attemptMs(client) },
      bytesMaxWith: () => RECORD_BATCH_HEADER_BYTES + BATCH_BYTES,
      produce: (...request) => this.#produce(...request),
      wake: () => this.#onResponse?.(),
    };
    this.#writers = Array.from(
      { length: partitions },
      (_, partition) => new PartitionWriter(partition, this.#host, identity),
    );
    this.#keylessPartition = identity.producerId % partitions;
  }

  static async open(client: KafkaClient, topic: string, compression?: Compressor): Promise<Producer> {
    const partitions = await partitionsOf(client, topic);
    const { errorCode, producerId, producerEpoch } = await client.ask(IDENTITY_REQUEST);
    expectGranted(`A producer of topic ${topic}`, 'Write on the topic', errorCode);
    return new Producer(client, topic, partitions.length, { producerId, producerEpoch }, compression);
  }

  /** Whether a batch of this record alone has at most `bytesMax` bytes. */
  fits(record: OutgoingRecord, bytesMax: number): boolean {
    return fitsAlone(record, bytesMax, this.#host.compression);
  }

  /** Resolves when all records are acknowledged. After a failure any of them may be stored, and later calls fail. */
  send(records: readonly OutgoingRecord[]): Promise<Stored[]> {
    const sent = this.#last.then(() => this.#send(new SendCall(records)));
    this.#last = sent;
    return sent;
  }

  /** Makes the next send look its leaders up. */
  forgetLeaders(): void {
    this.#host.routes.clear();
  }

  async #send(call: SendCall): Promise<Stored[]> {
    const { clock } = this.#host.client;
    if (clock.monotonicMs() - this.#storedMs > REUSE_WITHIN_MS) this.forgetLeaders();
    for (let open = this.#distribute(call); open.length > 0; open = open.filter(({ hasRecords }) => hasRecords)) {
      await this.#runRound(open, call);
      this.#storedMs = clock.monotonicMs();
    }
    return call.stored;
  }

  /** Returns the writers that have got records. */
  #distribute(call: SendCall): Writer[] {
    const count = this.#writers.length;
    const used = new Set<Writer>();
    this.#keylessPartition = (this.#keylessPartition + 1) % count;
    for (const [index, record] of call.records.entries()) {
      const partition = record.partition ?? (record.key ? partitionForKey(record.key, count) : this.#keylessPartition);
      const writer = this.#writers[partition];
      if (writer === undefined) throw noSuchPartition({ topic: this.#host.topic, partition }, count);
      writer.add(call, index);
      used.add(writer);
    }
    return [...used];
  }

  /** Retries until each writer has stored a batch, or the client's timeout expires. */
  async #runRound(writers: readonly Writer[], call: SendCall): Promise<void> {
    const { client, routes } = this.#host;
    const deadlineMs = client.clock.monotonicMs() + client.timeoutMs;
    const lacksRoute = ({ partition }: Writer): boolean => routes.of(partition) === undefined;
    for (let open = writers; open.length > 0;) {
      const looksUp = open.some(lacksRoute);
      if (looksUp) await this.#lookUp(open);
      await this.#attempt(open);
      if (call.error !== undefined) throw call.error;
      open = open.filter(({ problem }) => problem !== undefined);
      for (const { problem } of open)
        if (problem instanceof RequestError && INVALID.includes(problem.code)) throw problem;
      // A writer keeps its route if it has dealt with the error, for example by splitting the batch.
      const problem = open.find(lacksRoute)?.problem;
      if (problem === undefined) continue;
      // To callers, a RequestError means that a retry cannot help.
      if (client.clock.monotonicMs() >= deadlineMs) throw isFinalError(problem) ? new Error(problem.message) : problem;
      if (looksUp) await client.pause();
    }
  }

  async #lookUp(writers: readonly Writer[]): Promise<void> {
    const { client, topic, routes } = this.#host;
    const partitions = writers.map(({ partition }) => ({ topic, partition }));
    const metadata = await client.metadataOf(partitions);
    routes.learn(metadata);
    for (const [at, leader] of leadersIn(metadata, partitions).entries()) {
      if (isFinalError(leader)) throw leader;
      if (leader instanceof Error) writers[at]!.problem = leader;
    }
  }

  /** Each writer that has a route sends one request. Resolves when all have ended. */
  async #attempt(writers: readonly Writer[]): Promise<void> {
    for (const writer of writers) {
      const route = this.#host.routes.of(writer.partition);
      if (route !== undefined) writer.advance(route);
    }
    while (writers.some(({ hasRequest }) => hasRequest)) {
      await new Promise<void>((resolve) => {
        this.#onResponse = resolve;
      });
    }
  }

  /** Kafka handles the requests of a connection one by one, so a request for each partition would be slow. */
  #produce({ leader, topicId }: Route, batch: PartitionBatch, timeoutMs: number): Promise<ProduceResponse> {
    const { client, topic } = this.#host;
    const key = `${addressOf(leader)} ${topicId}`;
    const request = entryOf(this.#requests, key, (): SharedRequest => {
      const batches: PartitionBatch[] = [];
      const response = Promise.resolve().then(() => {
        this.#requests.delete(key);
        const target = { name: topic, topicId, partitionCount: this.#writers.length };
        return client.askOnce(leader, produceRequest(target, batches, timeoutMs), timeoutMs);
      });
      return { batches, response };
    });
    request.batches.push(batch);
    return request.response;
  }
}

export function fitsAlone(record: OutgoingRecord, bytesMax: number, compression?: Compressor): boolean {
  if (RECORD_BATCH_HEADER_BYTES + sizeOf(record) <= bytesMax / 2) return true;
  return encodeRecordBatch([record], { compression }).length <= bytesMax;
}

/** A large record may have fitted its topic only because it was compressed, so its copy must be compressed too. */
export function compressionOfCopies(records: readonly OutgoingRecord[], bytesMax = BATCH_BYTES): Compressor {
  return compressorOf(records.every((record) => fitsAlone(record, Math.min(bytesMax, BATCH_BYTES))) ? 'none' : 'gzip');
}
