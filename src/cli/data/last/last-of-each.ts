import { type FindMatches, searchBackward, type Unsearched } from './backward-search.ts';

/** Where the last `count` records of each range start. Markers, aborted records and compaction also take offsets. */
export async function lastOfEach(
  ranges: readonly Readonly<Unsearched>[],
  count: number,
  find: FindMatches,
): Promise<number[]> {
  const searches = ranges.map((range) => ({ ...range, start: range.to, missing: count }));
  for await (const found of searchBackward(searches, count, find)) {
    for (const [search, matches] of found) {
      const taken = matches.slice(0, search.missing);
      search.start = taken.at(-1)?.offset ?? search.start;
      search.missing -= taken.length;
      if (search.missing === 0) search.from = search.to;
    }
  }
  return searches.map(({ start }) => start);
}
