/** Credentials from the lazily loaded AWS SDK: a profile, web identity, container or EC2 instance. */
import { readFile } from 'node:fs/promises';
import { devNull } from 'node:os';
import type { HttpClient } from '../../std/http-client.ts';
import { ObjectStoreError } from '../../std/object-store.ts';
import { nodeTimers } from '../node-time.ts';
import { type Credentials, toCredentials, withoutSecrets } from './credentials.ts';
import { encodeQuery } from './sign-request.ts';

export interface SdkCredentialsOptions {
  /** If set, the only source used. Otherwise all sources except profiles are tried. */
  readonly profile: string | undefined;
  /** The STS region. */
  readonly region: string;
  /** For STS and SSO, so that they get the bucket's proxy and CAs. */
  readonly http: HttpClient;
}

interface SdkRequest {
  readonly method: string;
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
}

const REQUEST_MS = 5_000;
/** A credential_process that hangs must not stop all later renewals. */
const FETCH_MS = 60_000;
const NAMES = { accessKeyId: 'AccessKeyId', secretAccessKey: 'SecretAccessKey', sessionToken: 'SessionToken' };

export async function fetchSdkCredentials(options: SdkCredentialsOptions): Promise<Credentials> {
  const provide = await createProvider(options);
  try {
    const { expiration, ...keys } = await inTime(provide());
    return toCredentials(keys, NAMES, expiration?.getTime());
  } catch (error) {
    throw error instanceof ObjectStoreError ? error : await toStoreError(error as Error, options);
  }
}

/** Created each time to bypass the SDK's cache, because the caller decides when to renew. */
async function createProvider({ profile, region, http }: SdkCredentialsOptions) {
  // The SDK's notice about Node versions would pollute the log, and does not affect a pinned version.
  process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true';
  const requestHandler = { handle: (request: SdkRequest) => send(http, request) };
  const shared = {
    ignoreCache: true,
    parentClientConfig: { region, requestHandler },
    clientConfig: { requestHandler },
  };
  // The default chain would skip a failing profile, and the broker would silently use the machine's role.
  if (profile !== undefined) return (await import('./aws-sdk.ts')).fromIni({ ...shared, profile });
  const { defaultProvider } = await import('./aws-sdk.ts');
  const roleSessionName = process.env.AWS_ROLE_SESSION_NAME || 'flotilla';
  const withoutFiles = { filepath: devNull, configFilepath: devNull };
  return defaultProvider({ ...shared, ...withoutFiles, roleSessionName, timeout: REQUEST_MS, maxRetries: 1 });
}

async function send(http: HttpClient, request: SdkRequest) {
  const { protocol, hostname, port, path, headers } = request;
  const query = encodeQuery(request.query ?? {});
  const reply = await http.send({
    method: request.method as 'GET' | 'POST',
    url: `${protocol}//${hostname}${port ? `:${port}` : ''}${path}${query && `?${query}`}`,
    headers,
    ...(request.body !== undefined && { body: Buffer.from(request.body) }),
    timeoutMs: REQUEST_MS,
  });
  return { response: { statusCode: reply.status, headers: reply.headers, body: reply.body } };
}

function inTime<T>(promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = nodeTimers.after(FETCH_MS, () => reject(new Error('timed out waiting for a response')));
    promise.then(resolve, reject).finally(() => timer.cancel());
  });
}

async function toStoreError(
  error: Error & { readonly $metadata?: { readonly httpStatusCode?: number } },
  { profile }: SdkCredentialsOptions,
): Promise<ObjectStoreError> {
  if (error.message.includes('from any providers')) {
    const places = 's3.access-key-id and s3.secret-access-key; s3.profile; AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
    const role = 'a container or instance role (its metadata service returned no credentials)';
    return new ObjectStoreError('denied', `There are no credentials for S3. Set one of: ${places}; ${role}`);
  }
  const status = error.$metadata?.httpStatusCode;
  const isPassing = status === undefined ? error.name !== 'CredentialsProviderError' : status >= 500 || status === 429;
  const { AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile, AWS_CONTAINER_AUTHORIZATION_TOKEN: token } = process.env;
  const identity = tokenFile && (await readFile(tokenFile, 'utf8').catch(() => '')).trim();
  // A parser's message quotes the text, which may hold a secret.
  const reason = /JSON/.test(error.message) ? 'the response is not valid credentials JSON' : error.message.trim();
  const source = profile === undefined ? 'The container or instance role' : `The AWS profile ${profile}`;
  const message = withoutSecrets(`${source} returned no credentials: ${reason}`, [identity, token]);
  return new ObjectStoreError(isPassing ? 'unavailable' : 'denied', message);
}
