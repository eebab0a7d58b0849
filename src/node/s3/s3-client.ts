/** Signs, sends and retries requests to one bucket. An {@link S3Error} reports the last failure, without secrets. */
import type { IncomingHttpHeaders } from 'node:http';
import type { SecureContext } from 'node:tls';
import { messageOf } from '../../std/message-of.ts';
import { ObjectStoreError, type ObjectStoreErrorKind, READ_BYTES_MAX } from '../../std/object-store.ts';
import type { Deadline } from '../http/deadline.ts';
import { exchange, type HttpAnswer, type HttpRequest } from '../http/http-exchange.ts';
import { HttpRoutes } from '../http/http-routes.ts';
import { type RetryLimits, withRetries } from '../http/with-retries.ts';
import { nodeClock } from '../node-time.ts';
import { UntrustedServerError } from '../tls/untrusted-server-error.ts';
import { type BucketAddress, type BucketLocation, bucketAddress } from './bucket-address.ts';
import { type Credentials, type CredentialsSource, withoutSecrets } from './credentials.ts';
import type { EncryptionHeaders } from './encryption-headers.ts';
import { RangeConnection } from './range-connection.ts';
import { encodePath, encodeQuery, signRequest } from './sign-request.ts';
import type { UploadBody } from './upload-body.ts';
import { parseXml, textOf } from './xml.ts';

export interface S3Settings extends BucketLocation {
  readonly credentials: CredentialsSource;
  /** The CAs to trust; undefined: Node's. */
  readonly secureContext?: SecureContext | undefined;
  readonly encryption?: EncryptionHeaders | undefined;
  readonly limits?: Partial<S3Limits> | undefined;
}

export interface S3Limits extends RetryLimits {
  /** The socket inactivity timeout of an attempt. */
  readonly idleMs: number;
  /** The timeout of a whole call, extended by two seconds per MiB transferred. */
  readonly callMs: number;
  readonly connectionsMax: number;
  /** Larger objects use multipart upload. */
  readonly singleBytesMax: number;
  readonly partBytes: number;
}

export const DEFAULT_LIMITS: S3Limits = {
  idleMs: 30_000,
  callMs: 120_000,
  attemptsMax: 6,
  retryMs: 100,
  connectionsMax: 32,
  singleBytesMax: 64 * 2 ** 20,
  partBytes: 16 * 2 ** 20,
};

export interface S3Request {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';
  /** Undefined for requests on the bucket itself. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  /** With lower-case names. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: UploadBody;
  /** Non-2xx statuses to return instead of throwing. */
  readonly expects?: readonly number[];
  /** Receives the response to a range GET, if it fits. */
  readonly memory?: Uint8Array | undefined;
}

export interface S3Answer extends HttpAnswer {
  /** If above 1, an earlier attempt may have taken effect. */
  readonly attempts: number;
}

/** `status` is 0 if there was no response. */
interface Problem {
  readonly status: number;
  readonly code: string;
  readonly message: string;
  /** The server closed an established connection. */
  readonly isReset?: boolean;
}

export class S3Error extends ObjectStoreError {
  readonly status: number;
  readonly code: string;
  readonly isReset: boolean;

  constructor(kind: ObjectStoreErrorKind, message: string, { status, code, isReset = false }: Problem) {
    super(kind, message, { isFull: isFull({ status, code }) });
    this.status = status;
    this.code = code;
    this.isReset = isReset;
  }
}

const TRANSIENT_STATUSES = [0, 408, 409, 429, 500, 502, 503, 504, 507];
/** They can come with the status 400, as when KMS throttles an encrypted bucket. */
const THROTTLING_CODES = [
  'BandwidthLimitExceeded',
  'KMS.ThrottlingException',
  'LimitExceededException',
  'PriorRequestNotComplete',
  'RequestLimitExceeded',
  'RequestThrottled',
  'RequestThrottledException',
  'SlowDown',
  'ThrottledException',
  'Throttling',
  'ThrottlingException',
  'TooManyRequestsException',
];
/** Retriable despite their status, for example because the body arrived too slowly or corrupted. */
const TRANSIENT_CODES = ['RequestTimeout', 'RequestTimeoutException', 'BadDigest', ...THROTTLING_CODES];
const STALE_CREDENTIALS = [
  'ExpiredToken',
  'ExpiredTokenException',
  'InvalidToken',
  'InvalidAccessKeyId',
  'TokenRefreshRequired',
];
/** Vendor-specific codes, whose statuses vary. */
const FULL_CODES = ['QuotaExceeded', 'XMinioAdminBucketQuotaExceeded', 'XMinioStorageFull'];
const TEXT_MAX = 300;
const COMPLETED = /<\/CompleteMultipartUploadResult\s*>|<CompleteMultipartUploadResult[^>]*\/>/;
/** The equivalent statuses of errors that arrive in the body of a 200 response. */
const STATUS_OF_CODE: Record<string, number> = {
  PreconditionFailed: 412,
  ConditionalRequestConflict: 409,
  NoSuchUpload: 404,
};

