/** Searches partitions from their ends. Kafka reads only forwards, so each round reads a window before the previous one. */
import type { Piece, ReadRange } from '../../../client/consumer/fetched-pieces.ts';
import { nameOf, type TopicPartition } from '../../../client/topic-partition.ts';

/** Reads the ranges, and leaves out the records that do not match. */
export type FindMatches = (ranges: readonly ReadRange[]) => AsyncIterable<Piece>;

/** The offsets that are still to be searched. The caller may raise `from` between rounds. */
export interface Unsearched extends TopicPartition {
  from: number;
  to: number;
}

export interface Match {
  readonly offset: number;
  readonly timestamp: number;
}

const GROWTH = 4;
/** The offsets that all windows of a round cover together, which bounds the matches in memory. */
const ROUND_OFFSETS_MAX = 2 ** 19;

/** Each round yields the new matches of each partition, with the highest offset first. */
export async function* searchBackward<Search extends Unsearched>(
  searches: readonly Search[],
  firstWindow: number,
  find: FindMatches,
): AsyncGenerator<ReadonlyMap<Search, readonly Match[]>> {
  const byName = new Map(searches.map((search) => [nameOf(search), search]));
  for (let wanted = firstWindow; searches.some(isOpen); wanted *= GROWTH) {
    const open = searches.filter(isOpen);
    const size = Math.min(wanted, Math.ceil(ROUND_OFFSETS_MAX / open.length));
    const windows = open.map(({ topic, partition, from, to }) => ({
      topic,
      partition,
      from: Math.max(from, to - size),
      to,
    }));
    for (const search of open) search.to -= size;
    const found = new Map<Search, Match[]>(open.map((search) => [search, []]));
    for await (const piece of find(windows)) {
      const search = byName.get(nameOf(piece))!;
      const matches = found.get(search)!;
      for (const { offset, timestamp } of piece.records) matches.push({ offset, timestamp });
      // Otherwise every further round would wait for the timeout of an offline partition.
      if (piece.problem !== undefined) search.from = search.to;
    }
    for (const matches of found.values()) matches.reverse();
    yield found;
  }
}

export function isOpen({ from, to }: Unsearched): boolean {
  return from < to;
}
