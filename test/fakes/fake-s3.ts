/** A minimal S3 bucket on a loopback port, with strict checksums and injectable faults. */
import { createHash, randomUUID } from 'node:crypto';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer, Server as SecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { crc32c } from '../../src/std/crc32c.ts';

export interface FakeS3Request {
  readonly method: string;
  /** Empty: the bucket. */
  readonly key: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingMessage['headers'];
}

/**
 * `freeze` never responds. `break`, `loseAnswer` and `cut` drop the connection before the request executes, after it,
 * or in the middle of the response. An object replaces the response.
 */
export type FakeS3Fault =
  | 'freeze'
  | 'break'
  | 'loseAnswer'
  | 'cut'
  | {
      readonly status: number;
      readonly code?: string;
      readonly body?: string;
      readonly headers?: Record<string, string>;
    };

interface StoredObject {
  readonly content: Buffer;
  readonly modifiedMs: number;
  readonly metadata: Record<string, string>;
}

interface Reply {
  readonly status: number;
  readonly headers?: Record<string, string>;
  readonly body?: string | Buffer;
}

/** Objects that are too many to store. */
export interface MadeUpObjects {
  contentOf(key: string): Buffer | undefined;
  /** Includes the first `count` keys with this prefix that follow `after`. */
  keysAfter(prefix: string, after: string, count: number): readonly string[];
}

export const FAKE_BUCKET = 'lake';
export const FAKE_KEYS = { accessKeyId: 'TESTKEY', secretAccessKey: 'test-secret-of-the-fake' };
const KEYS_PER_PAGE = 1000;
const SSE = 'x-amz-server-side-encryption';
const CUSTOMER_KEY = `${SSE}-customer-key-md5`;

export class FakeS3 {
  readonly endpoint: string;
  readonly objects = new Map<string, StoredObject>();
  readonly uploads = new Map<string, { key: string; metadata: Record<string, string>; parts: Map<number, Buffer> }>();
  readonly requests: FakeS3Request[] = [];
  /** Called for each request before it takes place. */
  onRequest: (request: FakeS3Request) => FakeS3Fault | undefined = () => undefined;
  madeUp: MadeUpObjects | undefined;
  refusesChecksums = false;
  ignoresConditions = false;
  /** A policy without s3:DeleteObject. */
  forbidsDeletes = false;
  /** A policy that denies new objects without these headers. */
  demandedEncryption: Record<string, string> = {};
  connections = 0;
  readonly #server: Server;

