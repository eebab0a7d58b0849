/**
 * Owns the broker's Raft port and the connections to those of others: one for each call, so that it can be dropped at once. It knows no identities; {@link PeerEndpoint.onHello} and
 * {@link PeerEndpoint.onLink} do.
 */
import type { AddressInfo, Server, Socket } from 'node:net';
import type { Timers } from '../../std/environment.ts';
import type { HostPort } from '../transport.ts';
import { CallConnection } from './call-connection.ts';
import { authorityOf, callHello } from './call-hello.ts';
import { ChannelStream } from './channel-stream.ts';
import { HelloRefusedError } from './hello-refused-error.ts';
import { STATUS } from './http2/grpc-status.ts';
import type { HelloRequest, HelloResponse } from './peer_pb.ts';
import {
  connectToPeer,
  createPeerServer,
  dialsTls,
  isForBroker,
  type PeerSecurity,
  refuseListenHost,
  type TakeSocket,
} from './peer-security.ts';
import { decodeHelloRequest, encodeHelloResponse, HELLO_PATH, LINK_PATH } from './peer-service.ts';
import { PeerSockets } from './peer-sockets.ts';

export class PeerEndpoint {
  readonly security: PeerSecurity;
  readonly #timers: Timers;
  readonly #server: Server;
  readonly #sockets = new PeerSockets();
  /** Answers formation's question; a {@link HelloRefusedError} reaches the caller with its text. */
  onHello: (request: HelloRequest) => HelloResponse = () => {
    throw new HelloRefusedError('The broker is starting');
  };
  /** Hosts of the brokers that are known by now, besides those of the configuration. */
  peerHosts: () => Iterable<string> = () => [];
  /** Takes a stream that a peer opened. */
  onLink: (stream: ChannelStream) => void = (stream) => stream.destroy();

  constructor(security: PeerSecurity, timers: Timers) {
    this.security = security;
    this.#timers = timers;
    this.#server = createPeerServer(security, timers, (take) => this.#accept(take));
    this.#server.on('connection', (socket: Socket) => this.#sockets.add(socket));
    security.watchTrust?.((trusts) => this.#sockets.closeDistrusted(trusts));
  }

  /** Listens; `port` 0 takes a free one. Resolves with the port. Rejects where {@link refuseListenHost} has a reason, or the port is taken. */
  listen(address: HostPort): Promise<number> {
    const refusal = refuseListenHost(address.host, this.security);
    if (refusal !== undefined) return Promise.reject(new Error(refusal));
    return new Promise((resolve, reject) => {
      this.#server.once('error', (error) =>
        reject(new Error(`Cannot listen on ${authorityOf(address)} for peers: ${error.message}`, { cause: error })),
      );
      this.#server.listen(address.port, address.host, () => {
        resolve((this.#server.address() as AddressInfo).port);
      });
    });
  }

  /** Opens a stream on a connection of its own. Failures arrive as its end. */
  openStream(address: HostPort): ChannelStream {
    const connect: TakeSocket = (onread) => this.#sockets.add(connectToPeer(address, this.security, onread));
    const connection = new CallConnection(connect, this.#timers);
    const scheme = dialsTls(this.security) ? 'https' : 'http';
    connection.call({ path: LINK_PATH, scheme, authority: authorityOf(address) });
    return new ChannelStream(connection);
  }

  /** Asks a peer who it is. Rejects when it cannot be reached within `timeoutMs`, or with a {@link HelloRefusedError}. */
  hello(address: HostPort, request: HelloRequest, timeoutMs: number): Promise<HelloResponse> {
    return callHello(request, { address, security: this.security, timers: this.#timers, timeoutMs });
  }

  /** Stops listening and drops all connections. */
  close(): void {
    this.#server.close();
    this.#sockets.closeAll();
  }

  #accept(take: TakeSocket): void {
    const connection = new CallConnection((onread) => this.#sockets.add(take(onread)), this.#timers);
    connection.onOpened = (path) => {
      if (path === LINK_PATH) this.onLink(new ChannelStream(connection));
      else if (path === HELLO_PATH) connection.onMessage = (message) => this.#answerHello(connection, message);
      else connection.part({ code: STATUS.unimplemented, details: `There is no method ${path}` });
    };
  }

  #answerHello(connection: CallConnection, message: Buffer): void {
    const { certificate } = connection;
    const hosts = [...(this.security.brokerHosts ?? []), ...this.peerHosts()];
    if (certificate !== undefined && !isForBroker(certificate, hosts, this.security)) {
      const details = `The certificate is for no broker that is known here (${hosts.join(', ')}; raft.tls.allowed.names)`;
      connection.part({ code: STATUS.failedPrecondition, details });
      return;
    }
    let request: HelloRequest;
    try {
      request = decodeHelloRequest(message);
    } catch (error) {
      connection.part({ code: STATUS.internal, details: (error as Error).message });
      return;
    }
    try {
      connection.send([encodeHelloResponse(this.onHello(request))]);
      connection.part();
    } catch (error) {
      if (!(error instanceof HelloRefusedError)) throw error;
      connection.part({ code: STATUS.failedPrecondition, details: error.message });
    }
  }
}
