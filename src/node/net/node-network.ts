/** {@link Network} on Node's TCP sockets, with optional TLS. */

import type { AddressInfo } from 'node:net';
import { connect, createServer, isIP } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import { formatEndpoint } from '../../std/format-endpoint.ts';
import { type Log, SILENT_LOG } from '../../std/log.ts';
import type { Listener, ListenerAddress, Network, Socket } from '../../std/network.ts';
import { TlsAcceptor } from '../tls/tls-acceptor.ts';
import { bindHost } from './addresses.ts';
import { NodeSocket } from './node-socket.ts';

const BACKLOG = 1024;
/** The system's default would let a vanished client keep its connection for two hours. */
const KEEPALIVE_DELAY_MS = 120_000;

export class NodeNetwork implements Network {
  readonly #log: Log;
  readonly #listeners = new Map<Listener, TlsAcceptor | undefined>();
  readonly #sockets = new Set<NodeSocket>();

  constructor(log: Log = SILENT_LOG) {
    this.#log = log;
  }

  async listen({ host, port, tls }: ListenerAddress, accept: (socket: Socket) => void): Promise<Listener> {
    const acceptor = tls === undefined ? undefined : await TlsAcceptor.open(tls, this.#log);
    const options = { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEPALIVE_DELAY_MS, pauseOnConnect: true };
    const server = createServer(options, (plain) => {
      const socket: NodeSocket = NodeSocket.accepted(plain, acceptor, () => this.#sockets.delete(socket));
      this.#sockets.add(socket);
      accept(socket);
    });
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen({ host: bindHost(host), port, backlog: BACKLOG }, () => {
        server.off('error', reject);
        resolve();
      });
    }).catch((error: unknown) => {
      acceptor?.close();
      throw error;
    });
    const listener: Listener = {
      port: (server.address() as AddressInfo).port,
      certificate: acceptor?.files,
      // It does not wait for the open connections, which their owner closes later.
      close: async () => {
        server.close();
        acceptor?.close();
        this.#listeners.delete(listener);
      },
    };
    this.#listeners.set(listener, acceptor);
    return listener;
  }

  /** Reloads certificates that have changed. */
  async checkCertificates(): Promise<void> {
    await Promise.all(Array.from(this.#listeners.values(), (acceptor) => acceptor?.files.check()));
  }

  /** Closes all listeners and resets their connections, as the kernel does for a killed process with unread input. */
  close(): void {
    for (const listener of this.#listeners.keys()) void listener.close();
    for (const socket of this.#sockets) socket.reset();
  }
}

/** A client's TLS material, as PEM text. */
export interface ClientTls {
  /** Trusted CAs; undefined for Node's defaults. */
  readonly ca?: string | undefined;
  readonly key?: string | undefined;
  readonly cert?: string | undefined;
  /** The same material already parsed, for clients that open many connections. */
  readonly secureContext?: SecureContext | undefined;
}

/** Rejects on a connection error, a timeout, or a certificate that is not valid for the host. */
export function connectSocket(
  { host, port }: { host: string; port: number },
  timeoutMs: number,
  tls?: ClientTls,
  { keepsProcessAlive = true } = {},
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const servername = isIP(host) === 0 ? { servername: host } : {};
    const socket = tls === undefined ? connect({ host, port }) : connectTls({ host, port, ...servername, ...tls });
    socket.setNoDelay();
    if (!keepsProcessAlive) socket.unref();
    const giveUp = (): void => {
      socket.destroy(new Error(`Connecting to ${formatEndpoint({ host, port })} timed out`));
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
