/**
 * The broker's Raft port and its connections to the ports of others. grpc-js carries Hello, the control channel, health
 * and reflection; the lean path carries records. It knows no identities: {@link PeerEndpoint.onHello} and
 * {@link PeerEndpoint.onLink} do.
 */

import type { AddressInfo, Server, Socket } from 'node:net';
import { bindHost } from '../../node/net/addresses.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import { formatEndpoint } from '../../std/format-endpoint.ts';
import type { HostPort } from '../transport.ts';
import { CallConnection } from './call-connection.ts';
import { ChannelStream } from './channel-stream.ts';
import { checkPeer } from './check-peer.ts';
import { type ClientContext, callUnary, openGrpcJsStream, type UnaryResult } from './grpc-js-client.ts';
import { GrpcJsServer } from './grpc-js-server.ts';
import { HealthService } from './health.ts';
import { HelloRefusedError } from './hello-refused-error.ts';
import { STATUS } from './http2/grpc-status.ts';
import { isControlStream } from './link-streams.ts';
import type { HelloRequest, HelloResponse } from './peer_pb.ts';
import type { PeerCall } from './peer-call.ts';
import { PeerNames } from './peer-names.ts';
import {
  connectToPeer,
  createPeerServer,
  dialsTls,
  isForBroker,
  type PeerSecurity,
  refuseListenHost,
  type TakeSocket,
} from './peer-security.ts';
import {
  decodeHelloRequest,
  decodeHelloResponse,
  encodeHelloRequest,
  encodeHelloResponse,
  HELLO_PATH,
  LINK_PATH,
} from './peer-service.ts';
import { PeerSockets } from './peer-sockets.ts';
import { type ProbeResult, probePort } from './probe.ts';
import { addReflection } from './reflection.ts';
import { routeConnection } from './route-connection.ts';

export class PeerEndpoint {
  readonly security: PeerSecurity;
  readonly #timers: Timers;
  readonly #server: Server;
  readonly #sockets = new PeerSockets();
  readonly #grpcJs = new GrpcJsServer((path, call) => this.#serve(path, call));
  readonly #clients: ClientContext;
  /** Handles formation's request. The message of a {@link HelloRefusedError} reaches the caller. */
  onHello: (request: HelloRequest) => HelloResponse = () => {
    throw new HelloRefusedError('The broker is starting');
  };
  /** Hosts of the brokers that are known by now, besides those of the configuration. */
  peerHosts: () => Iterable<string> = () => [];
  /** Takes a stream that a peer opened. */
  onLink: (stream: ChannelStream) => void = (stream) => stream.destroy();
  /** The readiness that the health service reports. */
  isReady: () => boolean = () => false;

  constructor(security: PeerSecurity, timers: Timers, names = new PeerNames(timers)) {
    this.security = security;
    this.#timers = timers;
    this.#clients = { security, timers, names, sockets: this.#sockets };
    new HealthService(timers, () => this.isReady()).addTo(this.#grpcJs);
    addReflection(this.#grpcJs);
    this.#server = createPeerServer(security, timers, (socket, take) => this.#accept(socket, take));
    this.#server.on('connection', (socket: Socket) => this.#sockets.add(socket));
    security.watchTrust?.((trusts) => this.#sockets.closeDistrusted(trusts));
  }

  /** Resolves with the port; 0 picks a free one. Rejects if it is taken or {@link refuseListenHost} objects. */
  listen(address: HostPort): Promise<number> {
    const refusal = refuseListenHost(address.host, this.security);
    if (refusal !== undefined) return Promise.reject(new Error(refusal));
    return new Promise((resolve, reject) => {
      this.#server.once('error', (error) =>
        reject(new Error(`Cannot listen on ${formatEndpoint(address)} for peers: ${error.message}`, { cause: error })),
      );
      this.#server.listen(address.port, bindHost(address.host), () => {
        resolve((this.#server.address() as AddressInfo).port);
      });
    });
  }

  /** Opens the stream of a link with this number, on a connection of its own. Failures arrive as its end. */
  openStream(address: HostPort, number: number): ChannelStream {
    if (isControlStream(number)) return new ChannelStream(openGrpcJsStream(this.#clients, address, LINK_PATH));
    const ip = this.#clients.names.addressOf(address);
    const connect: TakeSocket = (onread) => this.#sockets.add(connectToPeer(address, this.security, onread, ip));
    const connection = new CallConnection(connect, this.#timers);
    const scheme = dialsTls(this.security) ? 'https' : 'http';
    connection.call({ path: LINK_PATH, scheme, authority: formatEndpoint(address) });
    return new ChannelStream(connection);
  }

  /** Requests a peer's identity. Rejects after `timeoutMs`, if unreachable, or with a {@link HelloRefusedError}. */
  async hello(address: HostPort, request: HelloRequest, timeoutMs: number): Promise<HelloResponse> {
    const call = { path: HELLO_PATH, message: encodeHelloRequest(request), timeoutMs };
    const { code, details, response } = await new Promise<UnaryResult>((resolve) =>
      callUnary(this.#clients, address, call, resolve),
    );
    if (response !== undefined) return decodeHelloResponse(response);
    throw code === STATUS.failedPrecondition ? new HelloRefusedError(details) : new Error(details);
  }

  /** See {@link probePort}. Calls that follow it go to the IP address that it reached. */
  probe(address: HostPort, timeoutMs: number, done: (result: ProbeResult) => void): TimerHandle {
    return probePort(address, this.#clients, timeoutMs, done);
  }

  /** See {@link checkPeer}. */
  check(address: HostPort, timeoutMs: number, done: (result: ProbeResult) => void): TimerHandle {
    return checkPeer(this.#clients, address, timeoutMs, done);
  }

  /** Stops listening and drops all connections. */
  close(): void {
    this.#server.close();
    this.#sockets.closeAll();
    this.#grpcJs.close();
  }

  #accept(socket: Socket, take: TakeSocket): void {
    routeConnection(this.#sockets.add(socket), this.#timers, {
      lean: (first) => {
        const connection = new CallConnection((onread) => this.#sockets.add(take(onread)), this.#timers);
        connection.onOpened = (path) => this.#serve(path, connection);
        connection.read(first);
      },
      grpcJs: () => this.#grpcJs.take(socket),
    });
  }

  #serve(path: string, call: PeerCall): void {
    if (path === LINK_PATH) this.onLink(new ChannelStream(call));
    else if (path === HELLO_PATH) call.onMessage = (message) => this.#answerHello(call, message);
    else call.part({ code: STATUS.unimplemented, details: `There is no method ${path}` });
  }

  #answerHello(call: PeerCall, message: Buffer): void {
    const { certificate } = call;
    const hosts = [...(this.security.brokerHosts ?? []), ...this.peerHosts()];
    if (certificate !== undefined && !isForBroker(certificate, hosts, this.security)) {
      const details = `The certificate matches no known broker (${hosts.join(', ')}; raft.tls.allowed.names)`;
      call.part({ code: STATUS.failedPrecondition, details });
      return;
    }
    let request: HelloRequest;
    try {
      request = decodeHelloRequest(message);
    } catch (error) {
      call.part({ code: STATUS.internal, details: (error as Error).message });
      return;
    }
    try {
      call.send([encodeHelloResponse(this.onHello(request))]);
      call.part();
    } catch (error) {
      if (!(error instanceof HelloRefusedError)) throw error;
      call.part({ code: STATUS.failedPrecondition, details: error.message });
    }
  }
}
