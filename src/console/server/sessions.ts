/** Login sessions. The console has no users of its own: it authenticates with each user's broker credentials. */
import type { KafkaClient } from '../../client/kafka-client.ts';
import { RequestError } from '../../client/request-error.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { Random, TimerHandle, Timers } from '../../std/environment.ts';
import type { Secret } from '../../std/secret.ts';
import type { Access } from '../context.ts';
import { HOUR_MS } from '../format.ts';
import { ClusterWatch } from '../watch/cluster-watch.ts';

export interface Login {
  readonly user: string;
  readonly password: Secret;
}

export interface SessionsOptions {
  readonly needsLogin: boolean;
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
  readonly password: Secret;
  readonly expiry: TimerHandle;
}

export const SESSION_MS = 12 * HOUR_MS;
const SESSIONS_OF_USER_MAX = 32;
/** Each login attempt holds a broker connection, and anyone can start one. */
const LOGINS_AT_ONCE_MAX = 8;

export class Sessions {
  readonly #options: SessionsOptions;
  readonly #everybody: Session | undefined;
  readonly #byToken = new Map<string, UserSession>();
  #logins = 0;

  constructor(options: SessionsOptions) {
    this.#options = options;
    if (!options.needsLogin)
      this.#everybody = {
        access: this.#accessWith(options.connect(undefined, options.timeoutMs)),
        requests: new Set(),
      };
  }

  /** Begins the history before a page is opened. With logins, a user's history begins with the first page. */
  start(): void {
    void this.#everybody?.access.watch.refresh();
  }

  find(token = ''): Session | undefined {
    if (isWrongPassword(this.#byToken.get(token)?.access.watch.outage?.error)) this.logOut(token);
    return this.#everybody ?? this.#byToken.get(token);
  }

  /** Returns a new session token if the brokers accept the password. */
  async logIn(login: Login): Promise<string> {
    const { timers, random } = this.#options;
    const { user, password } = login;
    const client = await this.#prove(login);
    const ofUser = () => [...this.#byToken].filter(([, { access }]) => access.user === user);
    for (const [index, [token, session]] of ofUser().reverse().entries()) {
      if (index >= SESSIONS_OF_USER_MAX - 1 || session.password.reveal() !== password.reveal()) this.logOut(token);
    }
    const access = ofUser()[0]?.[1].access ?? this.#accessWith(client, login);
    if (access.client !== client) client.close();
    const token = Buffer.from(random.bytes(32)).toString('base64url');
    this.#byToken.set(token, {
      access,
      password,
      requests: new Set(),
      expiry: timers.after(SESSION_MS, () => this.logOut(token)),
    });
    return token;
  }

  logOut(token = ''): void {
    const session = this.#byToken.get(token);
    if (session === undefined) return;
    this.#byToken.delete(token);
    session.expiry.cancel();
    this.#end(session);
  }

  close(): void {
    for (const token of this.#byToken.keys()) this.logOut(token);
    if (this.#everybody !== undefined) this.#end(this.#everybody);
  }

  async #prove(login: Login): Promise<KafkaClient> {
    if (!this.#options.needsLogin) throw new Error('This cluster needs no login');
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

  #end({ access, requests }: Session): void {
    for (const request of requests) request.abort();
    if ([...this.#byToken.values()].some((other) => other.access === access)) return;
    access.client.close();
    access.watch.close();
  }
}

function isWrongPassword(error: unknown): boolean {
  return error instanceof RequestError && error.code === ErrorCode.SASL_AUTHENTICATION_FAILED;
}
