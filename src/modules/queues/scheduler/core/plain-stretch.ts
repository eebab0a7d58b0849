import { KIND, type KindNote, onlyPriorityOf, type Priority } from '../../../../kafka-protocol/job-kinds.ts';
import type { OffsetRange } from '../../../../std/offset-range.ts';

/** Jobs that all go to the same place, so the leader need not read them to get past them. */
export interface PlainStretch extends OffsetRange {
  readonly place: Priority | 'backlog';
}

/** Undefined if the jobs must be read. */
export function plainStretchOf({ from, to, kinds }: KindNote, isOrdered: boolean): PlainStretch | undefined {
  if (kinds & (KIND.timed | KIND.tick | KIND.unknown)) return undefined;
  if (isOrdered && kinds & KIND.keyed) return kinds & KIND.keyless ? undefined : { from, to, place: 'backlog' };
  const place = onlyPriorityOf(kinds);
  return place && { from, to, place };
}
