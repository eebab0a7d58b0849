/** Finds the alternative to a recovery point that is partial for one topic. */
import { ignoreDamage } from '../../bucket/backup-folder.ts';
import { isIncomplete, type Point } from '../../bucket/point.ts';
import type { FoundPoint } from '../points/restorable-point.ts';

interface Wanted {
  readonly topicId: string;
  /** The id of `__transaction_state`, if the cluster has it. */
  readonly decisionsId: string | undefined;
}

/**
 * Returns an earlier point that is consistent for the topic, if `point` is not. An outage leaves hundreds of partial
 * points in a row, so the search takes growing steps back, and then bisects.
 */
export async function consistentPointBefore({ folder, point }: FoundPoint, wanted: Wanted): Promise<Point | undefined> {
  if (!isPartial(point, wanted)) return undefined;
  const earlier = (await folder.pointNumbers()).filter((each) => each > 0 && each < point.number).reverse();
  let found: Point | undefined;
  for (let from = 0, to = earlier.length; from < to;) {
    const at = Math.min(2 * from, (from + to) >> 1);
    const other = await folder.readPoint(earlier[at]!).catch(ignoreDamage);
    if (other === undefined || isPartial(other, wanted)) from = at + 1;
    else {
      to = at;
      if (other.rows.some(({ topicId }) => topicId === wanted.topicId)) found = other;
    }
  }
  return found;
}

function isPartial({ gaps, rows }: Point, { topicId, decisionsId }: Wanted): boolean {
  return (
    gaps.some((gap) => gap.topicId === topicId || gap.topicId === decisionsId) ||
    rows.some((row) => row.topicId === topicId && isIncomplete(row))
  );
}