  private constructor(server: Server) {
    this.#server = server;
    this.endpoint = `${server instanceof SecureServer ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`;
    server.on('connection', () => this.connections++);
    server.on('request', (request, response) => void this.#serve(request, response));
  }

  static async start(tls?: { readonly cert: string; readonly key: string }): Promise<FakeS3> {
    const server = tls === undefined ? createServer() : createSecureServer(tls);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return new FakeS3(server);
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  async #serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(incoming.url ?? '', 'http://fake');
    const [, bucket, ...rest] = url.pathname.split('/');
    const request = {
      method: incoming.method ?? '',
      key: rest.map(decodeURIComponent).join('/'),
      query: url.searchParams,
      headers: incoming.headers,
    };
    this.requests.push(request);
    const fault = this.onRequest(request);
    if (fault === 'freeze') return;
    const pieces: Buffer[] = [];
    try {
      for await (const piece of incoming) pieces.push(piece);
    } catch {
      return;
    }
    if (fault === 'break') return void incoming.socket.destroy();
    if (typeof fault === 'object') return answer(response, request.method, toReply(fault));
    const reply = bucket === FAKE_BUCKET ? this.#handle(request, Buffer.concat(pieces)) : failure(404, 'NoSuchBucket');
    if (fault === 'loseAnswer') return void incoming.socket.destroy();
    if (fault === 'cut') {
      response.writeHead(reply.status, { 'content-length': Buffer.byteLength(reply.body ?? '') });
      response.write(reply.body?.slice(0, 3), () => incoming.socket.destroy());
      return;
    }
    answer(response, request.method, reply);
  }

  #handle(request: FakeS3Request, body: Buffer): Reply {
    const { method, key, query, headers } = request;
    const refusal = this.#check(request, body);
    if (refusal !== undefined) return refusal;
    if (key === '') return this.#list(query);
    const uploadId = query.get('uploadId');
    const isRead = method === 'GET' || method === 'HEAD';
    const accessed = isRead ? this.objects.get(key) : this.uploads.get(uploadId ?? '');
    if (accessed && method !== 'DELETE' && accessed.metadata[CUSTOMER_KEY] !== headers[CUSTOMER_KEY]) {
      return failure(400, 'InvalidRequest');
    }
    if (isRead) return this.#read(key, headers.range);
    if (method === 'DELETE') {
      if (uploadId === null) this.objects.delete(key);
      else if (!this.uploads.delete(uploadId)) return failure(404, 'NoSuchUpload');
      return { status: 204 };
    }
    if (method === 'POST' && query.has('uploads')) {
      const id = randomUUID();
      this.uploads.set(id, { key, metadata: metadataOf(headers), parts: new Map() });
      return { status: 200, body: `<Result><Key>${escapeText(key)}</Key><UploadId>${id}</UploadId></Result>` };
    }
    if (uploadId === null) return this.#write(request, body, metadataOf(headers));
    const upload = this.uploads.get(uploadId);
    if (upload === undefined || upload.key !== key) return failure(404, 'NoSuchUpload');
    if (method === 'PUT') {
      upload.parts.set(Number(query.get('partNumber')), body);
      return { status: 200, headers: { etag: etagOf(body) } };
    }
    const named = [...body.toString().matchAll(/<PartNumber>(\d+)<\/PartNumber><ETag>([^<]*)/g)];
    const parts = named.map(([, number, etag]) => {
      const part = upload.parts.get(Number(number));
      return part !== undefined && etagOf(part) === etag ? part : undefined;
    });
    if (parts.length !== upload.parts.size || parts.includes(undefined)) return failure(400, 'InvalidPart');
    const whole = Buffer.concat(parts as Buffer[]);
    const wrong = wrongCrc(headers, whole);
    if (wrong !== undefined) return wrong;
    const written = this.#write(request, whole, upload.metadata);
    if (written.status === 200) this.uploads.delete(uploadId);
    return { ...written, body: written.body ?? '<CompleteMultipartUploadResult/>' };
  }

