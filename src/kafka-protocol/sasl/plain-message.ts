/** The one message of PLAIN (RFC 4616): `authorization id NUL user NUL password`. */
import { isUtf8 } from 'node:buffer';

export interface PlainMessage {
  /** The user to act as; empty for the authenticated user. */
  readonly authorizationId: string;
  readonly user: string;
  readonly password: string;
}

export function readPlainMessage(bytes: Uint8Array): PlainMessage | undefined {
  if (!isUtf8(bytes)) return undefined;
  const [authorizationId, user, password, ...more] = Buffer.from(bytes).toString().split('\0', 4);
  if (authorizationId === undefined || !user || !password || more.length > 0) return undefined;
  return { authorizationId, user, password };
}

export function writePlainMessage(user: string, password: string): Uint8Array {
  return Buffer.from(`\0${user}\0${password}`);
}
