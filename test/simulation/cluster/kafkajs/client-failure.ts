/** The errors that kafkajs tells apart, and which of them it retries. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { nameOfCode } from '../../../chaos/clients/outcome.ts';

export const RETRIABLE_CODES: ReadonlySet<number> = new Set([
  2, 3, 5, 6, 7, 9, 13, 14, 15, 16, 19, 20, 41, 51, 56, 70, 71, 72, 74, 75, 78, 80, 83, 84, 88,
]);

export type FailureKind =
  /** The broker ended the connection in an orderly way. */
  | 'closed'
  /** The connection was reset, or could not be made. */
  | 'unreachable'
  | 'timeout'
  | 'errorCode'
  | 'unknownBroker'
  | 'unknownTopic'
  /** Retries are used up, a lock was not free in time, or the application has exited. */
  | 'final';

export class ClientFailure extends Error {
  override name = 'ClientFailure';
  readonly kind: FailureKind;
  readonly errorCode: number;
  /** The broker whose connection ended. */
  readonly port: number | undefined;

  constructor(kind: FailureKind, message: string, detail: { errorCode?: number; port?: number } = {}) {
    super(message);
    this.kind = kind;
    this.errorCode = detail.errorCode ?? ErrorCode.NONE;
    this.port = detail.port;
  }

  get isRetriable(): boolean {
    return this.kind === 'errorCode' ? RETRIABLE_CODES.has(this.errorCode) : this.kind !== 'final';
  }
}

/** The first error code of a response fails the whole request. */
export function throwFirstError(errorCodes: readonly number[]): void {
  const errorCode = errorCodes.find((code) => code !== ErrorCode.NONE);
  if (errorCode !== undefined) throw new ClientFailure('errorCode', nameOfCode(errorCode), { errorCode });
}

/** Rethrows violations and bugs, which no retry may swallow. */
export function asFailure(error: unknown): ClientFailure {
  if (error instanceof ClientFailure) return error;
  throw error;
}
