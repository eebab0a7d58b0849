/**
 * Makes one call with grpc-js, on a connection of its own. TLS is ours, so that new certificates and revocation apply.
 * So is the socket, because a graceful close would wait for a frozen peer.
 */

import type { X509Certificate } from 'node:crypto';
import { isIP, type Socket } from 'node:net';
import {
  CallCredentials,
  ChannelCredentials,
  type ChannelOptions,
  Client,
  type experimental,
  type ServiceError,
} from '@grpc/grpc-js';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import { formatEndpoint } from '../../std/format-endpoint.ts';
import type { HostPort } from '../transport.ts';
import { GrpcJsCall } from './grpc-js-call.ts';
import { SHARED_OPTIONS, unchanged } from './grpc-js-options.ts';
import { WINDOW_BYTES } from './http2/frame.ts';
import { type CallStatus, STATUS } from './http2/grpc-status.ts';
import { PARTING_MS, type PeerCall } from './peer-call.ts';
import type { PeerNames } from './peer-names.ts';
import { certificateOf, dialsTls, type PeerSecurity, problemOf, startTls } from './peer-security.ts';
import type { PeerSockets } from './peer-sockets.ts';

const OPTIONS: ChannelOptions = {
  ...SHARED_OPTIONS,
  'grpc-node.flow_control_window': WINDOW_BYTES,
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_retries': 0,
  // The lean path ignores http_proxy too, and all streams of a link must take the same route.
  'grpc.enable_http_proxy': 0,
  'grpc.service_config_disable_resolution': 1,
};

export interface ClientContext {
  readonly security: PeerSecurity;
  readonly timers: Timers;
  readonly names: PeerNames;
  readonly sockets: PeerSockets;
}

export interface UnaryRequest {
  readonly path: string;
  readonly message: Buffer;
  readonly timeoutMs: number;
}

/** `response` is set if the status is OK. */
export interface UnaryResult extends CallStatus {
  readonly response?: Buffer;
}

/** Opens a bidirectional stream. A failure to connect arrives as its end. */
export function openGrpcJsStream(context: ClientContext, address: HostPort, path: string): PeerCall {
  const connection = new Connection(context, address);
  const stream = connection.client.makeBidiStreamRequest(path, unchanged, unchanged);
  const abort = (): void => {
    stream.cancel();
    connection.close();
  };
  const call = new GrpcJsCall(stream, {
    certificate: () => connection.certificate,
    finish() {
      stream.end();
      context.timers.after(PARTING_MS, abort);
    },
    abort,
  });
  stream.on('error', (error: ServiceError) => call.fail(connection.statusOf(error)));
  return call;
}

/** Calls `done` once, never synchronously, and not after the call was cancelled. */
export function callUnary(
  context: ClientContext,
  address: HostPort,
  { path, message, timeoutMs }: UnaryRequest,
  done: (result: UnaryResult) => void,
): TimerHandle {
  const connection = new Connection(context, address);
  let isSettled = false;
  const settle = (result: UnaryResult | undefined): void => {
    if (isSettled) return;
    isSettled = true;
    timer.cancel();
    call.cancel();
    connection.close();
    if (result !== undefined) done(result);
  };
  const timer = context.timers.after(timeoutMs, () =>
    settle({ code: STATUS.deadlineExceeded, details: 'The peer did not answer in time' }),
  );
  const call = connection.client.makeUnaryRequest(path, unchanged, unchanged, message, (error, response) =>
    settle(error === null ? { code: STATUS.ok, details: '', response: response! } : connection.statusOf(error)),
  );
  return { cancel: () => settle(undefined) };
}

/** grpc-js hands each new socket to the credentials, which is the only way to get hold of it. */
class Connection extends ChannelCredentials {
  readonly client: Client;
  readonly #context: ClientContext;
  readonly #address: HostPort;
  /** More than one if the host has several addresses. */
  readonly #sockets: Socket[] = [];
  #problem: string | undefined;
  #isClosed = false;
  certificate: X509Certificate | undefined;

  constructor(context: ClientContext, address: HostPort) {
    super();
    this.#context = context;
    this.#address = address;
    const host = context.names.addressOf(address);
    const version = isIP(host);
    const scheme = version === 0 ? 'dns' : `ipv${version}`;
    const options = { ...OPTIONS, 'grpc.default_authority': formatEndpoint(address) };
    this.client = new Client(`${scheme}:${formatEndpoint({ host, port: address.port })}`, this, options);
  }

  close(): void {
    this.#isClosed = true;
    this.client.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Prefers the socket's error: the text of grpc-js has a timestamp and loses the error code of TLS. */
  statusOf({ code, details }: ServiceError): CallStatus {
    return { code, details: this.#problem ?? details };
  }

  override _isSecure(): boolean {
    return dialsTls(this.#context.security);
  }

  override _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  override _createSecureConnector(): experimental.SecureConnector {
    return {
      connect: async (socket) => ({ socket: await this.#secure(socket), secure: this._isSecure() }),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => {},
    };
  }

  async #secure(plain: Socket): Promise<Socket> {
    if (this.#isClosed) throw new Error('The call has ended');
    this.#keep(plain);
    if (!this._isSecure()) return plain;
    const socket = this.#keep(startTls(plain, this.#address, this.#context.security));
    await new Promise((resolve, reject) => {
      socket.once('secureConnect', resolve);
      socket.once('close', () => reject(new Error('The connection ended')));
    });
    this.certificate = certificateOf(socket);
    return socket;
  }

  #keep(socket: Socket): Socket {
    this.#sockets.push(socket);
    socket.on('error', (error) => {
      this.#problem ??= problemOf(error);
    });
    return this.#context.sockets.add(socket);
  }
}
