/** While a coordinator is offline, each broker's part of a list of groups or transactional ids comes with an error. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { RequestError } from '../request-error.ts';

/** Receives the error of a list that lacks the entries of an offline coordinator. Without it, that list fails. */
export type OnPartial = (error: RequestError) => void;

/** The code that decides about a retry. */
export function listingCode(errorCode: number, onPartial: OnPartial | undefined): number {
  return errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE && onPartial !== undefined ? ErrorCode.NONE : errorCode;
}

export function expectListed(subject: string, errorCode: number, onPartial: OnPartial | undefined): void {
  if (errorCode === ErrorCode.NONE) return;
  if (errorCode !== ErrorCode.COORDINATOR_NOT_AVAILABLE) throw new RequestError(subject, errorCode);
  const advice = 'a coordinator is offline, so the list may be incomplete. Run flotilla doctor to see why';
  const error = new RequestError(subject, errorCode, advice);
  if (onPartial === undefined) throw error;
  onPartial(error);
}

/** Lets `use` finish with a partial list, and then fails. */
export async function failingIfPartial(use: (onPartial: OnPartial) => Promise<void>): Promise<void> {
  const errors: RequestError[] = [];
  await use((error) => errors.push(error));
  if (errors.length > 0) throw errors[0];
}
