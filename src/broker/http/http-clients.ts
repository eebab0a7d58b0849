/**
 * Identifies the clients of a module's HTTP listener as the Kafka listeners would: by the password of a PLAIN or SCRAM
 * user, by a token for OAUTHBEARER, or by a certificate. They then have the permissions of that principal.
 */
import { createHmac } from 'node:crypto';
import type { Environment } from '../../std/environment.ts';
import type { HttpRequest } from '../../std/http.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { listenerProperty } from '../config/listener-properties.ts';
import type { Authorizer, Client, ClientRights } from '../security/authorizer.ts';
import type { Denial } from '../security/denial.ts';
import { ANONYMOUS, type Principal } from '../security/principal.ts';
import type { Right } from '../security/rights.ts';
import type { Proof } from '../security/sasl/exchange.ts';
import type { LoginObserver } from '../security/sasl/login-observer.ts';
import type { RefusalDelays } from '../security/sasl/refusal-delays.ts';
import { isReservedName } from '../security/scram-credential.ts';

const LOGINS_KEPT_MAX = 10_000;
/** Passwords are checked one at a time, in the thread pool that WAL flushes also use. */
const LOGINS_WAITING_MAX = 200;

/** A client with its permissions. The context of a Kafka request is one too. */
export interface Caller extends Client {
  /** For filtering lists. Unlike `isAllowed`, it does not audit denials. */
  readonly rights: ClientRights;
  /** The client for the controller to authorize again; undefined if it needs no ACLs. */
  readonly asker: Client | undefined;
  isAllowed(right: Right, name?: string): boolean;
}

/** The users of all Kafka listeners. A check is undefined if no listener has such a mechanism. */
export interface Credentials {
  readonly checkPassword: ((user: string, password: string) => Promise<Proof | undefined>) | undefined;
  readonly checkToken: ((token: string) => Promise<Proof | undefined>) | undefined;
  readonly refusals: RefusalDelays;
}

export interface HttpClientsOptions {
  readonly config: BrokerConfig;
  readonly environment: Pick<Environment, 'clock' | 'random'>;
  readonly credentials: Credentials;
  readonly authorizer: Authorizer;
  readonly observer: LoginObserver;
  /** Users and ACLs may be out of date (authorizer.stale.max.ms). */
  isSuspended(): boolean;
  onDenied(denial: Denial): void;
}

export interface HttpListenerRules {
  readonly listener: string;
  readonly admitsAnonymous: boolean;
}

export type Identified = Caller | 'unauthenticated' | 'unavailable';

export class HttpClients {
  readonly #options: HttpClientsOptions;
  /** By a digest of the Authorization header, which each request repeats. */
  readonly #logins = new Map<string, Promise<Proof | undefined>>();
  #key: Uint8Array | undefined;
  #lastCheck: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  constructor(options: HttpClientsOptions) {
    this.#options = options;
  }

  async identify(request: HttpRequest, { listener, admitsAnonymous }: HttpListenerRules): Promise<Identified> {
    const { config, authorizer, isSuspended, onDenied } = this.#options;
    if (isSuspended()) return 'unavailable';
    const { clientHost, certificateSubject } = request;
    const proof = await this.#logIn(request, listener);
    if (typeof proof === 'string') return proof;
    const mapping = listenerProperty(config, 'ssl.principal.mapping.rules', { listener });
    const user = proof?.user ?? (certificateSubject && mapping.nameOf(certificateSubject));
    const isKnown = user !== undefined && !isReservedName(user);
    if (!isKnown && (!admitsAnonymous || certificateSubject !== undefined)) return 'unauthenticated';
    const client = { principal: isKnown ? (`User:${user}` as Principal) : ANONYMOUS, clientHost, listener };
    return {
      ...client,
      get rights() {
        return authorizer.rightsOf(client);
      },
      asker: authorizer.isSuperUser(client) ? undefined : client,
      isAllowed(right, name) {
        if (authorizer.rightsOf(client).has(right, name)) return true;
        onDenied({ ...client, clientId: null, api: 'HTTP', right, name });
        return false;
      },
    };
  }

  /** Undefined without credentials, or if no listener could check them. They may be for an earlier registry. */
  async #logIn(request: HttpRequest, listener: string): Promise<Proof | Exclude<Identified, Caller> | undefined> {
    const { credentials, environment, observer } = this.#options;
    const { authorization = '', clientHost: host } = request;
    const [, scheme = '', secret = ''] = /^(Basic|Bearer) +(\S+)$/i.exec(authorization) ?? [];
    const isBasic = scheme.toLowerCase() === 'basic';
    const [user, password = ''] = isBasic ? Buffer.from(secret, 'base64').toString().split(/:(.*)/s) : [];
    const check = isBasic
      ? credentials.checkPassword?.bind(null, user!, password)
      : credentials.checkToken?.bind(null, secret);
    if (scheme === '' || check === undefined) return undefined;
    this.#key ??= environment.random.bytes(32);
    const key = createHmac('sha256', this.#key).update(authorization).digest('base64');
    const known = await this.#logins.get(key);
    const isCurrent = known?.isValid?.() !== false && environment.clock.wallMs() < (known?.expiresAtMs ?? Infinity);
    if (known !== undefined && isCurrent) return known;
    if (this.#waiting >= LOGINS_WAITING_MAX) return 'unavailable';
    if (this.#logins.size >= LOGINS_KEPT_MAX) this.#logins.clear();
    this.#waiting++;
    const checked = this.#lastCheck.then(check).finally(() => this.#waiting--);
    this.#lastCheck = checked.catch(() => undefined);
    this.#logins.set(key, checked);
    const proof = await checked;
    const attempt = { mechanism: isBasic ? 'Basic' : 'Bearer', host, listener };
    if (proof !== undefined) {
      observer.loggedIn({ ...attempt, user: proof.user, isRenewal: false });
      return proof;
    }
    this.#logins.delete(key);
    observer.refused({ ...attempt, user, cause: isBasic ? 'Unknown user or wrong password' : 'Invalid token' });
    await credentials.refusals.hold(host, user);
    return 'unauthenticated';
  }
}
