import type { ConfigChange } from '../client/configs.ts';
import { RequestError } from '../client/request-error.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';

export const DENIED = [ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.GROUP_AUTHORIZATION_FAILED];

/** A problem that trying again does not solve. */
export class SetupError extends Error {}

/** A `catch` handler that names the permission if the request was denied. */
export function needs(permission: string, changes: readonly ConfigChange[] = []): (cause: unknown) => never {
  const purpose = changes.map(({ name, value }) => `${name}=${value}`).join(' ');
  return (cause) => {
    if (!hasCode(cause, ...DENIED)) throw cause;
    throw new SetupError(`The worker needs the permission ${permission}${purpose && `, to set ${purpose}`}`, { cause });
  };
}

export function hasCode(error: unknown, ...codes: readonly number[]): boolean {
  return error instanceof RequestError && codes.includes(error.code);
}
