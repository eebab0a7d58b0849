/** The open connections to and from a Raft port, with their peers' certificate chains. */
import type { Socket } from 'node:net';
import { type DetailedPeerCertificate, TLSSocket } from 'node:tls';
import type { ShownCertificate, Trusts } from './peer-security.ts';

export class PeerSockets {
  /** Undefined: without TLS, or not through its handshake yet. */
  readonly #chains = new Map<Socket, readonly ShownCertificate[] | undefined>();

  /** Tracks the socket until it closes. */
  add(socket: Socket): Socket {
    // A socket whose connection has moved to another one never emits `close`.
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

  /** Trusted connections stay open, because a broken link costs elections. */
  closeDistrusted(trusts: Trusts): void {
    for (const [socket, chain] of this.#chains) if (chain !== undefined && !trusts(chain)) socket.destroy();
  }

  closeAll(): void {
    for (const socket of this.#chains.keys()) socket.destroy();
  }
}

/** From the peer's certificate up to the self-signed root. */
function chainOf(socket: TLSSocket): ShownCertificate[] {
  const chain = new Set<DetailedPeerCertificate>();
  let next: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
  for (; next?.serialNumber !== undefined && !chain.has(next); next = next.issuerCertificate) chain.add(next);
  return Array.from(chain, ({ serialNumber, fingerprint256 }) => ({ serialNumber, fingerprint256 }));
}
