/** Sends one HTTP request and buffers the response. Rejects on failure, at the latest at the deadline. */
import {
  type Agent,
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  request as plain,
} from 'node:http';
import { request as secure } from 'node:https';
import { ObjectStoreError } from '../../std/object-store.ts';
import { nodeTimers } from '../node-time.ts';
import { explained } from '../tls/untrusted-server-error.ts';
import type { Deadline } from './deadline.ts';

export interface HttpOrigin {
  readonly protocol: 'http:' | 'https:';
  readonly hostname: string;
  /** Undefined means the protocol's default. */
  readonly port: number | undefined;
}

export interface HttpRequest {
  readonly origin: HttpOrigin;
  readonly method: string;
  /** URL-encoded, including the query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: readonly Uint8Array[];
  readonly agent?: Agent;
  readonly isProxied?: boolean;
  /** The socket inactivity timeout. */
  readonly idleMs: number;
  readonly deadline: Deadline;
  readonly answerBytesMax: number;
}

export interface HttpAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Uint8Array;
}

/** Larger bodies use `Expect: 100-continue`. Otherwise a server that rejects them may close without a response. */
const ASK_BYTES_MIN = 2 ** 20;
/** Some servers never send 100 Continue. */
const ASK_MS = 1000;
const EMPTY = new Uint8Array(0);

export function exchange(request: HttpRequest): Promise<HttpAnswer> {
  const { origin, method, path, agent, deadline, idleMs, body = [] } = request;
  const { protocol, hostname, port } = origin;
  const length = body.reduce((sum, piece) => sum + piece.length, 0);
  // Not every proxy forwards Expect, and the plain HTTP proxy agent garbles it.
  const asks = length >= ASK_BYTES_MIN && request.isProxied !== true;
  const headers: Record<string, string> = { ...request.headers };
  if (length > 0 || method === 'PUT' || method === 'POST') headers['content-length'] = `${length}`;
  if (asks) headers.expect = '100-continue';
  let giveUp = (): void => undefined;
  return new Promise<HttpAnswer>((resolve, reject) => {
    const outgoing = (protocol === 'https:' ? secure : plain)({
      protocol,
      hostname,
      port,
      method,
      path,
      headers,
      agent,
      timeout: idleMs,
      signal: deadline.signal,
    });
    // Node aborts a request only once it has a socket, which never happens with a frozen proxy.
    giveUp = () => outgoing.socket === null && reject(new Error('timed out waiting for a response'));
    deadline.signal.addEventListener('abort', giveUp);
    if (deadline.isOver) giveUp();
    outgoing.on('timeout', () => outgoing.destroy(new Error(`the connection was idle for ${idleMs} ms`)));
    outgoing.on('error', (error) =>
      reject(deadline.isOver ? new Error('timed out waiting for a response') : explained(error)),
    );
    outgoing.on('response', (incoming) => {
      collect(incoming, request)
        .then(
          (answer) => resolve({ status: incoming.statusCode ?? 0, headers: incoming.headers, body: answer }),
          reject,
        )
        // After an early rejection, the rest of the body need not be sent.
        .finally(() => outgoing.writableFinished || outgoing.destroy());
    });
    if (asks) sendAfterContinue(outgoing, body);
    else send(outgoing, body);
  }).finally(() => deadline.signal.removeEventListener('abort', giveUp));
}

function sendAfterContinue(outgoing: ClientRequest, body: readonly Uint8Array[]): void {
  const timer = nodeTimers.after(ASK_MS, () => go());
  const go = (): void => {
    timer.cancel();
    outgoing.off('continue', go);
    send(outgoing, body);
  };
  outgoing.on('continue', go);
  outgoing.on('response', () => timer.cancel());
  outgoing.on('close', () => timer.cancel());
  outgoing.flushHeaders();
}

function send(outgoing: ClientRequest, body: readonly Uint8Array[]): void {
  outgoing.cork();
  for (const piece of body) if (piece.length > 0) outgoing.write(piece);
  outgoing.end();
}

function collect(incoming: IncomingMessage, request: HttpRequest): Promise<Uint8Array> {
  const { deadline, answerBytesMax } = request;
  const announced = request.method === 'HEAD' ? 0 : Number(incoming.headers['content-length'] ?? 0);
  return new Promise((resolve, reject) => {
    const refuse = (): void => {
      incoming.destroy();
      reject(new ObjectStoreError('refused', `${request.method}: the response is longer than ${answerBytesMax} bytes`));
    };
    if (announced > answerBytesMax) return refuse();
    deadline.allowFor(announced);
    let bytes = announced === 0 ? EMPTY : new Uint8Array(announced);
    let size = 0;
    incoming.on('data', (chunk: Buffer) => {
      if (size + chunk.length > bytes.length) {
        if (size + chunk.length > answerBytesMax) return refuse();
        const larger = new Uint8Array(Math.max(2 * bytes.length, size + chunk.length));
        larger.set(bytes.subarray(0, size));
        bytes = larger;
      }
      bytes.set(chunk, size);
      size += chunk.length;
    });
    incoming.on('end', () => resolve(size === bytes.length ? bytes : bytes.subarray(0, size)));
    incoming.on('error', (error) => reject(deadline.isOver ? new Error('timed out reading the response') : error));
  });
}

/** `setting` names the property in the error message. */
export function parseEndpoint(address: string, setting: string): { origin: HttpOrigin; host: string; path: string } {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  const isPlain = url !== undefined && url.username === '' && url.password === '' && url.search === '';
  if (!isPlain || (url.protocol !== 'http:' && url.protocol !== 'https:')) {
    // The value is not quoted, since it may contain a password.
    const allowed = 'http://HOST:PORT or https://HOST, without a user, password or query';
    throw new ObjectStoreError('refused', `${setting} is not a valid server URL. Allowed: ${allowed}`);
  }
  return { origin: originOf(url), host: url.host, path: url.pathname.replace(/\/+$/, '') };
}

/** `url` is one of `http:` or `https:`. */
export function originOf({ protocol, hostname, port }: URL): HttpOrigin {
  return {
    protocol: protocol === 'https:' ? protocol : 'http:',
    hostname: hostname.replace(/^\[|\]$/g, ''),
    port: port === '' ? undefined : Number(port),
  };
}