export class S3Client {
  readonly limits: S3Limits;
  readonly #settings: S3Settings;
  readonly #address: BucketAddress;
  readonly #routes: HttpRoutes;
  #unusedConnections: RangeConnection[] = [];
  /** How far the store's clock is ahead of ours. It rejects signatures that are 15 minutes off. */
  #aheadMs = 0;

  constructor(settings: S3Settings) {
    this.#settings = settings;
    this.#address = bucketAddress(settings);
    this.limits = { ...DEFAULT_LIMITS, ...settings.limits };
    const { secureContext } = settings;
    this.#routes = new HttpRoutes({ connectionsMax: this.limits.connectionsMax, secureContext });
  }

  async send(request: S3Request, deadline: Deadline): Promise<S3Answer> {
    const payloadHash = this.#address.origin.protocol === 'https:' ? 'UNSIGNED-PAYLOAD' : await hashOf(request.body);
    let credentials = await this.#credentials(deadline);
    let mayGuess = request.method === 'HEAD';
    const mend = async ({ status, code }: Problem, headers: IncomingHttpHeaders): Promise<boolean> => {
      // A HEAD response has no body to report clock skew or an expired token.
      const isUnexplained = mayGuess && (status === 400 || status === 403);
      if ((isUnexplained || code === 'RequestTimeTooSkewed') && this.#setClock(headers)) return true;
      if (!isUnexplained && !STALE_CREDENTIALS.includes(code)) return false;
      mayGuess = false;
      const refused = credentials;
      credentials = await this.#credentials(deadline, refused);
      return credentials !== refused;
    };
    return withRetries<S3Answer>(this.limits, deadline, async (attempt) => {
      const answer = await this.#attempt(request, { payloadHash, credentials, deadline, attempt });
      if ('body' in answer && isSettled(request, answer)) return { value: { ...answer, attempts: attempt } };
      const [problem, headers] = 'body' in answer ? [readProblem(answer), answer.headers] : [answer, {}];
      const isTransient =
        TRANSIENT_STATUSES.includes(problem.status) ||
        TRANSIENT_CODES.includes(problem.code) ||
        isForeign(request, problem);
      const error = this.#toError(request, problem, { credentials, attempt, isTransient });
      return { error, isTransient, headers, mend: () => mend(problem, headers) };
    });
  }

  async #attempt(
    request: S3Request,
    call: { payloadHash: string; credentials: Credentials; deadline: Deadline; attempt: number },
  ): Promise<HttpAnswer | Problem> {
    const { method, key, body } = request;
    const address = this.#address;
    const path = address.path + (key === undefined ? '' : `/${encodePath(key)}`) || '/';
    const query = encodeQuery(request.query ?? {});
    const unsigned = { ...request.headers, ...this.#encryptionOf(request), host: address.host };
    const headers = signRequest(
      { method, path, query, headers: unsigned, payloadHash: call.payloadHash },
      call.credentials,
      { region: this.#settings.region, service: 's3', timeMs: nodeClock.wallMs() + this.#aheadMs },
    );
    const route = await this.#routes.to(address.origin);
    try {
      const answer = await this.#exchange(
        {
          origin: address.origin,
          method,
          path: query === '' ? path : `${path}?${query}`,
          headers,
          body: body?.pieces ?? [],
          ...route,
          idleMs: this.limits.idleMs,
          deadline: call.deadline,
          answerBytesMax: READ_BYTES_MAX,
        },
        call.attempt === 1 && !route.isProxied ? request.memory : undefined,
      );
      return method === 'POST' && answer.status === 200 ? outcomeOfPost(request, answer) : answer;
    } catch (error) {
      if (error instanceof ObjectStoreError) throw error;
      // `refused` promises that nothing happened, which is certain only on the first attempt.
      if (error instanceof UntrustedServerError && call.attempt === 1) {
        throw new ObjectStoreError('refused', `${address.host}: ${error.message}`);
      }
      const { code } = error as NodeJS.ErrnoException;
      return { status: 0, code: '', message: messageOf(error), isReset: code === 'ECONNRESET' || code === 'EPIPE' };
    }
  }

  #encryptionOf({ method, key, query }: S3Request): Readonly<Record<string, string>> {
    const { encryption } = this.#settings;
    if (encryption === undefined || key === undefined || method === 'DELETE') return {};
    const isCreating = (method === 'PUT' || method === 'POST') && query?.uploadId === undefined;
    return { ...(isCreating && encryption.creating), ...encryption.accessing };
  }

