/** Reads dead letters, and the records that they stand for. */
import { createHash } from 'node:crypto';
import {
  DEAD_LETTER_HEADER,
  DEAD_LETTER_PREFIX,
  hasCopy,
  LETTER_CLOCK_SKEW_MS,
  letterOriginOf,
} from '../../../kafka-protocol/dead-letter-headers.ts';
import type { LogRecord } from '../../../kafka-protocol/records.ts';
import { textOf } from '../../bytes-as-text.ts';
import { type Piece, type ReadRange, readPartitions } from '../../consumer/read-partitions.ts';
import type { KafkaClient } from '../../kafka-client.ts';
import { requireOffsets } from '../../list-offsets.ts';
import { nameOf, type TopicPartition } from '../../topic-partition.ts';

export interface Letter extends LogRecord {
  readonly origin: TopicPartition & { readonly offset: number };
  /** Duplicates share it. It covers the content, because a topic that is created again reuses its offsets. */
  readonly identity: string;
  /** How many earlier letters of the job had been handled when it died. */
  readonly round: number;
  readonly attempts: number | null;
  readonly reason: string | null;
}

/** A letter may be the duplicate of one that `groups resend` has sent, so this many before its offset are read again. */
export const LOOK_BACK = 10_000;
const READ_AHEAD = 1000;

/** The letter without the broker's headers. Undefined for any record that is not a dead letter of this group. */
export function letterOf(record: LogRecord, group: string): Letter | undefined {
  const header = (name: keyof typeof DEAD_LETTER_HEADER): string => letterHeader(record, name);
  const named = letterOriginOf(record.headers);
  if (named?.group !== group) return undefined;
  const { topic, partition, offset, round } = named;
  const hash = createHash('sha256');
  for (const part of [`${topic} ${partition} ${offset} ${round} `, record.key, record.value]) hash.update(part ?? '');
  return {
    ...withOwnHeaders(record),
    origin: { topic, partition, offset },
    identity: hash.digest('base64'),
    round,
    attempts: /^\d{1,9}$/.test(header('deliveryCount')) ? Number(header('deliveryCount')) : null,
    reason: header('reason') || header('message') || null,
  };
}

/** It is empty if the record lacks the header. */
export function letterHeader({ headers }: LogRecord, name: keyof typeof DEAD_LETTER_HEADER): string {
  const value = headers.findLast(({ key }) => key === DEAD_LETTER_HEADER[name])?.value;
  return (value && textOf(value)) ?? '';
}

/** Passes over deleted records, but throws for those that cannot be read now. */
export async function* readWhole(client: KafkaClient, range: ReadRange, signal?: AbortSignal): AsyncGenerator<Piece> {
  let position = range.from;
  for await (const piece of readPartitions(client, [range], { signal })) {
    if (piece.problem === undefined) yield piece;
    else if (piece.next === position || piece.next > (await requireOffsets(client, [range], 'earliest'))[0]!)
      throw new Error(piece.problem);
    position = piece.next;
  }
}

export class Payloads {
  readonly #client: KafkaClient;
  #piece: Piece | undefined;

  constructor(client: KafkaClient) {
    this.#client = client;
  }

  /** The letter's copy of its record, or else the original. Undefined if there is neither. */
  async of(letter: Letter): Promise<LogRecord | undefined> {
    const { origin, timestamp } = letter;
    if (hasCopy(letter)) return letter;
    if (this.#find(origin) === undefined) {
      const range = { ...origin, from: origin.offset, to: origin.offset + READ_AHEAD };
      for await (this.#piece of readWhole(this.#client, range)) break;
    }
    const record = this.#find(origin);
    return record && record.timestamp <= timestamp + LETTER_CLOCK_SKEW_MS ? withOwnHeaders(record) : undefined;
  }

  #find(origin: Letter['origin']): LogRecord | undefined {
    if (this.#piece === undefined || nameOf(this.#piece) !== nameOf(origin)) return undefined;
    return this.#piece.records.find(({ offset }) => offset === origin.offset);
  }
}

function withOwnHeaders(record: LogRecord): LogRecord {
  return { ...record, headers: record.headers.filter(({ key }) => !key.startsWith(DEAD_LETTER_PREFIX)) };
}
