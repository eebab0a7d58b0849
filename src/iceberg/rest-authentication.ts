import type { Clock } from '../std/environment.ts';
import type { HttpClient, HttpClientRequest } from '../std/http-client.ts';
import { TableError } from './table-error.ts';

export interface RestAuthentication {
  /** Returns the request with credentials added. */
  authorize(request: HttpClientRequest): Promise<HttpClientRequest>;
  /** Called when the server rejects the credentials. Returns whether a retry may succeed. */
  renew(): boolean;
}

export const NO_AUTHENTICATION: RestAuthentication = { authorize: async (request) => request, renew: () => false };

export function bearerToken(token: string): RestAuthentication {
  return { authorize: async (request) => withToken(request, token), renew: () => false };
}

/** For AWS services: `sign` adds the Signature Version 4 headers. */
export function signedRequests(sign: (request: HttpClientRequest) => Promise<HttpClientRequest>): RestAuthentication {
  return { authorize: sign, renew: () => false };
}

export interface ClientCredentials {
  readonly tokenUrl: string;
  readonly clientId: string;
  readonly clientSecret: string;
  readonly scope: string;
  readonly timeoutMs: number;
}

interface Token {
  readonly text: string;
  readonly renewMs: number;
}

/** A token is renewed after this share of its lifetime. */
const TOKEN_LIFE_SHARE = 0.8;
const TOKEN_LIFE_DEFAULT_S = 3600;

/** The OAuth2 client credentials flow. Tokens are renewed before they expire. */
export class OAuthAuthentication implements RestAuthentication {
  readonly #credentials: ClientCredentials;
  readonly #http: HttpClient;
  readonly #clock: Clock;
  /** Shared by concurrent requests. */
  #token: Promise<Token> | undefined;

  constructor(credentials: ClientCredentials, { http, clock }: { http: HttpClient; clock: Clock }) {
    this.#credentials = credentials;
    this.#http = http;
    this.#clock = clock;
  }

  async authorize(request: HttpClientRequest): Promise<HttpClientRequest> {
    const known = this.#getToken();
    let token = await known;
    if (this.#clock.monotonicMs() >= token.renewMs) {
      if (this.#token === known) this.#token = undefined;
      token = await this.#getToken();
    }
    return withToken(request, token.text);
  }

  renew(): boolean {
    this.#token = undefined;
    return true;
  }

  #getToken(): Promise<Token> {
    if (this.#token === undefined) {
      const token = this.#fetchToken();
      this.#token = token;
      token.catch(() => {
        if (this.#token === token) this.#token = undefined;
      });
    }
    return this.#token;
  }

  async #fetchToken(): Promise<Token> {
    const { tokenUrl, clientId, clientSecret, scope, timeoutMs } = this.#credentials;
    const form = { grant_type: 'client_credentials', client_id: clientId, client_secret: clientSecret, scope };
    const reply = await this.#http
      .send({
        method: 'POST',
        url: tokenUrl,
        headers: { 'content-type': 'application/x-www-form-urlencoded', accept: 'application/json' },
        body: Buffer.from(new URLSearchParams(form).toString()),
        timeoutMs,
      })
      .catch((error: Error) => {
        throw new TableError('unavailable', `Cannot get a token from ${tokenUrl}: ${error.message}`, { cause: error });
      });
    if (reply.status >= 500 || reply.status === 429) {
      throw new TableError('unavailable', `Cannot get a token from ${tokenUrl}: status ${reply.status}`);
    }
    const answer = reply.status === 200 ? parseAnswer(reply.body) : {};
    if (typeof answer.access_token !== 'string') {
      throw new TableError('denied', `${tokenUrl} did not issue a token to client ${clientId}: status ${reply.status}`);
    }
    const lifeS = Number(answer.expires_in ?? TOKEN_LIFE_DEFAULT_S);
    return { text: answer.access_token, renewMs: this.#clock.monotonicMs() + lifeS * 1000 * TOKEN_LIFE_SHARE };
  }
}

function parseAnswer(body: Uint8Array): { access_token?: unknown; expires_in?: unknown } {
  try {
    return JSON.parse(Buffer.from(body).toString('utf8')) ?? {};
  } catch {
    return {};
  }
}

function withToken(request: HttpClientRequest, token: string): HttpClientRequest {
  return { ...request, headers: { ...request.headers, authorization: `Bearer ${token}` } };
}
