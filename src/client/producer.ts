/**
 * An idempotent producer for one topic. Each partition has one batch in flight, which is retried byte for byte until a
 * leader responds, so records are stored once and in order.
 */

import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { RECORD_BATCH_HEADER_BYTES } from '../kafka-protocol/record-batch.ts';
import { encodeRecordBatch } from '../kafka-protocol/records.ts';
import { type Compressor, compressorOf } from './compressor.ts';
import type { KafkaClient } from './kafka-client.ts';
import { askLeaders, errorOf, type Leader } from './leaders.ts';
import { type OutgoingRecord, sizeOf } from './outgoing-record.ts';
import { partitionForKey } from './partition-for-key.ts';
import { IDENTITY_REQUEST, type Identity, isTooLarge, produceRequest, sequenceAfter } from './produce-requests.ts';
import { expectNone } from './request-error.ts';
import { nameOf, noSuchPartition, partitionsOf, type TopicPartition } from './topic-partition.ts';

export interface Stored {
  readonly partition: number;
  readonly offset: number;
}

interface Batch extends TopicPartition {
  /** The indexes of its records in the argument of `send`. */
  readonly indexes: readonly number[];
  readonly bytes: Uint8Array;
}

/** Below the default of `max.message.bytes`. */
const BATCH_BYTES = 1_000_000;

export class Producer {
  readonly #client: KafkaClient;
  readonly #topic: string;
  readonly #identity: Identity;
  readonly #compression: Compressor;
  /** The next sequence number of each partition. */
  readonly #sequences: number[];
  #keylessPartition: number;
  #batchBytes = BATCH_BYTES;
  #last: Promise<unknown> = Promise.resolve();

  private constructor(
    client: KafkaClient,
    topic: string,
    partitions: number,
    identity: Identity,
    compression: Compressor,
  ) {
    this.#client = client;
    this.#topic = topic;
    this.#identity = identity;
    this.#compression = compression;
    this.#sequences = new Array<number>(partitions).fill(0);
    this.#keylessPartition = identity.producerId % partitions;
  }

  static async open(client: KafkaClient, topic: string, compression?: Compressor): Promise<Producer> {
    const partitions = await partitionsOf(client, topic);
    const { errorCode, producerId, producerEpoch } = await client.ask(IDENTITY_REQUEST);
    expectNone(`A producer of topic ${topic}`, errorCode);
    return new Producer(client, topic, partitions.length, { producerId, producerEpoch }, compression);
  }

  /** Whether a batch of this record alone has at most `bytesMax` bytes. */
  fits(record: OutgoingRecord, bytesMax: number): boolean {
    return fitsAlone(record, bytesMax, this.#compression);
  }

  /** Resolves when all records are acknowledged. After a failure any of them may be stored, and later calls fail. */
  send(records: readonly OutgoingRecord[]): Promise<Stored[]> {
    const sent = this.#last.then(() => this.#send(records));
    this.#last = sent;
    return sent;
  }

  async #send(records: readonly OutgoingRecord[]): Promise<Stored[]> {
    const waiting = this.#distribute(records);
    const stored = new Array<Stored>(records.length);
    while (waiting.size > 0) {
      const batches = [...waiting].map(([partition, indexes]) => this.#nextBatch(records, partition, indexes));
      const outcomes = await askLeaders(this.#client, batches, {
        ask: (...request) => this.#produce(...request),
        reusesLeaders: true,
      });
      for (const [at, { partition, indexes, bytes }] of batches.entries()) {
        const outcome = outcomes[at]!;
        if (outcome instanceof Error) {
          if (!isTooLarge(outcome) || indexes.length === 1) throw outcome;
          this.#batchBytes = Math.min(this.#batchBytes, bytes.length / 2);
          continue;
        }
        for (const [delta, index] of indexes.entries()) stored[index] = { partition, offset: outcome + delta };
        this.#sequences[partition] = sequenceAfter(this.#sequences[partition]!, indexes.length);
        const rest = waiting.get(partition)!.slice(indexes.length);
        if (rest.length > 0) waiting.set(partition, rest);
        else waiting.delete(partition);
      }
    }
    return stored;
  }

  #distribute(records: readonly OutgoingRecord[]): Map<number, number[]> {
    const count = this.#sequences.length;
    this.#keylessPartition = (this.#keylessPartition + 1) % count;
    const indexes = new Map<number, number[]>();
    for (const [index, record] of records.entries()) {
      const partition = record.partition ?? (record.key ? partitionForKey(record.key, count) : this.#keylessPartition);
      if (!(partition in this.#sequences)) throw noSuchPartition({ topic: this.#topic, partition }, count);
      if (!indexes.has(partition)) indexes.set(partition, []);
      indexes.get(partition)!.push(index);
    }
    return indexes;
  }

  #nextBatch(records: readonly OutgoingRecord[], partition: number, waiting: readonly number[]): Batch {
    const indexes: number[] = [];
    let size = 0;
    for (const index of waiting) {
      size += sizeOf(records[index]!);
      if (size > this.#batchBytes && indexes.length > 0) break;
      indexes.push(index);
    }
    const taken = indexes.map((index) => records[index]!);
    const bytes = encodeRecordBatch(taken, {
      ...this.#identity,
      baseSequence: this.#sequences[partition],
      compression: this.#compression,
    });
    return { topic: this.#topic, partition, indexes, bytes };
  }

  async #produce(leader: Leader, batches: readonly Batch[], timeoutMs: number): Promise<Map<string, number | Error>> {
    const request = produceRequest({ name: this.#topic }, batches, timeoutMs);
    const { responses } = await this.#client.askOnce(leader, request, timeoutMs);
    return new Map(
      responses[0]?.partitionResponses.map(({ index, errorCode, errorMessage, baseOffset }) => {
        const answered = { topic: this.#topic, partition: index };
        return [
          nameOf(answered),
          errorCode === ErrorCode.NONE ? baseOffset : errorOf(answered, errorCode, errorMessage),
        ];
      }),
    );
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
