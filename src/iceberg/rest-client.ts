/** Requests to a REST catalog: addresses, authentication, and what its errors mean. */
import type { HttpClient, HttpClientReply, HttpClientRequest } from '../std/http-client.ts';
import { parseJson, stringifyJson } from './exact-json.ts';
import { mergeSettings } from './merge-settings.ts';
import type { RestAuthentication } from './rest-authentication.ts';
import { TableError } from './table-error.ts';

export interface RestClientOptions {
  /** Up to where `/v1/…` follows. */
  readonly uri: string;
  /** Which of the server's warehouses; undefined: its own choice. */
  readonly warehouse: string | undefined;
  readonly http: HttpClient;
  readonly authentication: RestAuthentication;
  /** Of all requests. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
}

export type Settings = Readonly<Record<string, string>>;

export interface RestReply {
  readonly status: number;
  /** Parsed; undefined if it is no JSON object. */
  readonly body: Readonly<Record<string, unknown>> | undefined;
}

interface Config {
  /** In front of every path behind `/v1/`. */
  readonly prefix: string;
  /** As it is written in paths. */
  readonly namespaceSeparator: string;
  /** For clients that have no settings of their own. */
  readonly defaults: Settings;
  /** Above those of clients. */
  readonly overrides: Settings;
}

/** What catalogs that know no other expect between the levels of a namespace. */
const DEFAULT_SEPARATOR = '%1F';

export class RestClient {
  readonly #options: RestClientOptions;
  #config: Promise<Config> | undefined;

  constructor(options: RestClientOptions) {
    this.#options = options;
  }

  /** `path` begins behind the prefix. Rejects only when no answer came. */
  async send(method: 'GET' | 'POST', path: string, body?: unknown): Promise<RestReply> {
    const { prefix } = await this.#getConfig();
    return this.#request(method, `/v1/${prefix}${path}`, body);
  }

  async namespacePath(namespace: readonly string[]): Promise<string> {
    const { namespaceSeparator } = await this.#getConfig();
    return namespace.map(encodeURIComponent).join(namespaceSeparator);
  }

  /** What holds for a client with these settings. */
  async settings(own: Settings): Promise<Settings> {
    const { defaults, overrides } = await this.#getConfig();
    return mergeSettings(defaults, own, overrides);
  }

  #getConfig(): Promise<Config> {
    if (this.#config === undefined) {
      const config = this.#fetchConfig();
      this.#config = config;
      config.catch(() => {
        this.#config = undefined;
      });
    }
    return this.#config;
  }

  async #fetchConfig(): Promise<Config> {
    const { warehouse } = this.#options;
    const query = warehouse === undefined ? '' : `?warehouse=${encodeURIComponent(warehouse)}`;
    const reply = await this.#request('GET', `/v1/config${query}`);
    if (reply.status !== 200 || reply.body === undefined) throw toError(reply, `The catalog at ${this.#options.uri}`);
    const { defaults = {}, overrides = {} } = reply.body as Record<string, Settings | undefined>;
    const settings = { ...defaults, ...overrides };
    const prefix = settings.prefix ?? '';
    return {
      prefix: prefix === '' ? '' : `${prefix.split('/').map(encodeURIComponent).join('/')}/`,
      namespaceSeparator: settings['namespace-separator'] ?? DEFAULT_SEPARATOR,
      defaults,
      overrides,
    };
  }

  async #request(method: 'GET' | 'POST', path: string, body?: unknown): Promise<RestReply> {
    const { uri, http, authentication, timeoutMs } = this.#options;
    const request: HttpClientRequest = {
      method,
      url: uri.replace(/\/+$/, '') + path,
      headers: {
        ...this.#options.headers,
        accept: 'application/json',
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      },
      ...(body === undefined ? {} : { body: Buffer.from(stringifyJson(body)) }),
      timeoutMs,
    };
    for (let isFirst = true; ; isFirst = false) {
      const authorized = await authentication.authorize(request);
      let reply: HttpClientReply;
      try {
        reply = await http.send(authorized);
      } catch (error) {
        throw new TableError('unavailable', `${method} ${request.url}: ${(error as Error).message}`, { cause: error });
      }
      // 419: the token's time is over
      const isStranger = reply.status === 401 || reply.status === 419;
      if (!(isStranger && isFirst && authentication.renew()))
        return {
          status: reply.status,
          body: parseBody(reply.status < 400 ? reply.body : withoutToken(reply, authorized)),
        };
    }
  }
}

/** Some servers repeat in an error what they did not believe, and errors are logged. */
function withoutToken({ body }: HttpClientReply, { headers }: HttpClientRequest): Uint8Array {
  const token = headers.authorization?.replace(/^Bearer /, '');
  return token ? Buffer.from(Buffer.from(body).toString('utf8').replaceAll(token, '…')) : body;
}

function parseBody(bytes: Uint8Array): RestReply['body'] {
  try {
    const value = parseJson(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8'));
    return typeof value === 'object' && value !== null ? (value as RestReply['body']) : undefined;
  } catch {
    return undefined;
  }
}

interface ErrorBody {
  readonly message?: string;
  readonly type?: string;
}

/** Undefined if the answer did not come from a catalog, but from what is in front of it. */
export function errorOf({ body }: RestReply): ErrorBody | undefined {
  const error = body?.error;
  return typeof error === 'object' && error !== null ? (error as ErrorBody) : undefined;
}

/** True for an answer that leaves open what happened. */
export function isUncertain({ status }: RestReply): boolean {
  return status >= 500 || status === 408 || status === 429;
}

export function toError(reply: RestReply, what: string): TableError {
  const error = errorOf(reply);
  const reason = [error?.type, error?.message].filter((part) => part !== undefined).join(': ');
  const message = `${what} answers with status ${reply.status}${reason === '' ? '' : `: ${reason}`}`;
  if (isUncertain(reply)) return new TableError('unavailable', message);
  if ([401, 403, 419].includes(reply.status)) return new TableError('denied', message);
  return new TableError(reply.status === 404 && error !== undefined ? 'gone' : 'unsupported', message);
}
