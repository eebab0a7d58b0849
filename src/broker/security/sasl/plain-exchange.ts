import { createHmac, timingSafeEqual } from 'node:crypto';
import { readPlainMessage } from '../../../kafka-protocol/sasl/plain-message.ts';
import { type Exchange, refused } from './exchange.ts';

export interface PlainUsers {
  /** The current password; undefined for an unknown user. */
  passwordOf(user: string): string | undefined;
  /** A per-process HMAC key. Comparing fixed-length digests reveals nothing about a password. */
  readonly key: Uint8Array;
}

const EMPTY = new Uint8Array(0);

export function plainExchange(users: PlainUsers): Exchange {
  const { key } = users;
  return (token) => {
    const message = readPlainMessage(token);
    if (message === undefined) return refused(undefined, 'It sent no PLAIN message');
    const { authorizationId, user, password } = message;
    const expected = users.passwordOf(user);
    const isRight = isPassword(key, password, expected);
    if (expected === undefined) return refused(user, 'Unknown user');
    if (!isRight) return refused(user, 'Wrong password');
    if (authorizationId !== '' && authorizationId !== user) return refused(user, 'It wants to act as another user');
    return { kind: 'proven', answer: EMPTY, proof: { user, isValid: () => users.passwordOf(user) !== undefined } };
  };
}

/** An unknown user is compared against the secret key, so that it takes the same time. */
export function isPassword(key: Uint8Array, password: string, expected: string | undefined): boolean {
  return timingSafeEqual(digest(key, password), digest(key, expected ?? key));
}

function digest(key: Uint8Array, password: string | Uint8Array): Uint8Array {
  return createHmac('sha256', key).update(password).digest();
}