  async #exchange(request: HttpRequest, memory: Uint8Array | undefined): Promise<HttpAnswer> {
    if (memory === undefined || request.headers.range === undefined) return exchange(request);
    this.#unusedConnections = this.#unusedConnections.filter(({ isOpen }) => isOpen);
    const connection =
      this.#unusedConnections.pop() ?? new RangeConnection(request.origin, this.#settings.secureContext);
    const answer = await connection.get(request, memory);
    this.#unusedConnections.push(connection);
    return answer ?? exchange(request);
  }

  #credentials(deadline: Deadline, refused?: Credentials): Promise<Credentials> {
    return deadline.limit(this.#settings.credentials(refused), 'S3 credentials');
  }

  /** Adopts the store's clock. Returns false if the offset is unknown or barely changed. */
  #setClock(headers: IncomingHttpHeaders): boolean {
    const aheadMs = Date.parse(headers.date ?? '') - nodeClock.wallMs();
    if (Number.isNaN(aheadMs) || Math.abs(aheadMs - this.#aheadMs) < 60_000) return false;
    this.#aheadMs = aheadMs;
    return true;
  }

  #toError(
    { method, key }: S3Request,
    problem: Problem,
    { credentials, attempt, isTransient }: { credentials: Credentials; attempt: number; isTransient: boolean },
  ): S3Error {
    const { status, code, message } = problem;
    const what = `${method} s3://${this.#settings.bucket}${key === undefined ? '' : `/${key}`}`;
    const hint =
      isTransient && status === 404 ? '(not an S3 error: a proxy has no backend, or replaces error pages)' : '';
    const details = [status === 0 ? '' : `${status}`, code, message, hint].filter((part) => part !== '').join(' ');
    const attempts = attempt === 1 ? '' : ` (attempt ${attempt})`;
    const text = withoutSecrets(`${what}: ${details}${attempts}`, [
      credentials.secretAccessKey,
      credentials.sessionToken,
      ...Object.values(this.#settings.encryption?.accessing ?? {}),
    ]);
    const isDenied = status === 401 || status === 403 || STALE_CREDENTIALS.includes(code);
    const kind = isDenied ? 'denied' : isTransient ? 'unavailable' : 'refused';
    return new S3Error(isFull(problem) ? 'unavailable' : kind, text, problem);
  }
}

/** S3 sends status 200 before it has completed a multipart upload, so only the body has the outcome. */
function outcomeOfPost({ query }: S3Request, answer: HttpAnswer): HttpAnswer | Problem {
  const text = Buffer.from(answer.body).toString();
  const xml = parseXml(text);
  if (textOf(xml, 'Error') !== undefined) {
    return { ...answer, status: STATUS_OF_CODE[textOf(xml, 'Code') ?? ''] ?? 500 };
  }
  if (query?.uploadId === undefined || COMPLETED.test(text)) return answer;
  return { status: 0, code: '', message: 'the response ended without the result of the upload' };
}

function isFull({ status, code }: Pick<Problem, 'status' | 'code'>): boolean {
  return status === 507 || FULL_CODES.includes(code);
}

function isSettled(request: S3Request, answer: HttpAnswer): boolean {
  const { expects = [] } = request;
  if (answer.status >= 200 && answer.status < 300) return true;
  if (!expects.includes(answer.status)) return false;
  if (answer.status !== 404) return true;
  const problem = readProblem(answer);
  // A missing bucket is a 404 too.
  return problem.code !== 'NoSuchBucket' && !isForeign(request, problem);
}

/** A 404 without an S3 error, as from a load balancer without a backend, says nothing about the object. */
function isForeign({ method, expects = [] }: S3Request, { status, code }: Problem): boolean {
  return status === 404 && code === '' && method !== 'HEAD' && expects.includes(status);
}

function readProblem(answer: HttpAnswer): Problem {
  const text = textIn(answer);
  const xml = parseXml(text);
  const code = textOf(xml, 'Code') ?? '';
  const region = answer.headers['x-amz-bucket-region'] ?? textOf(xml, 'Region');
  const isElsewhere = answer.status === 301 || answer.status === 307 || code === 'AuthorizationHeaderMalformed';
  const hint = isElsewhere && region !== undefined ? `The bucket is in another region: set s3.region=${region}` : '';
  const message = hint || (textOf(xml, 'Message') ?? text).replace(/\s+/g, ' ').trim().slice(0, TEXT_MAX);
  return { status: answer.status, code, message };
}

function textIn({ body }: HttpAnswer): string {
  return Buffer.from(body.buffer, body.byteOffset, Math.min(body.length, 65_536)).toString();
}

async function hashOf(body: UploadBody | undefined): Promise<string> {
  return body === undefined ? EMPTY_HASH : body.digest('sha256', 'hex');
}
const EMPTY_HASH = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';
