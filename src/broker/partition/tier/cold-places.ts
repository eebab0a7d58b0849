/** Finds extents, of tiered storage or of a backup, in the lists that stand for them. */
import { positionAt, rangeAt } from '../../../std/extent-bounds.ts';
import type { ColdLog, ColdReader } from './cold-reader.ts';
import type { ExtentList, TierEntry, TieredExtent } from './tiered-extent.ts';

export interface ColdPlace<Entry extends TierEntry = TieredExtent> {
  readonly reader: ColdReader;
  /** Its extents are `extent` and its neighbors. */
  readonly log: ColdLog;
  readonly extent: Entry;
}

export interface ColdPart<Entry extends TierEntry = TieredExtent> extends ColdPlace<Entry> {
  /** Earlier records are deleted or in another part. */
  readonly from: number;
}

const WINDOWS_MAX = 4;
const WINDOW_EXTENTS = 32;

/** Keeps the next few extents for each consumer of a partition. Whole lists would not fit for thousands of partitions. */
export class ListWindows {
  /** The newest comes first. */
  #windows: readonly { readonly list: ExtentList; readonly extents: readonly TierEntry[] }[] = [];

  /** Rejects like {@link ColdReader.open}. */
  async find({ reader, log, extent: list }: ColdPlace<TierEntry>, offset: number): Promise<ColdPlace> {
    if (!list.isList) return { reader, log, extent: list };
    const known = (): readonly TierEntry[] | undefined =>
      this.#windows.find((each) => each.list === list && positionAt(each.extents, offset) >= 0)?.extents;
    let extents = known();
    if (extents === undefined) {
      const all = await reader.open(log, list);
      const first = positionAt(all, offset);
      extents = all.slice(first, first + WINDOW_EXTENTS);
      if (known() === undefined) this.#windows = [{ list, extents }, ...this.#windows].slice(0, WINDOWS_MAX);
    }
    return this.find({ reader, log: withExtents(log, extents), extent: rangeAt(extents, offset)! }, offset);
  }
}

/** Yields the wanted extents in order, and opens only the wanted lists. Rejects like {@link ColdReader.open}. */
export async function* extentParts(
  parts: readonly ColdPart<TierEntry>[],
  isWanted: (entry: TierEntry) => boolean,
): AsyncGenerator<ColdPart> {
  for (const { reader, log, extent, from } of parts) {
    if (extent.next <= from || !isWanted(extent)) continue;
    if (!extent.isList) {
      yield { reader, log, extent, from };
      continue;
    }
    const listed = await reader.open(log, extent);
    yield* extentParts(
      listed.map((each) => ({ reader, log, extent: each, from: Math.max(each.base, from) })),
      isWanted,
    );
  }
}

export function withExtents({ topicId, partition, epochs, gapsTo }: ColdLog, extents: readonly TierEntry[]): ColdLog {
  return { topicId, partition, epochs, gapsTo, extents };
}
