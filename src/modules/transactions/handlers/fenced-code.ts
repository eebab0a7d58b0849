import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';

/** Clients that do not know PRODUCER_FENCED get INVALID_PRODUCER_EPOCH instead. */
export function fencedCode(errorCode: ErrorCode, isKnown: boolean): ErrorCode {
  return errorCode === ErrorCode.PRODUCER_FENCED && !isKnown ? ErrorCode.INVALID_PRODUCER_EPOCH : errorCode;
}
