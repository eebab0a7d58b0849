/** What decides a job's place in its queue. A set of kinds is a number, and partitions store those. */
import type { OffsetRange } from '../std/offset-range.ts';
import { JOB_HEADER } from './job-headers.ts';
import type { RecordCursor, RecordHeader } from './record-cursor.ts';
import { RUN_AT_HEADER } from './run-at-header.ts';

/** The highest comes first. */
export const PRIORITIES = ['high', 'normal', 'low'] as const;
export type Priority = (typeof PRIORITIES)[number];

/** A priority is owed a turn whenever higher ones have had this many. */
export const PASSES_PER_TURN = 15;

/** Each record has one priority, and is keyed or keyless. Records that nobody has inspected are `unknown`. */
export const KIND = { high: 1, normal: 2, low: 4, keyed: 8, keyless: 16, timed: 32, tick: 64, unknown: 128 } as const;
export const PRIORITIZED = KIND.high | KIND.low;
/** The kinds of jobs that may run out of the order of the log. */
export const MARKED = PRIORITIZED | KIND.timed | KIND.tick;

/** Its records have none but these kinds. */
export interface KindNote extends OffsetRange {
  readonly kinds: number;
}

const NAMES = {
  priority: Buffer.from(JOB_HEADER.priority),
  runAt: Buffer.from(RUN_AT_HEADER),
  tick: Buffer.from(JOB_HEADER.tick),
};
const VALUES = { high: Buffer.from('high'), low: Buffer.from('low') };

/** Of several priorities the last one counts, and an unknown one is `normal`. */
export function kindsOf(record: RecordCursor): number {
  let kinds: number = record.hasKey ? KIND.keyed : KIND.keyless;
  if (record.headerCount === 0) return kinds | KIND.normal;
  let priority: number = KIND.normal;
  record.eachHeader((bytes, keyStart, keyEnd, valueStart, valueEnd) => {
    if (isAt(NAMES.runAt, bytes, keyStart, keyEnd)) kinds |= KIND.timed;
    else if (isAt(NAMES.tick, bytes, keyStart, keyEnd)) kinds |= KIND.tick;
    else if (!isAt(NAMES.priority, bytes, keyStart, keyEnd)) return;
    else if (isAt(VALUES.high, bytes, valueStart, valueEnd)) priority = KIND.high;
    else priority = isAt(VALUES.low, bytes, valueStart, valueEnd) ? KIND.low : KIND.normal;
  });
  return kinds | priority;
}

/** The priority that all of these jobs have, if they have the same. */
export function onlyPriorityOf(kinds: number): Priority | undefined {
  const priorities = kinds & (PRIORITIZED | KIND.normal);
  return PRIORITIES.find((each) => KIND[each] === priorities);
}

/** Like {@link kindsOf}, for decoded headers. */
export function priorityIn(headers: readonly RecordHeader[]): Priority {
  const value = headers.findLast(({ key }) => key === JOB_HEADER.priority)?.value;
  if (!value) return 'normal';
  if (isAt(VALUES.high, value, 0, value.length)) return 'high';
  return isAt(VALUES.low, value, 0, value.length) ? 'low' : 'normal';
}

function isAt(text: Uint8Array, bytes: Uint8Array, from: number, to: number): boolean {
  if (to - from !== text.length) return false;
  for (let at = 0; at < text.length; at++) if (bytes[from + at] !== text[at]) return false;
  return true;
}
