/**
 * The last matches of several partitions together. Offsets order the records of a partition, and timestamps order those
 * of different partitions. So the search of a partition without matches ends at the time of the oldest match that counts.
 */
import type { TopicPartition } from '../../../client/topic-partition.ts';
import { type FindMatches, isOpen, type Match, searchBackward, type Unsearched } from './backward-search.ts';

/** The offset of each partition's first record at or after this time, or its end. */
export type OffsetsAt = (partitions: readonly TopicPartition[], timestamp: number) => Promise<readonly number[]>;

interface Search extends Unsearched {
  /** The lowest timestamp of its matches so far. */
  oldestMs: number;
}

/** Where to start in each range, so that all of them together have `count` matches. */
export async function lastOfAll(
  ranges: readonly Readonly<Unsearched>[],
  count: number,
  find: FindMatches,
  offsetsAt: OffsetsAt,
): Promise<number[]> {
  const searches: Search[] = ranges.map((range) => ({ ...range, oldestMs: Number.POSITIVE_INFINITY }));
  const newest: (Match & { readonly search: Search })[] = [];
  for await (const found of searchBackward(searches, count, find)) {
    for (const [search, matches] of found) {
      for (const { offset, timestamp } of matches.slice(0, count)) {
        // Producers choose the timestamps, but a record is never newer than one after it in its partition.
        search.oldestMs = Math.min(search.oldestMs, timestamp);
        newest.push({ search, offset, timestamp: search.oldestMs });
      }
    }
    // The sort is stable, so a partition's higher offset wins a tie.
    newest.sort((a, b) => b.timestamp - a.timestamp).splice(count);
    if (newest.length === count) await skipUntil(newest.at(-1)!.timestamp, searches.filter(isOpen), offsetsAt);
  }
  const starts = new Map(newest.map(({ search, offset }) => [search, offset]));
  return searches.map((search, index) => starts.get(search) ?? ranges[index]!.to);
}

/** Leaves only the offsets that can have a match after this time. */
async function skipUntil(timestamp: number, searches: readonly Search[], offsetsAt: OffsetsAt): Promise<void> {
  const offsets = await offsetsAt(searches, timestamp + 1);
  for (const [index, search] of searches.entries()) {
    search.from = search.oldestMs <= timestamp ? search.to : Math.max(search.from, offsets[index]!);
  }
}
