/** The header that delays a job. Its value is the time in milliseconds since 1970, as decimal text. */
import type { RecordCursor, RecordHeader } from './record-cursor.ts';

export const RUN_AT_HEADER = 'flotilla-run-at';

const NAME = Buffer.from(RUN_AT_HEADER);
/** With fewer digits, the value is in seconds or is a duration, and the job would run at once. */
const DIGITS = 13;
const ZERO = 0x30;

/** A time before 1970 becomes 0. */
export function runAtHeader(runAtMs: number): RecordHeader {
  return { key: RUN_AT_HEADER, value: Buffer.from(`${Math.max(0, runAtMs)}`.padStart(DIGITS, '0')) };
}

/** Undefined without the header, and NaN if it is malformed. Of several, the last one counts. */
export function runAtOf(record: RecordCursor): number | undefined {
  if (record.headerCount === 0) return undefined;
  let runAtMs: number | undefined;
  record.eachHeader((bytes, keyStart, keyEnd, valueStart, valueEnd) => {
    if (keyEnd - keyStart !== NAME.length) return;
    for (let at = 0; at < NAME.length; at++) if (bytes[keyStart + at] !== NAME[at]) return;
    runAtMs = valueEnd - valueStart === DIGITS ? parseDigits(bytes, valueStart) : Number.NaN;
  });
  return runAtMs;
}

/** Like {@link runAtOf}, for decoded headers. */
export function runAtIn(headers: readonly RecordHeader[]): number | undefined {
  const header = headers.findLast(({ key }) => key === RUN_AT_HEADER);
  return header && (header.value?.length === DIGITS ? parseDigits(header.value, 0) : Number.NaN);
}

/** The latest time that a topic allows. The margin lets a producer whose clock is a little ahead use the longest delay. */
export function runAtMax(nowMs: number, delayMaxMs: number): number {
  return nowMs + delayMaxMs + Math.min(delayMaxMs / 100, 60_000);
}

/** False if none of these uncompressed records has the header. That is much faster to tell than to parse them. */
export function mayHaveRunAt(records: Uint8Array): boolean {
  return Buffer.from(records.buffer, records.byteOffset, records.length).includes(NAME);
}

/** Why a record with this time cannot be stored, if it cannot. */
export function runAtProblem(runAtMs: number | undefined, latestMs: number): string | undefined {
  if (runAtMs === undefined || runAtMs <= latestMs) return undefined;
  if (Number.isNaN(runAtMs))
    return `The header ${RUN_AT_HEADER} must be a time in milliseconds since 1970, as ${DIGITS} decimal digits`;
  return `The header ${RUN_AT_HEADER} says ${new Date(runAtMs).toISOString()}, which is beyond the topic's delayed.delivery.max.ms`;
}

function parseDigits(bytes: Uint8Array, from: number): number {
  let value = 0;
  for (let at = from; at < from + DIGITS; at++) {
    const digit = bytes[at]! - ZERO;
    if (digit < 0 || digit > 9) return Number.NaN;
    value = 10 * value + digit;
  }
  return value;
}
