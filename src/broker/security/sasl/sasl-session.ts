/**
 * The SASL state of one connection. SaslHandshake picks a mechanism, and a token exchange opens a session. The client
 * renews it in the same way (KIP-368), as the same user.
 *
 * Before authentication, only ApiVersions and SASL requests are decoded. The client never learns why it was rejected.
 */
import { ApiKey, apiName } from '../../../kafka-protocol/api-keys.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { SaslAuthenticateResponse } from '../../../kafka-protocol/messages/sasl-authenticate.ts';
import type { SaslHandshakeResponse } from '../../../kafka-protocol/messages/sasl-handshake.ts';
import type { Clock } from '../../../std/environment.ts';
import type { Principal } from '../principal.ts';
import { isReservedName } from '../scram-credential.ts';
import type { Exchange, Proof, Step } from './exchange.ts';
import type { LoginObserver } from './login-observer.ts';
import type { RefusalDelays } from './refusal-delays.ts';

/** What all sessions of a listener share. */
export interface SaslServer {
  readonly listener: string;
  /** Exchange factories by mechanism, in the order advertised to clients. */
  readonly mechanisms: ReadonlyMap<string, () => Exchange>;
  /** connections.max.reauth.ms; 0: no limit. */
  readonly sessionMsMax: number;
  /** sasl.server.max.receive.size, the request size limit before authentication. */
  readonly requestBytesMax: number;
  readonly clock: Clock;
  readonly refusals: RefusalDelays;
  readonly observer: LoginObserver;
}

interface Begun {
  readonly mechanism: string;
  readonly next: Exchange;
  readonly isBare: boolean;
}

interface Login {
  readonly principal: Principal;
  readonly mechanism: string;
  readonly proof: Proof;
  readonly atMs: number;
  readonly endsAtMs: number;
}

/** Identical for every cause, so that it does not reveal which users exist. */
const REFUSAL = 'Authentication failed: these credentials are not accepted';
/** franz-go asks twice. */
const API_VERSIONS_MAX = 3;
const HANDSHAKES_MAX = 2;
const PAUSE_BETWEEN_LOGINS_MS = 1_000;
/** Clients set a timer to the lifetime, and Node's timers fire immediately above this value. */
const TOLD_LIFETIME_MS_MAX = 2 ** 31 - 1;
const NOTHING = new Uint8Array(0);

export class SaslSession {
  readonly #server: SaslServer;
  readonly #host: string;
  #begun: Begun | undefined;
  #login: Login | undefined;
  #hasFailed = false;
  #apiVersions = 0;
  #handshakes = 0;

  constructor(server: SaslServer, host: string) {
    this.#server = server;
    this.#host = host;
  }

  /** Undefined until authenticated. */
  get principal(): Principal | undefined {
    return this.#login?.principal;
  }

  /** Authentication failed. The connection closes after the response. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** The next bytes are a token without a header. */
  get takesBareToken(): boolean {
    return this.#begun?.isBare === true;
  }

