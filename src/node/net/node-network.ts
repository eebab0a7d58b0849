/** {@link Network} on Node's TCP sockets, with TLS where a listener wants it. */
import { connect, createServer, isIP, type Server } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import { type Log, SILENT_LOG } from '../../std/log.ts';
import type { Listener, ListenerAddress, ListenerCertificate, Network, Socket } from '../../std/network.ts';
import { TlsAcceptor } from '../tls/tls-acceptor.ts';
import { NodeSocket } from './node-socket.ts';

const BACKLOG = 1024;

export class NodeNetwork implements Network {
  readonly #log: Log;
  readonly #acceptors = new Set<TlsAcceptor>();

  constructor(log: Log = SILENT_LOG) {
    this.#log = log;
  }

  async listen({ host, port, tls }: ListenerAddress, accept: (socket: Socket) => void): Promise<Listener> {
    const acceptor = tls === undefined ? undefined : await TlsAcceptor.open(tls, this.#log);
    const options = { noDelay: true, keepAlive: true, pauseOnConnect: true };
    const server = createServer(options, (socket) => accept(NodeSocket.accepted(socket, acceptor)));
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen({ port, backlog: BACKLOG, ...(host === '' ? {} : { host }) }, () => {
        server.off('error', reject);
        resolve();
      });
    }).catch((error: unknown) => {
      acceptor?.close();
      throw error;
    });
    if (acceptor !== undefined) this.#acceptors.add(acceptor);
    return new NodeListener(server, acceptor, () => {
      if (acceptor === undefined) return;
      acceptor.close();
      this.#acceptors.delete(acceptor);
    });
  }

  /** Looks for new certificates now. */
  async checkCertificates(): Promise<void> {
    await Promise.all(Array.from(this.#acceptors, ({ files }) => files.check()));
  }
}

/** PEM texts of a client. */
export interface ClientTls {
  /** Who vouches for brokers; undefined: those whom Node knows. */
  readonly ca?: string | undefined;
  readonly key?: string | undefined;
  readonly cert?: string | undefined;
  /** The same, read already: for whoever makes many connections. */
  readonly secureContext?: SecureContext | undefined;
}

/** As a client. Rejects when nobody listens, nobody answers in time, or, with `tls`, the broker's certificate is not good for its host. */
export function connectSocket(
  { host, port }: { host: string; port: number },
  timeoutMs: number,
  tls?: ClientTls,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const servername = isIP(host) === 0 ? { servername: host } : {};
    const socket = tls === undefined ? connect({ host, port }) : connectTls({ host, port, ...servername, ...tls });
    socket.setNoDelay();
    const giveUp = (): void => {
      socket.destroy(new Error(`Connecting to ${host}:${port} took too long`));
    };
    socket.once('error', reject);
    // With one name server down, the lookup alone takes seconds. The resolver has time limits of its own.
    const startClock = (): void => void socket.setTimeout(timeoutMs, giveUp);
    if (isIP(host) === 0) socket.once('lookup', startClock);
    else startClock();
    socket.once(tls === undefined ? 'connect' : 'secureConnect', () => {
      socket.off('error', reject);
      socket.setTimeout(0, giveUp);
      resolve(NodeSocket.connected(socket));
    });
  });
}

class NodeListener implements Listener {
  readonly port: number;
  readonly certificate: ListenerCertificate | undefined;
  readonly #server: Server;
  readonly #onClose: () => void;

  constructor(server: Server, acceptor: TlsAcceptor | undefined, onClose: () => void) {
    const address = server.address();
    this.port = typeof address === 'object' && address !== null ? address.port : 0;
    this.certificate = acceptor?.files;
    this.#server = server;
    this.#onClose = onClose;
  }

  close(): Promise<void> {
    // Its callback waits for the open connections, which their owner closes when it wants to.
    this.#server.close();
    this.#onClose();
    return Promise.resolve();
  }
}
