/** The two decoded forms of a command that carries record batches. */
import type { BatchContent } from './batch-content.ts';

/** The same as a `batches` command, before anybody joined its pieces. */
export interface BatchesInPieces {
  readonly kind: 'batchesInPieces';
  readonly timeMs: number;
  /** One batch each. */
  readonly batches: readonly Uint8Array[];
  readonly isResuming: boolean;
  readonly numbers?: readonly number[] | undefined;
  readonly contents?: readonly (BatchContent | undefined)[] | undefined;
}

export interface BatchesCommand {
  readonly kind: 'batches';
  readonly timeMs: number;
  readonly count: number;
  readonly batches: Uint8Array;
  /** The leader made sure that a producer which is not known here may begin at any sequence. */
  readonly isResuming: true | undefined;
  /** Of the transaction that each batch belongs to, 0 for none; undefined if none does. */
  readonly numbers?: readonly number[] | undefined;
  /** For each batch that is judged by its content; undefined if none is. */
  readonly contents?: readonly (BatchContent | undefined)[] | undefined;
}
