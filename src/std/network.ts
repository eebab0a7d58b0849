/**
 * Byte streams of clients, as the broker sees them. On Node: `src/node/net/node-network.ts`; in the simulator: virtual connections.
 *
 * Promises: `data` chunks arrive in order and are the receiver's to keep; after `closed` no other call comes. Every `written` callback of {@link Socket.write} is called exactly once, also
 * when the connection ends before the bytes left.
 */
import type { TlsSettings } from './tls-settings.ts';

export interface SocketHandlers {
  data(chunk: Uint8Array): void;
  /** Where the next bytes belong. A socket may read them there; the next chunk is then a view of its beginning. */
  readonly space?: Uint8Array | undefined;
  /** The connection is gone, for whatever reason; called exactly once. */
  closed(): void;
}

/** What a client proved to be its own. */
export interface PeerCertificate {
  /** Subject as Java prints it: `CN=alice,O=Example`. */
  readonly subject: string;
  /** Wall clock: from then on it has to be shown again, on a new connection. May come nearer. */
  readonly expiresMs: number;
}

export interface Socket {
  /** For logs. */
  readonly remoteAddress: string;
  /** What the other side proved to be its own by TLS; undefined: nothing. */
  readonly certificate?: PeerCertificate | undefined;
  /**
   * On listeners with TLS: begins the handshake. Until then nothing is read, and until it is done nothing may be written. `done` gets undefined, or why it failed; then the connection is
   * closed, too. An empty reason: the client left without a word.
   */
  readonly secure?: ((done: (failure: string | undefined) => void) => void) | undefined;
  /** Set by the acceptor before it returns. */
  handlers: SocketHandlers;
  /** Queues pieces in order; they must not change until `written` is called. All writes of one turn leave together. */
  write(pieces: readonly Uint8Array[], written: () => void): void;
  /** Stops and resumes reading; chunks that were read already may still arrive after a pause. */
  pause(): void;
  resume(): void;
  /** Sends what is queued, then closes. */
  end(): void;
  /** Closes at once. */
  destroy(): void;
}

export interface ListenerAddress {
  /** Empty: all interfaces. */
  readonly host: string;
  /** 0: any that is free. */
  readonly port: number;
  /** Undefined: without TLS. */
  readonly tls?: TlsSettings | undefined;
}

/** By the wall clock. */
export interface ListenerCertificate {
  readonly expiresMs: number;
  /** Undefined: there is none. */
  readonly revocationListExpiresMs: number | undefined;
  /** There is a newer certificate that can not be used. */
  readonly isRefused: boolean;
}

export interface Listener {
  /** The port that is really bound. */
  readonly port: number;
  /** Of a listener with TLS. */
  readonly certificate?: ListenerCertificate | undefined;
  /** Stops accepting. Open connections live on. */
  close(): Promise<void>;
}

export interface Network {
  /** Rejects when the address can not be bound, or its keys not be used. */
  listen(address: ListenerAddress, accept: (socket: Socket) => void): Promise<Listener>;
}
