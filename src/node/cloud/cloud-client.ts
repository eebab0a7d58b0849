import { messageOf } from '../../std/message-of.ts';
import { ObjectStoreError, READ_BYTES_MAX } from '../../std/object-store.ts';
import { type Deadline, withDeadline } from '../http/deadline.ts';
import { exchange, type HttpAnswer, originOf } from '../http/http-exchange.ts';
import { HttpRoutes } from '../http/http-routes.ts';
import { withRetries } from '../http/with-retries.ts';
import { withoutSecrets } from '../s3/credentials.ts';
import { DEFAULT_LIMITS, type S3Limits } from '../s3/s3-client.ts';
import { UntrustedServerError } from '../tls/untrusted-server-error.ts';
import type { Attempt, CloudRequest } from './cloud-api.ts';
import { hasStatus, StatusError } from './status-error.ts';
import type { Token, TokenSource } from './token-source.ts';

export type CloudLimits = Omit<S3Limits, 'singleBytesMax' | 'partBytes'>;

const TEXT_MAX = 400;
/** Azure rejects an expired SAS token with status 403. */
const STALE_CREDENTIALS = ['AuthenticationFailed', 'AuthorizationFailure'];

/** Gives requests to Google and Azure the connections, proxies, deadlines and retries that those to S3 have. */
export class CloudClient {
  readonly #tokens: TokenSource;
  readonly #limits: CloudLimits;
  readonly #routes: HttpRoutes;

  constructor(tokens: TokenSource, limits: Partial<CloudLimits> = {}) {
    this.#tokens = tokens;
    this.#limits = { ...DEFAULT_LIMITS, ...limits };
    this.#routes = new HttpRoutes({ connectionsMax: this.#limits.connectionsMax });
  }

  /** Retries `work` unless it fails with a final status or an {@link ObjectStoreError}. `what` starts messages. */
  call<T>(what: string, work: (attempt: Attempt) => Promise<T>): Promise<T> {
    return withDeadline(this.#limits.callMs, (deadline) => this.#retry(what, work, deadline));
  }

  async #retry<T>(what: string, work: (attempt: Attempt) => Promise<T>, deadline: Deadline): Promise<T> {
    const tokenAfter = (refused?: Token): Promise<Token> => deadline.limit(this.#tokens(refused), 'credentials');
    let token = await tokenAfter();
    let mayRenew = true;
    const renew = async (error: unknown): Promise<boolean> => {
      if (!mayRenew || !isUnauthenticated(error)) return false;
      mayRenew = false;
      const refused = token;
      token = await tokenAfter(refused);
      return token !== refused;
    };
    return withRetries(this.#limits, deadline, async (attempt) => {
      try {
        return { value: await work({ secret: token.secret, send: (request) => this.#send(request, deadline) }) };
      } catch (cause) {
        if (cause instanceof ObjectStoreError) throw cause;
        const error = toStoreError(what, cause, token, attempt);
        const headers = cause instanceof StatusError ? cause.headers : {};
        return { error, headers, isTransient: error.kind === 'unavailable', mend: () => renew(cause) };
      }
    });
  }

  async #send({ method, url, headers = {}, body = [] }: CloudRequest, deadline: Deadline): Promise<HttpAnswer> {
    const address = new URL(url);
    const origin = originOf(address);
    deadline.allowFor(body.reduce((sum, piece) => sum + piece.length, 0));
    const answer = await exchange({
      origin,
      method,
      path: address.pathname + address.search,
      headers,
      body,
      ...(await this.#routes.to(origin)),
      idleMs: this.#limits.idleMs,
      deadline,
      answerBytesMax: READ_BYTES_MAX,
    });
    if (answer.status >= 300) throw new StatusError(answer);
    return answer;
  }
}

function isUnauthenticated(error: unknown): boolean {
  return hasStatus(error, 401, 403) && (error.status === 401 || STALE_CREDENTIALS.includes(error.code));
}

/** The error is not kept as the cause, because those of Azure's library hold the request with its credentials. */
function toStoreError(what: string, error: unknown, { secret }: Token, attempt: number): ObjectStoreError {
  // `refused` promises that nothing happened, which is certain only on the first attempt.
  const isUntrusted = error instanceof UntrustedServerError && attempt === 1;
  const kind = error instanceof StatusError ? error.kind : isUntrusted ? 'refused' : 'unavailable';
  const reason = withoutSecrets(messageOf(error), [secret]).replace(/\bsig=[^&\s]+/g, 'sig=…');
  const message = `${what}: ${reason.slice(0, TEXT_MAX)}${attempt === 1 ? '' : ` (attempt ${attempt})`}`;
  return new ObjectStoreError(kind, message, { isFull: hasStatus(error, 507) });
}
