/** An error code from a broker, shown by its Kafka name. */
import { ErrorCode, errorName, isRetriable } from '../kafka-protocol/error-codes.ts';

export class RequestError extends Error {
  override name = 'RequestError';
  readonly code: number;

  /** `subject` is what the request was about, such as `Topic orders`. `message` is the broker's error message. */
  constructor(subject: string, code: number, message?: string | null) {
    super(`${subject}: ${errorName(code)}${message ? ` (${message})` : ''}`);
    this.code = code;
  }
}

export function expectNone(subject: string, code: number, message?: string | null): void {
  if (code !== ErrorCode.NONE) throw new RequestError(subject, code, message);
}

/** Whether a broker has rejected a change for good. After any other error, its outcome is unknown. */
export function isRejection(error: unknown): boolean {
  return error instanceof RequestError && !isRetriable(error.code);
}

/** A `catch` handler for optional details, which a user may lack the permission to see. */
export function unlessRejected(error: unknown): undefined {
  if (!(error instanceof RequestError)) throw error;
}