  #check({ headers, query, method }: FakeS3Request, body: Buffer): Reply | undefined {
    if (!headers.authorization?.includes(`Credential=${FAKE_KEYS.accessKeyId}/`)) {
      return failure(403, 'InvalidAccessKeyId');
    }
    if (this.forbidsDeletes && method === 'DELETE' && !query.has('uploadId')) return failure(403, 'AccessDenied');
    const isCreating = (method === 'PUT' || method === 'POST') && !query.has('uploadId');
    if (!isCreating && headers[SSE] !== undefined) return failure(400, 'InvalidArgument');
    const lacksEncryption = Object.entries(this.demandedEncryption).some(([name, value]) => headers[name] !== value);
    if (isCreating && lacksEncryption) return failure(403, 'AccessDenied');
    const hash = this.endpoint.startsWith('https:')
      ? 'UNSIGNED-PAYLOAD'
      : createHash('sha256').update(body).digest('hex');
    if (headers['x-amz-content-sha256'] !== hash) return failure(400, 'XAmzContentSHA256Mismatch');
    if (this.refusesChecksums && Object.keys(headers).some((name) => name.startsWith('x-amz-checksum'))) {
      return failure(501, 'NotImplemented');
    }
    const md5 = headers['content-md5'];
    if (md5 !== undefined && md5 !== createHash('md5').update(body).digest('base64')) return failure(400, 'BadDigest');
    if (method === 'PUT' && headers['x-amz-checksum-crc32c'] === undefined && md5 === undefined) {
      return failure(400, 'MissingChecksum');
    }
    return method === 'POST' && query.has('uploadId') ? undefined : wrongCrc(headers, body);
  }

  #write({ key, headers }: FakeS3Request, content: Buffer, metadata: Record<string, string>): Reply {
    if (headers['if-none-match'] === '*' && !this.ignoresConditions && this.objects.has(key)) {
      return failure(412, 'PreconditionFailed');
    }
    this.objects.set(key, { content, metadata, modifiedMs: Date.now() });
    return { status: 200, headers: { etag: etagOf(content) } };
  }

  #read(key: string, range: string | undefined): Reply {
    const object = this.#find(key);
    if (object === undefined) return failure(404, 'NoSuchKey');
    const { content, metadata } = object;
    if (range === undefined) return { status: 200, headers: metadata, body: content };
    const [, first = '', last = ''] = /^bytes=(\d*)-(\d*)$/.exec(range) ?? [];
    const from = first === '' ? Math.max(0, content.length - Number(last)) : Number(first);
    const to = first === '' || last === '' ? content.length : Math.min(content.length, Number(last) + 1);
    if (from >= to) return failure(416, 'InvalidRange');
    const contentRange = `bytes ${from}-${to - 1}/${content.length}`;
    return { status: 206, headers: { ...metadata, 'content-range': contentRange }, body: content.subarray(from, to) };
  }

  #find(key: string): StoredObject | undefined {
    const content = this.objects.has(key) ? undefined : this.madeUp?.contentOf(key);
    return content === undefined ? this.objects.get(key) : { content, metadata: {}, modifiedMs: 0 };
  }

  #list(query: URLSearchParams): Reply {
    const after = Buffer.from(query.get('continuation-token') ?? query.get('start-after') ?? '');
    const prefix = query.get('prefix') ?? '';
    const keys = [...this.objects.keys(), ...(this.madeUp?.keysAfter(prefix, `${after}`, KEYS_PER_PAGE + 1) ?? [])]
      .filter((key) => key.startsWith(prefix) && Buffer.compare(Buffer.from(key), after) > 0)
      .sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
    const contents = keys.slice(0, KEYS_PER_PAGE).map((key) => {
      const { content, modifiedMs } = this.#find(key)!;
      const modified = `<LastModified>${new Date(modifiedMs).toISOString()}</LastModified>`;
      return `<Contents><Key>${escapeText(key)}</Key>${modified}<Size>${content.length}</Size></Contents>`;
    });
    const isTruncated = `<IsTruncated>${keys.length > KEYS_PER_PAGE}</IsTruncated>`;
    return { status: 200, body: `<ListBucketResult xmlns="s3">${isTruncated}${contents.join('')}</ListBucketResult>` };
  }
}

function wrongCrc(headers: IncomingMessage['headers'], body: Buffer): Reply | undefined {
  const expected = headers['x-amz-checksum-crc32c'];
  const actual = Buffer.alloc(4);
  actual.writeUInt32BE(crc32c(body));
  return expected === undefined || expected === actual.toString('base64') ? undefined : failure(400, 'BadDigest');
}

function answer(response: ServerResponse, method: string, { status, headers, body = '' }: Reply): void {
  response.writeHead(status, { ...headers, 'content-length': Buffer.byteLength(body) });
  response.end(method === 'HEAD' ? undefined : body);
}

function toReply({ status, code, body, headers }: Exclude<FakeS3Fault, string>): Reply {
  const reply = code === undefined ? { status, body: body ?? '' } : failure(status, code);
  return headers === undefined ? reply : { ...reply, headers };
}

function failure(status: number, code: string): Reply {
  return { status, body: `<?xml version="1.0"?>\n<Error><Code>${code}</Code><Message>It is ${code}</Message></Error>` };
}

function metadataOf(headers: IncomingMessage['headers']): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers).filter(
      (entry): entry is [string, string] => entry[0].startsWith('x-amz-meta-') || entry[0] === CUSTOMER_KEY,
    ),
  );
}

function etagOf(content: Buffer): string {
  return `"${createHash('md5').update(content).digest('hex')}"`;
}

function escapeText(text: string): string {
  return text.replace(/[<>&"\r]/g, (character) => `&#${character.charCodeAt(0)};`);
}
