/**
 * Decides which entries of a log go into a list. A log changes only at its ends, so a few entries there stay outside of
 * lists. The lists next to them are written again from time to time, and all others once.
 */

export interface ListRules {
  /** The most rows in a list. */
  readonly listRows: number;
  /** How many entries gather at an end of the log before a list is written. */
  readonly listEdge: number;
}

/**
 * Yields the positions of adjacent entries that should become one list. `rows` has the rows that each entry would add
 * to it, or undefined for an entry that must stay.
 */
export function* planLists(
  rows: readonly (number | undefined)[],
  { listRows, listEdge }: ListRules,
): Generator<{ readonly from: number; readonly to: number }> {
  for (let from = 0; from < rows.length;) {
    let to = from;
    for (let room = listRows; rows[to] !== undefined && rows[to]! <= room; to++) room -= rows[to]!;
    const isFull = rows[to] !== undefined;
    if (to - from >= (isFull ? 2 : listEdge)) yield { from, to };
    from = Math.max(to, from + 1);
  }
}

/** How many of the first entries stay outside of lists. Once records are being deleted, more will follow. */
export function headLength(firstList: number, logStartOffset: number, { listEdge }: ListRules): number {
  const length = logStartOffset > 0 ? listEdge : 1;
  return firstList < 0 ? length : Math.min(length, firstList);
}
