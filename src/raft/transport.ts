/**
 * Carries messages between brokers, over gRPC (grpc/grpc-transport.ts) or in the simulator. Each pair of brokers has
 * one link with four channels.
 *
 * A link is up only after both sides have verified cluster id, broker id, store id, session and protocol version. While
 * it is up, each channel delivers every message once and in order. Messages in flight are lost when it goes down. Both
 * sides always get linkDown before the next linkUp.
 */
import type { BrokerId } from '../std/brands.ts';

/**
 * control: liveness, votes, small requests, the metadata log. append: partitions' entries and acknowledgements.
 * bulk: catch-up.
 * forward: client requests that a gateway passes to partition leaders.
 */
export const CHANNEL = { control: 0, append: 1, bulk: 2, forward: 3 } as const;
export type Channel = (typeof CHANNEL)[keyof typeof CHANNEL];

/** The largest message that a transport accepts. */
export const MESSAGE_BYTES_MAX = 16 * 2 ** 20;

/** The bytes of a message, as consecutive pieces. */
export interface MessagePieces extends ReadonlyArray<Uint8Array> {
  /** CRC-32C of all of them, where it is known without reading them again. */
  readonly checksum?: number;
  /** Called when the transport has no more use for them, possibly within `send`. A lost link may never call it. */
  readonly written?: () => void;
}

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

export function isSamePlace(a: HostPort, b: HostPort): boolean {
  return a.host === b.host && a.port === b.port;
}

/** The name is meaningful only to higher layers. */
export interface NamedAddress extends HostPort {
  readonly name: string;
}

export interface PeerAddress extends HostPort {
  readonly brokerId: BrokerId;
  /** Further distinct addresses, tried in turn. The handshake identifies a peer, not its address. */
  readonly others?: readonly HostPort[];
}

export interface LinkInfo {
  readonly brokerId: BrokerId;
  /** Hex. */
  readonly storeId: string;
  /** The peer's start counter: grows with each start of its process. */
  readonly session: number;
  /** Where the peer's WAL ended at this start. */
  readonly openedLsn?: number | undefined;
  /** The highest feature level that the peer knows. */
  readonly featureLevel: number;
  /** Where clients reach the peer; undefined if it did not say. */
  readonly clientAddresses?: readonly NamedAddress[] | undefined;
  /** Over mutual TLS. */
  readonly isEncrypted?: boolean;
}

/**
 * refused: the peer's process is dead: at each of its addresses nothing listens, or a proxy reports it as unavailable.
 * broken: the connection ended. rejected: its identity does not fit (the log has the reason).
 */
export type LinkDownReason = 'refused' | 'broken' | 'rejected';

export interface TransportHandlers {
  linkUp(peer: LinkInfo): void;
  /**
   * Called whenever the reason changes, e.g. `broken` and then `refused`. A peer that was never up is reported as
   * `refused` too, so that it is known to be dead immediately.
   */
  linkDown(peer: BrokerId, reason: LinkDownReason): void;
  /**
   * One message (driver/links/peer-codec.ts). The receiver owns `bytes`. If `checksum` is set, the receiver must verify that
   * CRC-32C before using them. Entries need their own checksums anyway, so this way they are read only once.
   */
  message(peer: BrokerId, channel: Channel, bytes: Uint8Array, checksum?: number): void;
}

export interface Transport {
  /** Set once before start. */
  handlers: TransportHandlers;
  /** Defaults to {@link MESSAGE_BYTES_MAX}. Larger messages are split (driver/links/message-parts.ts). */
  readonly messageBytesMax?: number;
  start(): Promise<void>;
  /** Peers to have links with; dials new ones, closes links to removed ones. */
  setPeers(peers: readonly PeerAddress[]): void;
  isUp(peer: BrokerId): boolean;
  /**
   * Queues a message, whose pieces must not change until they are sent. Returns false and queues nothing if the link is
   * down or the channel's queue is full. {@link onWritable} says when to retry.
   */
  send(peer: BrokerId, channel: Channel, pieces: MessagePieces): boolean;
  /** Bytes queued and not yet handed to the network. */
  queuedBytes(peer: BrokerId, channel: Channel): number;
  /** Called when a channel that refused a message has room again. */
  onWritable: (peer: BrokerId, channel: Channel) => void;
  /** Closes a faulty link, which is then dialed again. linkDown with `broken` follows, never synchronously. */
  reset(peer: BrokerId, reason: string): void;
  close(): Promise<void>;
}
