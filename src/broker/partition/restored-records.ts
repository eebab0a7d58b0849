import type { LogIndex, Term } from '../../std/brands.ts';

/** Records up to `term` come from a backup. Retention subtracts `pauseMs` from their age. */
export interface RestoredRecords {
  /** This cluster's Raft log starts after this index. */
  readonly index: LogIndex;
  readonly term: Term;
  readonly pauseMs: number;
}
