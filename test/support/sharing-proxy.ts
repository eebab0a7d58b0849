/** An HTTP/2 proxy that puts all calls on one upstream connection, and responds with 502 when its backend is down. */
import { once } from 'node:events';
import {
  type ClientHttp2Session,
  connect,
  constants,
  createServer,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';

export class SharingProxy {
  readonly #server = createServer();
  readonly #backendPort: number;
  readonly #sockets = new Set<Socket>();
  #upstream: ClientHttp2Session | undefined;
  upstreamConnections = 0;
  /** The number of upcoming health checks that get 502, although the backend is up. */
  failingChecks = 0;

  private constructor(backendPort: number) {
    this.#backendPort = backendPort;
    this.#server.on('connection', (socket: Socket) => this.#sockets.add(socket));
    this.#server.on('stream', (stream, headers) => this.#forward(stream as ServerHttp2Stream, headers));
  }

  static async listen(backendPort: number): Promise<SharingProxy> {
    const proxy = new SharingProxy(backendPort);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get address(): { readonly host: string; readonly port: number } {
    return { host: '127.0.0.1', port: (this.#server.address() as AddressInfo).port };
  }

  close(): void {
    this.#server.close();
    this.#upstream?.destroy();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    stream.on('error', () => {});
    if (this.failingChecks > 0 && headers[':path']?.endsWith('/Check')) {
      this.failingChecks--;
      sendErrorPage(stream);
      return;
    }
    const request = this.#session().request(headers);
    let trailers: IncomingHttpHeaders | undefined;
    stream.pipe(request);
    stream.on('close', () => request.close(constants.NGHTTP2_CANCEL));
    stream.on('wantTrailers', () => stream.sendTrailers(trailers ?? {}));
    request.on('error', () => {});
    request.on('trailers', (fields) => {
      trailers = fields;
    });
    request.on('response', (fields, flags) => {
      if (stream.closed) return;
      const endStream = (flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0;
      stream.respond(fields, { endStream, waitForTrailers: !endStream });
      if (!endStream) request.pipe(stream);
    });
    request.on('close', () => {
      if (stream.closed || stream.writableEnded) return;
      if (stream.headersSent) stream.close(constants.NGHTTP2_INTERNAL_ERROR);
      else sendErrorPage(stream);
    });
  }

  #session(): ClientHttp2Session {
    if (this.#upstream === undefined || this.#upstream.closed || this.#upstream.destroyed) {
      this.#upstream = connect(`http://127.0.0.1:${this.#backendPort}`);
      this.#upstream.on('error', () => {});
      this.#upstream.on('connect', () => this.upstreamConnections++);
    }
    return this.#upstream;
  }
}

function sendErrorPage(stream: ServerHttp2Stream): void {
  stream.respond({ ':status': 502, 'content-type': 'text/html' });
  stream.end('<html>Bad Gateway</html>');
}
