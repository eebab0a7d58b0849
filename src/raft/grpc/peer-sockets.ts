/** The open connections to and from a Raft port, with the certificates by which their other ends got in. */
import type { Socket } from 'node:net';
import { type DetailedPeerCertificate, TLSSocket } from 'node:tls';
import type { ShownCertificate, Trusts } from './peer-security.ts';

export class PeerSockets {
  /** Undefined: without TLS, or not through its handshake yet. */
  readonly #chains = new Map<Socket, readonly ShownCertificate[] | undefined>();

  /** Until it closes. */
  add(socket: Socket): Socket {
    // One whose connection has moved to another socket never says that it closed.
    if (socket.destroyed || this.#chains.has(socket)) return socket;
    this.#chains.set(socket, undefined);
    socket.on('close', () => this.#chains.delete(socket));
    if (!(socket instanceof TLSSocket)) return socket;
    const note = (): void => {
      if (!socket.destroyed) this.#chains.set(socket, chainOf(socket));
    };
    if (socket.authorized) note();
    else socket.once('secureConnect', note);
    return socket;
  }

  /** The others stay: a link that ends costs elections. */
  closeDistrusted(trusts: Trusts): void {
    for (const [socket, chain] of this.#chains) if (chain !== undefined && !trusts(chain)) socket.destroy();
  }

  closeAll(): void {
    for (const socket of this.#chains.keys()) socket.destroy();
  }
}

/** From the peer's own certificate up to the authority that vouched for it, which is its own issuer. */
function chainOf(socket: TLSSocket): ShownCertificate[] {
  const chain = new Set<DetailedPeerCertificate>();
  let next: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
  for (; next?.serialNumber !== undefined && !chain.has(next); next = next.issuerCertificate) chain.add(next);
  return Array.from(chain, ({ serialNumber, fingerprint256 }) => ({ serialNumber, fingerprint256 }));
}
