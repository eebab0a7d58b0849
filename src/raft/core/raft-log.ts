/**
 * The terms of a replica's log, as runs of equal terms after a base (a checkpoint or compaction point).
 *
 * Invariant: indexes are contiguous from base + 1 to lastIndex, and terms never decrease. Callers know the commit
 * index, so they assert that no committed entry is truncated.
 */

import { assert } from '../../std/assert.ts';
import { type LogIndex, logIndex, type Term, term } from '../../std/brands.ts';
import type { TermRun } from '../../wal/replica-storage.ts';

export class RaftLog {
  #baseIndex: LogIndex;
  #baseTerm: Term;
  #lastIndex: LogIndex;
  /** Ascending in index and term; the first one starts at base + 1 or below (compaction cuts lazily). */
  #runs: TermRun[];

  constructor(baseIndex: LogIndex, baseTerm: Term, lastIndex: LogIndex, runs: readonly TermRun[]) {
    assert(baseIndex >= 0 && lastIndex >= baseIndex, 'A log cannot end before it begins');
    assert(lastIndex === baseIndex || runs.length > 0, 'Entries need a term');
    let previousTerm = baseTerm;
    let previousIndex: number = baseIndex;
    for (const run of runs) {
      assert(run.term >= previousTerm && run.firstIndex > previousIndex, 'Term runs must ascend');
      previousTerm = run.term;
      previousIndex = run.firstIndex;
    }
    assert(previousIndex <= lastIndex, 'A term run must begin inside the log');
    assert(
      runs.length === 0 || runs[0]!.firstIndex === baseIndex + 1,
      'The first term run must begin right after the base',
    );
    this.#baseIndex = baseIndex;
    this.#baseTerm = baseTerm;
    this.#lastIndex = lastIndex;
    this.#runs = [...runs];
  }

  /** Index before the first entry; its term is known. */
  get baseIndex(): LogIndex {
    return this.#baseIndex;
  }

  get lastIndex(): LogIndex {
    return this.#lastIndex;
  }

  get lastTerm(): Term {
    const runs = this.#runs;
    return runs.length === 0 ? this.#baseTerm : runs[runs.length - 1]!.term;
  }

  /** Undefined before the base and after the last entry. */
  termAt(index: LogIndex): Term | undefined {
    if (index > this.#lastIndex || index < this.#baseIndex) return undefined;
    if (index === this.#baseIndex) return this.#baseTerm;
    const runs = this.#runs;
    // Search backwards: it is almost always the last run.
    for (let i = runs.length - 1; i >= 0; i--) {
      const run = runs[i]!;
      if (run.firstIndex <= index) return run.term;
    }
    return undefined;
  }

  /** The first run starts at `index`, which is in the log or its base. */
  runsFrom(index: LogIndex): TermRun[] {
    return [{ firstIndex: index, term: this.termAt(index)! }, ...this.#runs.filter((run) => run.firstIndex > index)];
  }

  append(index: LogIndex, entryTerm: Term): void {
    assert(index === this.#lastIndex + 1, 'An entry must follow the last one');
    const lastTerm = this.lastTerm;
    assert(entryTerm >= lastTerm && entryTerm > 0, 'Terms in a log never decrease');
    if (this.#runs.length === 0 || entryTerm !== lastTerm) this.#runs.push({ firstIndex: index, term: entryTerm });
    this.#lastIndex = index;
  }

  /** Drops all entries ≥ index. */
  truncateFrom(index: LogIndex): void {
    assert(index > this.#baseIndex && index <= this.#lastIndex, 'Only entries in the log can be truncated');
    const runs = this.#runs;
    while (runs.length > 0 && runs[runs.length - 1]!.firstIndex >= index) runs.pop();
    this.#lastIndex = logIndex(index - 1);
  }

  /** Moves the base forward to `index`, whose term stays known. */
  compactTo(index: LogIndex): void {
    assert(index <= this.#lastIndex, 'A log cannot be compacted beyond its end');
    if (index <= this.#baseIndex) return;
    this.#baseTerm = this.termAt(index)!;
    this.#baseIndex = index;
    const runs = this.#runs;
    let covered = 0;
    while (
      covered < runs.length &&
      (covered + 1 < runs.length ? runs[covered + 1]!.firstIndex - 1 : this.#lastIndex) <= index
    )
      covered++;
    if (covered > 0) runs.splice(0, covered);
  }

  /** Drops all entries. The log continues after an installed checkpoint. */
  reset(index: LogIndex, indexTerm: Term): void {
    this.#baseIndex = index;
    this.#baseTerm = indexTerm;
    this.#lastIndex = index;
    this.#runs = [];
  }

  /**
   * Largest index ≤ `index` whose term is ≤ `maxTerm`: the last point where two logs may agree. Skips whole terms, as
   * etcd does (Raft paper, section 5.3). Returns base - 1 if all known terms are higher.
   */
  lastIndexWithTermAtMost(index: LogIndex, maxTerm: Term): LogIndex {
    let end: number = Math.min(index, this.#lastIndex);
    const runs = this.#runs;
    for (let i = runs.length - 1; i >= 0 && end > this.#baseIndex; i--) {
      const run = runs[i]!;
      if (run.firstIndex > end) continue;
      if (run.term <= maxTerm) return logIndex(end);
      // Compaction cuts lazily: the first run may begin before the base.
      end = Math.max(run.firstIndex - 1, this.#baseIndex);
    }
    if (end === this.#baseIndex && this.#baseTerm > maxTerm) end--;
    return logIndex(Math.max(end, 0));
  }

  /** True if the other log is at least as up to date as this one (Raft paper, section 5.4.1). */
  isUpToDate(otherLastTerm: Term, otherLastIndex: LogIndex): boolean {
    const lastTerm = this.lastTerm;
    return otherLastTerm > lastTerm || (otherLastTerm === lastTerm && otherLastIndex >= this.#lastIndex);
  }
}

export function emptyLog(): RaftLog {
  return new RaftLog(logIndex(0), term(0), logIndex(0), []);
}
