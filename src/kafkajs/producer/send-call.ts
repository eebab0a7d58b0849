/**
 * The bug: kafkajs encodes a send again at each retry, with new timestamps and with whatever its objects hold by then.
 * Here a call of `send` or `sendBatch` is copied once, when it is made.
 */
import type { Message, Producer, ProducerBatch, ProducerRecord, RecordMetadata } from 'kafkajs';
import type { RecordHeader } from '../../kafka-protocol/record-cursor.ts';
import type { Codec } from '../internals.ts';
import type { ProducerKit } from './producer-kit.ts';

const NO_HEADERS: readonly RecordHeader[] = [];
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

export interface FixedRecord {
  readonly timestamp: number;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly RecordHeader[];
}

/** The records of one call for one partition. As in kafkajs, they are stored together or not at all. */
export interface Part {
  readonly call: SendCall;
  /** The place of its offsets in the call's result. */
  readonly index: number;
  readonly records: readonly FixedRecord[];
}

export class SendCall {
  readonly acks: number;
  readonly timeoutMs: number;
  readonly compression: number;
  readonly codec: Codec | null;
  readonly result: Promise<RecordMetadata[]>;
  hasFailed = false;
  readonly #offsets: RecordMetadata[] = [];
  #partCount = 0;
  /** The parts that are not stored yet, and one more until all parts exist. */
  #open = 1;
  #resolve!: (offsets: RecordMetadata[]) => void;
  #reject!: (error: Error) => void;

  /** Throws for options that would fail a shared request. */
  constructor({ acks = -1, timeout = 30_000, compression = 0 }: ProducerBatch, { load, errors }: ProducerKit) {
    this.acks = Number(acks);
    this.timeoutMs = Math.trunc(timeout) || 0;
    this.compression = compression;
    this.codec = compression ? load('protocol/message/compression').lookupCodec(compression) : null;
    const invalid = (text: string): Error => new errors.KafkaJSNonRetriableError(`Invalid ${text}`);
    if (Math.abs(this.timeoutMs) > TIMEOUT_MS_MAX) throw invalid(`timeout ${timeout}. Use at most ${TIMEOUT_MS_MAX}`);
    if (compression && !this.codec) throw invalid(`compression ${compression}. Use one of CompressionTypes`);
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  canShareRequestWith({ acks, timeoutMs }: SendCall): boolean {
    return acks === this.acks && timeoutMs === this.timeoutMs;
  }

  newPart(records: readonly FixedRecord[]): Part {
    this.#open++;
    return { call: this, index: this.#partCount++, records };
  }

  /** Call once, after the last `newPart`. */
  seal(): void {
    this.#countDown();
  }

  stored({ index }: Part, offsets: RecordMetadata): void {
    this.#offsets[index] = offsets;
    this.#countDown();
  }

  fail(error: Error): void {
    if (this.hasFailed) return;
    this.hasFailed = true;
    // Applications add their own details to an error, so calls do not share one.
    this.#reject(error.name === 'KafkaJSProtocolError' ? Reflect.construct(error.constructor, [error]) : error);
  }

  #countDown(): void {
    if (--this.#open === 0) this.#resolve(this.#offsets);
  }
}

export function withSend(sendBatch: Producer['sendBatch']): Pick<Producer, 'send' | 'sendBatch'> {
  return {
    sendBatch,
    send: async ({ topic, messages, acks, timeout, compression }: Partial<ProducerRecord> = {}) =>
      sendBatch({ acks, timeout, compression, topicMessages: [{ topic, messages }] } as ProducerBatch),
  };
}

export function fixedRecord({ key, value, headers, timestamp }: Message, wallMs: number): FixedRecord {
  const time = Number(timestamp || wallMs);
  // The difference between two timestamps of a batch must be exact too.
  if (!Number.isInteger(time) || Math.abs(time) > 2 ** 51)
    throw new RangeError(`Invalid timestamp ${timestamp}. Use whole milliseconds since 1970`);
  return {
    timestamp: time,
    key: copyOf(key, 'key'),
    value: copyOf(value, 'value'),
    headers: headers ? headersOf(headers) : NO_HEADERS,
  };
}

function headersOf(headers: NonNullable<Message['headers']>): RecordHeader[] {
  return Object.entries(headers).flatMap(([key, values]) =>
    (Array.isArray(values) ? values : [values]).map((value) => ({ key, value: copyOf(value, `header "${key}"`) })),
  );
}

function copyOf(bytes: unknown, field: string): Buffer | null {
  if (bytes === null || bytes === undefined) return null;
  if (typeof bytes === 'string') return Buffer.from(bytes);
  if (ArrayBuffer.isView(bytes)) return Buffer.from(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength));
  const error = new TypeError(
    `The ${field} of a message must be a string, a Buffer or null, not of type ${typeof bytes}`,
  );
  throw Object.assign(error, { code: 'ERR_INVALID_ARG_TYPE' });
}
