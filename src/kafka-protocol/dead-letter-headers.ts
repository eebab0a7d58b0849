import { contentChecksum } from './jobs-api.ts';
import type { RecordHeader } from './record-cursor.ts';
import type { LogRecord } from './records.ts';

export const DEAD_LETTER_PREFIX = '__dlq.errors.';

/** The headers that say where a dead letter came from (KIP-1191). Their values are text. */
export const DEAD_LETTER_HEADER = {
  topic: `${DEAD_LETTER_PREFIX}topic`,
  partition: `${DEAD_LETTER_PREFIX}partition`,
  offset: `${DEAD_LETTER_PREFIX}offset`,
  group: `${DEAD_LETTER_PREFIX}group`,
  deliveryCount: `${DEAD_LETTER_PREFIX}delivery.count`,
  message: `${DEAD_LETTER_PREFIX}message`,
  /** Flotilla's own: why the last attempt failed. It is absent if the member has not said so. */
  reason: `${DEAD_LETTER_PREFIX}reason`,
  /** Flotilla's own: how many earlier letters of the job had been handled. It is absent if none had. */
  round: `${DEAD_LETTER_PREFIX}round`,
} as const;

export interface LetterOrigin {
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly round: number;
}

/** The job that a letter stands for. Undefined for any other record. */
export function letterOriginOf(headers: readonly RecordHeader[]): LetterOrigin | undefined {
  const text = (name: keyof LetterOrigin): string =>
    Buffer.from(headers.findLast(({ key }) => key === DEAD_LETTER_HEADER[name])?.value ?? []).toString();
  const [topic, partition, offset, round] = [text('topic'), text('partition'), text('offset'), text('round') || '0'];
  if (!/^[\w.-]{1,249} \d{1,9} \d{1,15} \d{1,9}$/.test(`${topic} ${partition} ${offset} ${round}`)) return undefined;
  return { group: text('group'), topic, partition: Number(partition), offset: Number(offset), round: Number(round) };
}

/** Whether a letter has anything of its job's record. */
export function hasCopy({ key, value, headers }: LogRecord): boolean {
  return key !== null || value !== null || headers.some((header) => !header.key.startsWith(DEAD_LETTER_PREFIX));
}

/** It is -1 if the letter has no copy of its record. */
export function checksumOf(letter: LogRecord): number {
  return hasCopy(letter) ? contentChecksum(letter) : -1;
}

/** A record that is younger than a letter by more than this is not the letter's, and has only taken over its offset. */
export const LETTER_CLOCK_SKEW_MS = 60_000;

const REASON_BYTES_MAX = 256;
const ELLIPSIS = '…';

/** Cuts a reason to its limit, between two characters. */
export function limitedReason(reason: string): string {
  if (Buffer.byteLength(reason) <= REASON_BYTES_MAX) return reason;
  const room = Buffer.alloc(REASON_BYTES_MAX - Buffer.byteLength(ELLIPSIS));
  return `${room.toString('utf8', 0, room.write(reason))}${ELLIPSIS}`;
}
