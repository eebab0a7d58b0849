/** Decides whether a group continues from files whose WAL is lost. Pure. */
import type { Survivor } from '../../raft/core/choose-survivor.ts';
import type { Member } from '../../raft/core/types.ts';
import { type LogIndex, logIndex } from '../../std/brands.ts';
import type { SalvagedFiles } from '../salvage/salvaged-replicas.ts';

/** Transactions are numbered by index, and the backup compares indexes, so none may recur. */
const INDEXES_SKIPPED = 2 ** 32;

export type Salvaged = Member & SalvagedFiles;

/** Gives a replica the state of its files, at a new index. */
export interface Adoption extends Salvaged {
  readonly newIndex: LogIndex;
}

type Position = Pick<SalvagedFiles, 'term' | 'endOffset' | 'index'>;

/**
 * The best files come first. The others get a lower index, so that the leader sends them its state and the records that
 * they lack. Empty if `chosen`, the best replica with a WAL, has at least as much.
 */
export function planAdoptions(
  salvaged: readonly Salvaged[],
  survivors: readonly Survivor[],
  chosen: { readonly survivor: Survivor; readonly endOffset: number | null } | undefined,
): Adoption[] {
  const ranked = salvaged.toSorted((a, b) => compare(b, a) || a.replicaId - b.replicaId);
  const [best] = ranked;
  if (best === undefined) return [];
  if (chosen !== undefined) {
    const { terms, lastIndex: index } = chosen.survivor;
    const position = { term: terms.at(-1)!.term, endOffset: chosen.endOffset ?? 0, index };
    // A coordinator's end offset leaves out its unapplied entries, but its files have an exact index.
    if (compare(best.isExact ? { ...position, endOffset: best.endOffset } : position, best) >= 0) return [];
  }
  const known = Math.max(...ranked.map(({ index }) => index), ...survivors.map(({ lastIndex }) => lastIndex));
  return ranked.map((each, rank) => ({ ...each, newIndex: logIndex(known + INDEXES_SKIPPED - rank) }));
}

/** A longer log of an earlier term ends in entries that were never committed. */
function compare(some: Position, other: Position): number {
  return some.term - other.term || some.endOffset - other.endOffset || some.index - other.index;
}
