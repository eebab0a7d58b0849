/**
 * Client connections. On Node: `src/node/net/node-network.ts`. The simulator has virtual ones.
 *
 * `data` chunks arrive in order, and the receiver owns them. No call follows `closed`. Each `written` callback of
 * {@link Socket.write} is called exactly once, even if the connection ends before the bytes are sent.
 */
import type { TlsSettings } from './tls-settings.ts';

export interface SocketHandlers {
  data(chunk: Uint8Array): void;
  /** Where the next bytes belong. A socket may read them there; the next chunk is then a view of its beginning. */
  readonly space?: Uint8Array | undefined;
  /** The connection is gone, for whatever reason; called exactly once. */
  closed(): void;
}

/** A client's verified certificate. */
export interface PeerCertificate {
  /** Subject as Java prints it: `CN=alice,O=Example`. */
  readonly subject: string;
  /** The wall-clock time after which the client must reconnect and present it again. May move earlier. */
  readonly expiresMs: number;
}

export interface Socket {
  /** For logs. */
  readonly remoteAddress: string;
  /** Undefined if the client has no verified TLS certificate. */
  readonly certificate?: PeerCertificate | undefined;
  /**
   * Starts the handshake on a TLS listener. Nothing is read before it, and nothing may be written until it is done. On
   * failure, `done` gets the reason and the connection is closed. The reason is empty if the client sent nothing.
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
  /** Empty or `0.0.0.0`: all interfaces, with IPv4 and IPv6. */
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** Undefined: without TLS. */
  readonly tls?: TlsSettings | undefined;
}

/** A client whose cipher suite uses CBC or RSA key exchange. */
export interface WeakClient {
  readonly address: string;
  readonly suite: string;
}

/** Times are wall-clock times. */
export interface ListenerCertificate {
  readonly expiresMs: number;
  /** Undefined: there is none. */
  readonly revocationListExpiresMs: number | undefined;
  /** There is a newer certificate that cannot be used. */
  readonly isRefused: boolean;
  /** Those that are connected to the listener, and the last one that left within an hour. */
  readonly weakClients?: Iterable<WeakClient>;
}

export interface ConnectionLimitObserver {
  evicted(): void;
  rejected(host: string): void;
}

export interface ListenerConnections {
  readonly max: number;
  /** The client's address for each open connection. */
  hosts(): readonly string[];
  observe(observer: ConnectionLimitObserver): void;
}

export interface Listener {
  /** The port that is really bound. */
  readonly port: number;
  /** Set on TLS listeners. */
  readonly certificate?: ListenerCertificate | undefined;
  /** Set on listeners that limit their connections themselves. */
  readonly connections?: ListenerConnections;
  /** Stops accepting. Open connections live on. */
  close(): Promise<void>;
}

export interface Network {
  /** Rejects if the address cannot be bound or its keys are unusable. */
  listen(address: ListenerAddress, accept: (socket: Socket) => void): Promise<Listener>;
}
