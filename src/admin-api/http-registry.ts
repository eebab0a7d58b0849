import type { HttpClient } from '../std/http-client.ts';
import { messageOf } from '../std/message-of.ts';
import { REGISTRY_CONTENT_TYPE, type RegistryTransport } from './registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from './registry-error.ts';

export interface RegistryAddress {
  /** Instances of one registry, tried in turn. */
  readonly urls: readonly string[];
  /** USER:PASSWORD. */
  readonly userInfo?: string | undefined;
  readonly token?: string | undefined;
  readonly timeoutMs: number;
}

/** For requests that may be repeated. */
export function httpRegistry(
  client: HttpClient,
  { urls, userInfo, token, timeoutMs }: RegistryAddress,
): RegistryTransport {
  const authorization =
    userInfo === undefined ? token && `Bearer ${token}` : `Basic ${Buffer.from(userInfo).toString('base64')}`;
  const headers = {
    accept: `${REGISTRY_CONTENT_TYPE}, application/json`,
    'content-type': REGISTRY_CONTENT_TYPE,
    ...(authorization ? { authorization } : {}),
  };
  let first = 0;
  return async ({ method, path, body }) => {
    let failure = '';
    for (const at of urls.map((_, step) => (first + step) % urls.length)) {
      try {
        const reply = await client.send({ method, url: urls[at] + path, headers, timeoutMs, ...(body && { body }) });
        failure = `${urls[at]} responded with status ${reply.status}`;
        if (reply.status >= 500) continue;
        first = at;
        return { status: reply.status, body: Buffer.from(reply.body).toString() };
      } catch (error) {
        failure = `${urls[at]} did not respond: ${messageOf(error)}`;
      }
    }
    throw new RegistryError(REGISTRY_ERROR.unavailable, `The schema registry at ${failure}`);
  };
}
