/** An {@link HttpServer} with header and time limits. */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { TLSSocket } from 'node:tls';
import type { HttpReply, HttpRequest, HttpServer } from '../../std/http.ts';
import { type Log, SILENT_LOG } from '../../std/log.ts';
import { messageOf } from '../../std/message-of.ts';
import type { Listener, ListenerAddress } from '../../std/network.ts';
import type { TlsSettings } from '../../std/tls-settings.ts';
import { bindHost, plainAddress } from '../net/addresses.ts';
import { subjectOf } from '../tls/distinguished-name.ts';
import { serverOptions } from '../tls/server-options.ts';
import { TlsFiles } from '../tls/tls-files.ts';
import { HttpConnections } from './http-connections.ts';
import { HttpStreams } from './http-streams.ts';

type Answer = (request: HttpRequest) => Promise<HttpReply>;

const LIMITS = { requestTimeout: 10_000, headersTimeout: 5_000, keepAliveTimeout: 5_000, maxHeaderSize: 8192 };
const METHODS = ['GET', 'POST', 'PUT', 'DELETE'] as const;
const HANDSHAKE_MS_MAX = 5_000;
const CONNECTIONS_MAX = 256;

export class NodeHttpServer implements HttpServer {
  readonly #connectionsMax: number;
  readonly #log: Log;
  #files: TlsFiles | undefined;
  #listener: Listener | undefined;

  constructor(connectionsMax = CONNECTIONS_MAX, log: Log = SILENT_LOG) {
    this.#connectionsMax = connectionsMax;
    this.#log = log;
  }

  async listen({ host, port, tls }: ListenerAddress, answer: Answer): Promise<Listener> {
    const streams = new HttpStreams(this.#connectionsMax);
    const handle = (request: IncomingMessage, response: ServerResponse): void =>
      void serve(request, response, answer, streams);
    const files = tls === undefined ? undefined : await TlsFiles.open(tls, this.#log);
    this.#files = files;
    const server = files === undefined ? createServer(LIMITS, handle) : createSecureServer(files, handle);
    const connections = new HttpConnections(server, this.#connectionsMax);
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen({ host: bindHost(host), port }, () => {
        server.off('error', reject);
        resolve();
      });
    });
    const bound = server.address();
    this.#listener = {
      port: typeof bound === 'object' && bound !== null ? bound.port : 0,
      certificate: files,
      connections,
      close: () =>
        new Promise((closed) => {
          files?.close();
          server.close(() => closed());
          server.closeAllConnections();
        }),
    };
    return this.#listener;
  }

  async close(): Promise<void> {
    await this.#listener?.close();
  }

  /** Reloads the certificate if it has changed. */
  async checkCertificate(): Promise<void> {
    await this.#files?.check();
  }
}

function createSecureServer(
  files: TlsFiles,
  handle: (request: IncomingMessage, response: ServerResponse) => void,
): Server {
  const options = (settings: TlsSettings, material: TlsFiles['material']) => ({
    ...serverOptions(settings, material, { resumes: false }),
    // Health checks must work without a client certificate.
    rejectUnauthorized: false,
  });
  const server = createTlsServer(
    { ...LIMITS, handshakeTimeout: HANDSHAKE_MS_MAX, ...options(files.settings, files.material) },
    handle,
  );
  server.on('secureConnection', (socket) => files.weakClients.note(socket));
  files.watch((material, changed) => {
    server.setSecureContext(options(files.settings, material));
    if (changed.trust) server.closeAllConnections();
  });
  return server;
}

async function serve(
  request: IncomingMessage,
  response: ServerResponse,
  answer: Answer,
  streams: HttpStreams,
): Promise<void> {
  const method = METHODS.find((each) => each === (request.method === 'HEAD' ? 'GET' : request.method));
  let reply: HttpReply;
  if (method === undefined) {
    reply = { status: 405, contentType: 'text/plain', body: `No path supports ${request.method}\n` };
  } else {
    try {
      reply = await answer(toHttpRequest(request, method));
    } catch (error) {
      reply = { status: 500, contentType: 'text/plain', body: `${messageOf(error)}\n` };
    }
  }
  request.resume();
  if (reply.stream !== undefined && request.method !== 'HEAD') {
    if (streams.hasRoom) return streams.send(response, { ...reply, stream: reply.stream });
    reply = { status: 503, contentType: 'text/plain', body: 'Too many streams are open: close one\n' };
  }
  response.writeHead(reply.status, {
    'content-type': reply.contentType,
    'content-length': Buffer.byteLength(reply.body),
    ...(reply.status === 401 ? { 'www-authenticate': reply.challenge ?? 'Bearer' } : {}),
  });
  response.end(request.method === 'HEAD' ? undefined : reply.body);
}

function toHttpRequest(request: IncomingMessage, method: HttpRequest['method']): HttpRequest {
  const { url = '/', headers, socket } = request;
  const [path = '', query = ''] = url.split(/\?(.*)/s);
  const certificate =
    (socket as TLSSocket).authorized === true ? (socket as TLSSocket).getPeerX509Certificate() : undefined;
  return {
    method,
    path,
    query,
    clientHost: plainAddress(socket.remoteAddress ?? ''),
    isLocal: /^(::ffff:)?127\.|^::1$/.test(socket.localAddress ?? ''),
    host: headers.host,
    origin: headers.origin,
    fetchSite: headers['sec-fetch-site']?.toString(),
    userAgent: headers['user-agent'],
    authorization: headers.authorization,
    lastEventId: headers['last-event-id']?.toString(),
    hasCertificate: (socket as TLSSocket).authorized === true,
    certificateSubject: certificate && subjectOf(certificate),
    readBody: (bytesMax) => readBody(request, bytesMax),
  };
}

/** Reads a body that is too large to its end, because many clients read no response before they have sent all. */
async function readBody(request: IncomingMessage, bytesMax: number): Promise<Uint8Array | undefined> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  try {
    for await (const chunk of request as AsyncIterable<Buffer>) {
      sizeBytes += chunk.length;
      if (sizeBytes <= bytesMax) chunks.push(chunk);
    }
  } catch {
    return undefined;
  }
  return sizeBytes <= bytesMax ? Buffer.concat(chunks) : undefined;
}
