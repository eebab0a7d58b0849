/** OAUTHBEARER (RFC 7628). */
import type { Exchange } from './exchange.ts';
import { refused } from './exchange.ts';

export type VerifiedToken =
  | { readonly user: string; readonly expiresAtMs: number }
  /** `user` is the claimed name, if it could be read. */
  | { readonly cause: string; readonly user?: string | undefined };

export type VerifyToken = (token: string) => Promise<VerifiedToken>;

const SEPARATOR = String.fromCharCode(1);

export function oauthExchange(verify: VerifyToken): Exchange {
  return async (bytes) => {
    const message = readMessage(Buffer.from(bytes).toString());
    if (message === undefined) return refused(undefined, 'It sent no OAUTHBEARER message');
    const { authorizationId, token } = message;
    const result = await verify(token);
    if ('cause' in result) return refused(result.user, result.cause);
    if (authorizationId !== '' && authorizationId !== result.user) {
      return refused(result.user, 'It wants to act as another user');
    }
    return { kind: 'proven', answer: new Uint8Array(0), proof: result };
  };
}

/** The message is a header with an optional authzid, then key=value pairs, ending with two separators. */
function readMessage(text: string): { authorizationId: string; token: string } | undefined {
  const [header = '', ...pairs] = text.split(SEPARATOR);
  const authorizationId = /^n,(?:a=([^,]*))?,$/.exec(header);
  const isEnded = pairs.length >= 3 && pairs.at(-1) === '' && pairs.at(-2) === '';
  const token = pairs.flatMap((pair) => /^auth=Bearer +(\S+)$/i.exec(pair)?.[1] ?? [])[0];
  if (authorizationId === null || !isEnded || token === undefined) return undefined;
  return { authorizationId: authorizationId[1] ?? '', token };
}
