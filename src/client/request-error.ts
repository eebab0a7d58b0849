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

/** Like {@link expectNone}. If the request was denied, the error names the `permission`, such as `Write on the topic`. */
export function expectGranted(subject: string, permission: string, code: number, message?: string | null): void {
  const isDenied = errorName(code).endsWith('_AUTHORIZATION_FAILED');
  expectNone(subject, code, isDenied ? `It needs ${permission}` : message);
}

/** A change may or may not have happened. */
export class UnknownOutcomeError extends Error {}

/** A `catch` handler for a change. `question` is such as `whether the job was cancelled`. */
export function unknownUnlessRejected(question: string): (error: Error) => never {
  return (error) => {
    if (isRejection(error)) throw error;
    throw new UnknownOutcomeError(`It is unknown ${question}. ${error.message}`);
  };
}

/** Whether a broker has rejected a change for good. After any other error, its outcome is unknown. */
export function isRejection(error: unknown): boolean {
  return error instanceof RequestError && !isRetriable(error.code);
}

/** A `catch` handler for optional details, which a user may lack the permission to see. */
export function unlessRejected(error: unknown): undefined {
  if (!(error instanceof RequestError)) throw error;
}
