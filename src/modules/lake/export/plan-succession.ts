import type { OffsetRange } from '../../../std/offset-range.ts';
import type { ExportWatermark, NextOffset, PartitionRange } from './export-watermark.ts';
import { ownRows } from './exported-rows.ts';
import type { PartitionPosition } from './topic-cursor.ts';

/** The topic as it is after a take-over, a restore or a recovery. */
export interface SurvivingTopic {
  readonly clusterId: string;
  /** Only if a restore has given the topic a new id. */
  readonly topicId?: string;
  readonly exporterId: string;
  /** By partition, the offset from which its records differ from the exported ones. */
  readonly ownSince: ReadonlyMap<number, number>;
  /** A partition of `ownSince` that is not here no longer exists. */
  readonly positions: readonly PartitionPosition[];
  /** Offsets of earlier topics with the same name, in the table or its dead-letter table. */
  readonly earlier: readonly PartitionRange[];
}

export interface Succession {
  readonly before: ExportWatermark;
  readonly after: ExportWatermark;
  /** By partition, the offsets whose rows must leave the table. */
  readonly superseded: ReadonlyMap<number, OffsetRange>;
}

/** Rewinds a watermark to the records that the topic still has. */
export function planSuccession(before: ExportWatermark, heir: SurvivingTopic): Succession {
  const { clusterId, topicId = before.topicId, exporterId, ownSince, positions } = heir;
  const first = new Map(before.first);
  const next = new Map<number, NextOffset>(before.next);
  const earlier = [...before.earlier];
  const superseded = new Map<number, OffsetRange>();
  let { completeUntilMs } = before;
  for (const [partition, since] of ownSince) {
    const to = before.next.get(partition)?.offset;
    if (to === undefined) continue;
    const position = positions.find((each) => each.partition === partition);
    if (position !== undefined && to <= since) continue;
    completeUntilMs = 0;
    const begin = before.first.get(partition) ?? 0;
    const from = Math.max(since, begin);
    if (heir.earlier.some((range) => range.partition === partition && range.to > since)) {
      // A row does not say which incarnation of the topic it came from, so these stay and count as earlier rows.
      const rows = ownRows(before).filter((range) => range.partition === partition && range.to > from);
      earlier.push(...rows.map((range) => ({ ...range, from: Math.max(range.from, from) })));
    } else superseded.set(partition, { from, to });
    if (position === undefined) {
      first.delete(partition);
      next.delete(partition);
      continue;
    }
    // An export that began after the restored records has none of them.
    const offset = begin < since ? since : Math.min(since, position.logStartOffset);
    first.set(partition, Math.min(begin, offset));
    next.set(partition, { offset, epoch: position.epoch });
  }
  const lost = before.lost.flatMap((range) => {
    const end = Math.min(range.to, next.get(range.partition)?.offset ?? 0);
    return range.from < end ? [{ ...range, to: end }] : [];
  });
  const changed = { clusterId, topicId, exporterId, completeUntilMs, first, next, lost, earlier, replayed: undefined };
  return { before, after: { ...before, ...changed }, superseded };
}
