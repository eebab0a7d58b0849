/** The two decoded forms of a command that carries record batches. */
import type { IdTerms } from './jobs/job-ids.ts';
import type { BatchContent } from './producers/batch-content.ts';

/** The job ids of one batch. */
export interface BatchIds extends IdTerms {
  /** See kafka-protocol/id-claims.ts. */
  readonly claims: Uint8Array;
}

/** A `batches` command whose pieces have not been concatenated. */
export interface BatchesInPieces {
  readonly kind: 'batchesInPieces';
  readonly timeMs: number;
  /** One batch each. */
  readonly batches: readonly Uint8Array[];
  readonly isResuming: boolean;
  readonly numbers?: readonly number[] | undefined;
  readonly contents?: readonly (BatchContent | undefined)[] | undefined;
  readonly kinds?: number | undefined;
  readonly keepsOffsets?: boolean;
}

export interface BatchesCommand {
  readonly kind: 'batches';
  readonly timeMs: number;
  readonly count: number;
  readonly batches: Uint8Array;
  /** The leader verified that an unknown producer may start at any sequence. */
  readonly isResuming: true | undefined;
  /** Each batch's transaction number, or 0. Undefined if no batch is transactional. */
  readonly numbers?: readonly number[] | undefined;
  /** Set for each batch that is deduplicated by content. Undefined if there is none. */
  readonly contents?: readonly (BatchContent | undefined)[] | undefined;
  /** Only a command with one batch can have them. */
  readonly ids?: BatchIds | undefined;
  /** The kinds of jobs in all of the batches, if the partition is to note them. */
  readonly kinds?: number | undefined;
  /** Each batch is appended only if the log ends at its base offset. */
  readonly keepsOffsets?: boolean;
}
