/**
 * Login sessions. The console has no users of its own. With SASL it authenticates with each user's broker credentials.
 * Otherwise all sessions share its connection, and a token from the link that it prints admits them.
 */
import { timingSafeEqual } from 'node:crypto';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { RequestError } from '../../client/request-error.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { Random, TimerHandle, Timers } from '../../std/environment.ts';
import { Secret } from '../../std/secret.ts';
import type { Access } from '../context.ts';
import { HOUR_MS } from '../format.ts';
import { ClusterWatch } from '../watch/cluster-watch.ts';

export interface Login {
  readonly user: string;
  readonly password: Secret;
}

export type LoginMethod = 'none' | 'token' | 'password';

export interface SessionsOptions {
  readonly method: LoginMethod;
  connect(login: Login | undefined, timeoutMs: number): KafkaClient;
  readonly timeoutMs: number;
  readonly timers: Timers;
  readonly random: Random;
  readonly stuckAfterMs: number;
}

export interface Session {
  readonly access: Access;
  /** In-flight requests, which are aborted when the session ends. */
  readonly requests: Set<AbortController>;
}

interface UserSession extends Session {
  readonly password: Secret | undefined;
  readonly expiry: TimerHandle;
}

export const SESSION_MS = 12 * HOUR_MS;
const SESSIONS_OF_USER_MAX = 32;
/** Each login attempt holds a broker connection, and anyone can start one. */
const LOGINS_AT_ONCE_MAX = 8;

export class Sessions {
  /** Logs a browser in, for as long as this process runs. */
  readonly linkToken: Secret | undefined;
  readonly #options: SessionsOptions;
  /** The console's own connection. With passwords it has none. */
  readonly #own: Session | undefined;
  readonly #byToken = new Map<string, UserSession>();
  #logins = 0;

  constructor(options: SessionsOptions) {
    this.#options = options;
    if (options.method === 'token') this.linkToken = new Secret(this.#newToken());
    if (options.method !== 'password')
      this.#own = {
        access: this.#accessWith(options.connect(undefined, options.timeoutMs)),
        requests: new Set(),
      };
  }

  get method(): LoginMethod {
    return this.#options.method;
  }

  /** Begins the history before a page is opened. With passwords, a user's history begins with the first page. */
  start(): void {
    void this.#own?.access.watch.refresh();
  }

  find(token = ''): Session | undefined {
    if (isWrongPassword(this.#byToken.get(token)?.access.watch.outage?.error)) this.logOut(token);
    return this.method === 'none' ? this.#own : this.#byToken.get(token);
  }

  /** Returns a new session token if the brokers accept the password. */
  async logIn(login: Login): Promise<string> {
    const { user, password } = login;
    const client = await this.#prove(login);
    for (const [token, session] of this.#sessionsWith(user))
      if (session.password?.reveal() !== password.reveal()) this.logOut(token);
    const access = this.#sessionsWith(user)[0]?.[1].access ?? this.#accessWith(client, login);
    if (access.client !== client) client.close();
    return this.#begin(access, password);
  }

  /** Returns a new session token for the token of the console's link. */
  logInByLink(token: string): string {
    if (this.linkToken === undefined) throw new Error('This console takes no token');
    const given = Buffer.from(token);
    const right = Buffer.from(this.linkToken.reveal());
    if (given.length !== right.length || !timingSafeEqual(given, right))
      throw new Error('Wrong token. The console prints a new one at each start');
    return this.#begin(this.#own!.access, undefined);
  }

  logOut(token = ''): void {
    const session = this.#byToken.get(token);
    if (session === undefined) return;
    this.#byToken.delete(token);
    session.expiry.cancel();
    for (const request of session.requests) request.abort();
    const { access } = session;
    if (access !== this.#own?.access && this.#sessionsWith(access.user).length === 0) disconnect(access);
  }

  close(): void {
    for (const token of this.#byToken.keys()) this.logOut(token);
    for (const request of this.#own?.requests ?? []) request.abort();
    if (this.#own !== undefined) disconnect(this.#own.access);
  }

  async #prove(login: Login): Promise<KafkaClient> {
    if (this.method !== 'password') throw new Error('This console takes no passwords');
    if (this.#logins >= LOGINS_AT_ONCE_MAX) throw new Error('Too many logins at once. Try again in a moment');
    const client = this.#options.connect(login, this.#options.timeoutMs);
    this.#logins++;
    try {
      await client.metadata([]);
      return client;
    } catch (error) {
      client.close();
      throw isWrongPassword(error) ? new Error('Wrong user name or password') : error;
    } finally {
      this.#logins--;
    }
  }

  #accessWith(client: KafkaClient, login?: Login): Access {
    // Every page waits for the poll, so polls use a shorter timeout.
    const watching = this.#options.connect(login, this.#options.timeoutMs / 3);
    return { user: login?.user, client, watch: new ClusterWatch(watching, this.#options) };
  }

  #begin(access: Access, password: Secret | undefined): string {
    const token = this.#newToken();
    const expiry = this.#options.timers.after(SESSION_MS, () => this.logOut(token));
    this.#byToken.set(token, { access, password, requests: new Set(), expiry });
    for (const [oldest] of this.#sessionsWith(access.user).slice(0, -SESSIONS_OF_USER_MAX)) this.logOut(oldest);
    return token;
  }

  /** The oldest comes first. */
  #sessionsWith(user: string | undefined): [token: string, session: UserSession][] {
    return [...this.#byToken].filter(([, { access }]) => access.user === user);
  }

  #newToken(): string {
    return Buffer.from(this.#options.random.bytes(32)).toString('base64url');
  }
}

function disconnect({ client, watch }: Access): void {
  client.close();
  watch.close();
}

function isWrongPassword(error: unknown): boolean {
  return error instanceof RequestError && error.code === ErrorCode.SASL_AUTHENTICATION_FAILED;
}