  /** Why a request must be rejected before decoding; undefined if it is allowed. */
  refuse(apiKey: number): string | undefined {
    const isSasl = apiKey === ApiKey.SaslHandshake || apiKey === ApiKey.SaslAuthenticate;
    if (this.#login !== undefined) {
      const { endsAtMs } = this.#login;
      if (endsAtMs === Number.POSITIVE_INFINITY || isSasl || this.#server.clock.monotonicMs() < endsAtMs) {
        return undefined;
      }
      this.#server.observer.sessionEnded();
      return 'The session expired without re-authentication';
    }
    const isExpected =
      this.#begun !== undefined
        ? apiKey === ApiKey.SaslAuthenticate
        : (apiKey === ApiKey.ApiVersions && ++this.#apiVersions <= API_VERSIONS_MAX) ||
          (apiKey === ApiKey.SaslHandshake && ++this.#handshakes <= HANDSHAKES_MAX);
    return isExpected
      ? undefined
      : `Unexpected ${apiName(apiKey)} request before SASL authentication on listener ${this.#server.listener}`;
  }

  get reasonToClose(): string | undefined {
    return this.#login?.proof.isValid?.() === false ? `User ${this.#login.proof.user} was deleted` : undefined;
  }

  handshake(mechanism: string, apiVersion: number): SaslHandshakeResponse {
    const { mechanisms, clock } = this.#server;
    const answer = (errorCode: ErrorCode): SaslHandshakeResponse => ({ errorCode, mechanisms: [...mechanisms.keys()] });
    const begin = mechanisms.get(mechanism);
    if (begin === undefined) return answer(ErrorCode.UNSUPPORTED_SASL_MECHANISM);
    if (this.#login !== undefined) {
      const { atMs, mechanism: before } = this.#login;
      const isTooSoon = clock.monotonicMs() - atMs < PAUSE_BETWEEN_LOGINS_MS;
      if (apiVersion === 0 || mechanism !== before || isTooSoon) return answer(ErrorCode.ILLEGAL_SASL_STATE);
    }
    this.#begun = { mechanism, next: begin(), isBare: apiVersion === 0 };
    return answer(ErrorCode.NONE);
  }

  async authenticate(token: Uint8Array): Promise<SaslAuthenticateResponse> {
    const begun = this.#begun;
    if (begun === undefined) {
      const errorMessage = 'SaslHandshake must be sent first';
      return { errorCode: ErrorCode.ILLEGAL_SASL_STATE, errorMessage, authBytes: NOTHING };
    }
    const step = this.#judge(await begun.next(token));
    if (step.kind === 'refused') return this.#refuse(begun.mechanism, step);
    this.#begun = step.kind === 'challenge' ? { ...begun, next: step.next } : undefined;
    const sessionLifetimeMs = step.kind === 'challenge' ? 0 : this.#open(begun.mechanism, step.proof);
    return { errorCode: ErrorCode.NONE, errorMessage: null, authBytes: step.answer, sessionLifetimeMs };
  }

  /** Checks that apply to every mechanism. */
  #judge(step: Step): Step {
    if (step.kind !== 'proven') return step;
    const { user, expiresAtMs = Number.POSITIVE_INFINITY } = step.proof;
    const no = (cause: string): Step => ({ kind: 'refused', user, cause });
    if (isReservedName(user)) return no('Nobody can have this name');
    if (step.proof.isValid?.() === false) return no('The user was deleted during the login');
    if (expiresAtMs <= this.#server.clock.wallMs()) return no('Its credentials have expired');
    const before = this.#login?.proof.user;
    return before === undefined || before === user ? step : no(`It logged in as ${before} before`);
  }

  /** Returns the session lifetime for the response; 0 means unlimited. */
  #open(mechanism: string, proof: Proof): number {
    const { clock, sessionMsMax, observer } = this.#server;
    const atMs = clock.monotonicMs();
    const lifetimeMs = Math.min(
      sessionMsMax === 0 ? Number.POSITIVE_INFINITY : sessionMsMax,
      proof.expiresAtMs === undefined ? Number.POSITIVE_INFINITY : proof.expiresAtMs - clock.wallMs(),
    );
    observer.loggedIn({ ...this.#facts(mechanism), user: proof.user, isRenewal: this.#login !== undefined });
    this.#login = { principal: `User:${proof.user}`, mechanism, proof, atMs, endsAtMs: atMs + lifetimeMs };
    if (lifetimeMs === Number.POSITIVE_INFINITY) return 0;
    return Math.max(1, Math.min(Math.floor(lifetimeMs), TOLD_LIFETIME_MS_MAX));
  }

  async #refuse(mechanism: string, { user, cause }: Extract<Step, { kind: 'refused' }>) {
    const { refusals, observer } = this.#server;
    this.#begun = undefined;
    observer.refused({ ...this.#facts(mechanism), user, cause });
    await refusals.hold(this.#host, user);
    this.#hasFailed = true;
    return { errorCode: ErrorCode.SASL_AUTHENTICATION_FAILED, errorMessage: REFUSAL, authBytes: NOTHING };
  }

  #facts(mechanism: string) {
    return { mechanism, host: this.#host, listener: this.#server.listener };
  }
}
