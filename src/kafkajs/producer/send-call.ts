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
  /** For the partitioner. The application may have reused its own object by then. */
  readonly message: Message;
}

/** The records of one call for one partition. As in kafkajs, they are stored together or not at all. */
export interface Part {
  readonly call: SendCall;
  /** The place of its offsets in the call's result. */
  readonly index: number;
  readonly records: readonly FixedRecord[];
  isSent: boolean;
  /** Its call no longer waits for it. */
  isFinished: boolean;
  /** It is not to be sent again, although its call has not failed. */
  isWithdrawn: boolean;
}

export function isAbandoned({ call, isWithdrawn }: Part): boolean {
  return isWithdrawn || call.hasFailed;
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
  /** The parts that are not finished, and one more until all parts exist. */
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
    if (![-1, 0, 1].includes(this.acks)) throw invalid(`acks ${acks}. Use -1, 0 or 1`);
    if (Math.abs(this.timeoutMs) > TIMEOUT_MS_MAX) throw invalid(`timeout ${timeout}. Use at most ${TIMEOUT_MS_MAX}`);
    if (compression && !this.codec) throw invalid(`compression ${compression}. Use one of CompressionTypes`);
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  newPart(records: readonly FixedRecord[]): Part {
    this.#open++;
    return { call: this, index: this.#partCount++, records, isSent: false, isFinished: false, isWithdrawn: false };
  }

  /** Call once, after the last `newPart`. */
  seal(): void {
    this.#countDown();
  }

  finish(part: Part, offsets?: RecordMetadata): void {
    if (part.isFinished) return;
    part.isFinished = true;
    if (offsets !== undefined && this.acks !== 0) this.#offsets[part.index] = offsets;
    this.#countDown();
  }

  withdraw(part: Part): void {
    part.isWithdrawn = true;
    this.finish(part);
  }

  /** With `acks: 0`, nothing that happens to a part after it was sent concerns the call. */
  giveUp(part: Part, error: Error): void {
    if (part.isWithdrawn) return;
    if (this.acks === 0 && part.isSent) this.withdraw(part);
    else this.fail(error);
  }

  fail(error: Error): void {
    if (this.hasFailed) return;
    this.hasFailed = true;
    // Applications add their own details to an error, so calls do not share one.
    this.#reject(error.name === 'KafkaJSProtocolError' ? Reflect.construct(error.constructor, [error]) : error);
  }

  #countDown(): void {
    if (--this.#open === 0) this.#resolve(this.#offsets.filter(Boolean));
  }
}

export function withSend(sendBatch: Producer['sendBatch']): Pick<Producer, 'send' | 'sendBatch'> {
  return {
    sendBatch,
    send: async ({ topic, messages, acks, timeout, compression }: Partial<ProducerRecord> = {}) =>
      sendBatch({ acks, timeout, compression, topicMessages: [{ topic, messages }] } as ProducerBatch),
  };
}

export function fixedRecord(message: Message, wallMs: number): FixedRecord {
  const { headers, timestamp } = message;
  const time = Number(timestamp || wallMs);
  // The difference between two timestamps of a batch must be exact too.
  if (!Number.isInteger(time) || Math.abs(time) > 2 ** 51)
    throw new RangeError(`Invalid timestamp ${timestamp}. Use whole milliseconds since 1970`);
  const [key, value] = [copyOf(message.key, 'key'), copyOf(message.value, 'value')];
  return {
    timestamp: time,
    key,
    value,
    headers: headers ? headersOf(headers) : NO_HEADERS,
    message: snapshotOf(message, key, value),
  };
}

/** The fields may be getters of a class, which a spread leaves out. */
function snapshotOf(message: Message, key: Buffer | null, value: Buffer | null): Message {
  const copy = { ...message };
  if (message.key !== undefined) copy.key = typeof message.key === 'string' ? message.key : key;
  if (message.partition !== undefined) copy.partition = message.partition;
  if (message.headers) copy.headers = { ...message.headers };
  copy.value = typeof message.value === 'string' ? message.value : value;
  return copy;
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
