/** The grpc-js server of the Raft port. It never listens: it is given connections whose TLS handshake is done. */
import { X509Certificate } from 'node:crypto';
import { constants, type Http2Server, type ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import {
  type ConnectionInjector,
  type handleServerStreamingCall,
  type handleUnaryCall,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
} from '@grpc/grpc-js';
import { GrpcJsCall } from './grpc-js-call.ts';
import { SHARED_OPTIONS, unchanged } from './grpc-js-options.ts';
import { WINDOW_BYTES } from './http2/frame.ts';
import { type CallStatus, STATUS } from './http2/grpc-status.ts';
import { MESSAGE_PREFIX_BYTES } from './http2/message-reader.ts';
import { KEEPALIVE_MS, type PeerCall, STRANGER_MESSAGE_BYTES_MAX } from './peer-call.ts';
import { HELLO_PATH, LINK_PATH } from './peer-service.ts';

/** A proxy may put the eight streams of many links on one connection, and not every proxy opens a second one. */
const STREAMS_MAX = 1024;

export type ServerStream = ServerDuplexStream<Buffer, Buffer>;

export class GrpcJsServer {
  readonly #server = new Server({
    ...SHARED_OPTIONS,
    'grpc.max_concurrent_streams': STREAMS_MAX,
    'grpc.max_connection_idle_ms': KEEPALIVE_MS,
  });
  readonly #injector: ConnectionInjector;

  /** `onCall` gets the calls of the peer service. */
  constructor(onCall: (path: string, call: PeerCall) => void) {
    // Hello is registered as a stream, which is the same on the wire: so both paths share one handler.
    for (const path of [HELLO_PATH, LINK_PATH]) {
      this.addStream(path, (stream) => onCall(path, acceptCall(stream)));
    }
    this.#injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure());
    // Private in grpc-js, which has no option for a server's windows or for a message limit per call.
    const [http2] = (this.#server as unknown as { http2Servers: Map<Http2Server, unknown> }).http2Servers.keys();
    http2!.updateSettings({ initialWindowSize: WINDOW_BYTES });
    http2!.on('session', (session) => session.setLocalWindowSize(WINDOW_BYTES));
    http2!.on('stream', (stream, headers) =>
      limitStranger(stream as ServerHttp2Stream, headers[':path'] === LINK_PATH),
    );
  }

  addUnary(path: string, handler: handleUnaryCall<Buffer, Buffer>): void {
    this.#server.register(path, handler, unchanged, unchanged, 'unary');
  }

  addServerStream(path: string, handler: handleServerStreamingCall<Buffer, Buffer>): void {
    this.#server.register(path, handler, unchanged, unchanged, 'serverStream');
  }

  addStream(path: string, handler: (stream: ServerStream) => void): void {
    this.#server.register(path, handler, unchanged, unchanged, 'bidi');
  }

  take(socket: Socket): void {
    // After a graceful close Node waits for the client to close too, without a limit.
    socket.once('finish', () => socket.destroy());
    this.#injector.injectConnection(socket);
  }

  close(): void {
    this.#server.forceShutdown();
  }
}

/** Ends a server's call with a status, after the queued messages. */
export function endCall(stream: NodeJS.EventEmitter, status: CallStatus): void {
  stream.emit('error', status);
}

function acceptCall(stream: ServerStream): PeerCall {
  const { transportSecurityType, sslPeerCertificate } = stream.getAuthContext();
  // Throws if TLS has no certificate to show, which grpc-js turns into a status. It must not pass for plaintext.
  const certificate = transportSecurityType === undefined ? undefined : new X509Certificate(sslPeerCertificate!.raw);
  // Only the call ends: a proxy may have others on the connection.
  const end = (status: CallStatus): void => endCall(stream, status);
  const call = new GrpcJsCall(stream, { certificate: () => certificate, finish: end, abort: end });
  stream.on('cancelled', () => call.fail({ code: STATUS.cancelled, details: 'The connection ended' }));
  return call;
}

/** Resets a stream before grpc-js buffers a large message. A link is exempt once its handshake is answered. */
function limitStranger(stream: ServerHttp2Stream, isLink: boolean): void {
  let bytes = 0;
  const count = (chunk: Buffer): void => {
    bytes += chunk.length;
    if (isLink && stream.headersSent) stream.off('data', count);
    else if (bytes > MESSAGE_PREFIX_BYTES + STRANGER_MESSAGE_BYTES_MAX)
      stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  };
  stream.on('data', count);
}
