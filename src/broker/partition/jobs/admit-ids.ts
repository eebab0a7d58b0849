/** The leader's check of a batch's job ids, before it proposes the batch. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { decodeIdClaims, ID_CLAIM_BYTES, idClaimsProblem } from '../../../kafka-protocol/id-claims.ts';
import type { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import type { BatchIds } from '../batches-command.ts';
import type { IdTerms } from './job-ids.ts';

/** Provided by the module that keeps a broker's job ids within their limit. */
export interface IdBudget<Holder> {
  /** The terms on which the partition may take this many ids. Otherwise, why it takes none for now. */
  termsFor(partition: Holder, count: number): IdTerms | string;
  didReject(partition: Holder): void;
}

export function admitIds(
  claims: Uint8Array,
  batch: RecordBatch,
  termsFor: (count: number) => IdTerms | string,
): BatchIds | { readonly errorCode: ErrorCode; readonly message: string } {
  const problem =
    batch.producerId === -1 || batch.isTransactional
      ? 'Job ids need an idempotent producer without transactions'
      : idClaimsProblem(claims, batch.recordCount);
  if (problem !== undefined) return { errorCode: ErrorCode.INVALID_REQUEST, message: problem };
  const terms = termsFor(claims.length / ID_CLAIM_BYTES);
  if (typeof terms === 'string') return { errorCode: ErrorCode.NOT_ENOUGH_REPLICAS, message: terms };
  if (terms.hasSuccessors || !decodeIdClaims(claims).some(({ replaces }) => replaces)) return { ...terms, claims };
  return { errorCode: ErrorCode.NOT_ENOUGH_REPLICAS, message: 'Replacing a job needs a higher feature level' };
}
