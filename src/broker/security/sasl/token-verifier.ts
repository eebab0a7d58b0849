/**
 * Verifies JWTs. Keys come only from the configured URL, never from one in a token. They are reloaded when they are old
 * or a token names an unknown key. If reloading fails, they stay valid for a day.
 */
import type { createLocalJWKSet, JSONWebKeySet, JWTPayload } from 'jose';
import type { Clock } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import { messageOf } from '../../../std/message-of.ts';
import type { VerifiedToken } from './oauth-exchange.ts';

export interface TokenRules {
  readonly issuer: string;
  readonly audiences: readonly string[];
  readonly userClaim: string;
  readonly skewSeconds: number;
  readonly refreshMs: number;
}

export interface TokenVerifierOptions {
  readonly rules: TokenRules;
  /** A JSON Web Key Set. */
  readKeys(): Promise<Uint8Array>;
  readonly clock: Clock;
  readonly log: Log;
}

type Keys = ReturnType<typeof createLocalJWKSet>;

/** Asymmetric algorithms only. A shared secret or `none` does not prove who issued a token. */
const ALGORITHMS = [
  'RS256',
  'RS384',
  'RS512',
  'PS256',
  'PS384',
  'PS512',
  'ES256',
  'ES384',
  'ES512',
  'EdDSA',
  'Ed25519',
];
const READ_AGAIN_MS = 30_000;
const KEEP_MS = 86_400_000;
/** Signatures are verified in the thread pool that WAL flushes also use. */
const AT_A_TIME = 2;

export class TokenVerifier {
  readonly #options: TokenVerifierOptions;
  #keys: Keys | undefined;
  #readMs = Number.NEGATIVE_INFINITY;
  #triedMs = Number.NEGATIVE_INFINITY;
  #reading: Promise<void> | undefined;
  /** A reload that authentications must wait for. */
  #overdue: Promise<void> | undefined;
  #running = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(options: TokenVerifierOptions) {
    this.#options = options;
  }

  /** Reloads the keys if they are old or one is missing. Never rejects. */
  refresh(isMissing = false): Promise<void> {
    const { clock, rules } = this.#options;
    const nowMs = clock.monotonicMs();
    const isOld = nowMs - this.#readMs >= rules.refreshMs;
    if (this.#reading === undefined && (isOld || isMissing) && nowMs - this.#triedMs >= READ_AGAIN_MS) {
      this.#triedMs = nowMs;
      this.#reading = this.#read().finally(() => {
        this.#reading = undefined;
      });
    }
    return this.#reading ?? Promise.resolve();
  }

  /** Never rejects, since the token is untrusted input. */
  async verify(token: string): Promise<VerifiedToken> {
    const { clock, rules } = this.#options;
    // After a long idle period, the provider may have withdrawn the cached keys.
    const isOutdated = clock.monotonicMs() - this.#triedMs >= 2 * rules.refreshMs;
    const refreshed = this.refresh();
    if (isOutdated) this.#overdue = refreshed;
    await (this.#keys === undefined ? refreshed : this.#overdue);
    return this.#judge(token);
  }

  async #judge(token: string): Promise<VerifiedToken> {
    const { errors, jwtVerify } = await import('./web-tokens.ts');
    const { clock, rules } = this.#options;
    const { issuer, audiences, userClaim, skewSeconds } = rules;
    const options = {
      algorithms: ALGORITHMS,
      issuer,
      audience: [...audiences],
      clockTolerance: skewSeconds,
      currentDate: new Date(clock.wallMs()),
      requiredClaims: ['exp', 'iat', userClaim],
    };
    const check = (): Promise<JWTPayload> =>
      this.#inTurn(async () => {
        if (this.#keys === undefined) throw new Error('there are no keys to check it with');
        try {
          return (await jwtVerify(token, this.#keys, options)).payload;
        } catch (error) {
          // A token need not name its key.
          if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
          for await (const key of error) {
            const verified = await jwtVerify(token, key, options).catch((refusal: unknown) => {
              if (!(refusal instanceof errors.JWSSignatureVerificationFailed)) throw refusal;
            });
            if (verified !== undefined) return verified.payload;
          }
          throw new errors.JWSSignatureVerificationFailed();
        }
      });
    try {
      const payload = await check().catch(async (error: unknown) => {
        if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
        await this.refresh(true);
        return check();
      });
      const user = payload[userClaim];
      if (typeof user !== 'string') return { cause: `Its claim ${userClaim} is no text` };
      if (payload.iat! * 1000 > clock.wallMs() + skewSeconds * 1000) return { user, cause: 'It is of the future' };
      return { user, expiresAtMs: payload.exp! * 1000 };
    } catch (error) {
      // Also catches non-jose errors: a token may name a key that is too short or malformed.
      return { cause: `Its token does not count: ${messageOf(error)}` };
    }
  }

  async #inTurn<T>(work: () => Promise<T>): Promise<T> {
    while (this.#running >= AT_A_TIME) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    this.#running++;
    try {
      return await work();
    } finally {
      this.#running--;
      this.#waiting.shift()?.();
    }
  }

  async #read(): Promise<void> {
    const { clock, log, readKeys } = this.#options;
    try {
      const { createLocalJWKSet } = await import('./web-tokens.ts');
      const text = Buffer.from(await readKeys()).toString();
      this.#keys = createLocalJWKSet(JSON.parse(text) as JSONWebKeySet);
      this.#readMs = clock.monotonicMs();
    } catch (error) {
      const reason = messageOf(error);
      if (clock.monotonicMs() - this.#readMs > KEEP_MS) this.#keys = undefined;
      log.warn(
        { reason, hasOld: this.#keys !== undefined },
        "Cannot load the identity provider's keys (sasl.oauthbearer.jwks.endpoint.url)",
      );
    }
  }
}
