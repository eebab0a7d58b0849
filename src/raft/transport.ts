/**
 * What carries messages between brokers: one link per pair of brokers, with four ordered, reliable channels. Over gRPC in production
 * (grpc-transport.ts), over virtual time in the simulator.
 *
 * A link is up only after both sides proved cluster id, broker id, store id, session and protocol version. Within one life of a link, messages of a
 * channel arrive in order, all, once; whatever was in flight when a link goes down is lost. Both sides see every change of life: linkDown before the next linkUp.
 */
import type { BrokerId } from '../std/brands.ts';

/**
 * control: liveness, votes, acknowledgements, small requests, the metadata log. append: entries of partitions.
 * bulk: catch-up.
 * forward: client requests that a gateway passes to partition leaders (see {@link LinkInfo.canForward}).
 */
export const CHANNEL = { control: 0, append: 1, bulk: 2, forward: 3 } as const;
export type Channel = (typeof CHANNEL)[keyof typeof CHANNEL];

/** Largest message that a transport takes. */
export const MESSAGE_BYTES_MAX = 16 * 2 ** 20;

/** The bytes of a message, one piece behind the other. */
export interface MessagePieces extends ReadonlyArray<Uint8Array> {
  /** CRC-32C of all of them, where it is known without reading them again. */
  readonly checksum?: number;
}

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

export function isSamePlace(a: HostPort, b: HostPort): boolean {
  return a.host === b.host && a.port === b.port;
}

/** An address under a name that has a meaning for the layers above. */
export interface NamedAddress extends HostPort {
  readonly name: string;
}

export interface PeerAddress extends HostPort {
  readonly brokerId: BrokerId;
  /** Where else the peer may be, tried in turn while it is not found: a peer is known by the store that it proves, not by its address. Without repetitions. */
  readonly others?: readonly HostPort[];
}

export interface LinkInfo {
  readonly brokerId: BrokerId;
  /** Hex. */
  readonly storeId: string;
  /** The peer's start counter: grows with each start of its process. */
  readonly session: number;
  /** Where the peer's WAL ended at this start. Undefined: its version neither tells nor understands WAL positions. */
  readonly openedLsn?: number | undefined;
  /** The highest feature level that the peer knows. */
  readonly featureLevel: number;
  /** Where clients reach the peer; undefined if it did not say. */
  readonly clientAddresses?: readonly NamedAddress[] | undefined;
  /** Over mutual TLS. */
  readonly isEncrypted?: boolean;
  /** The link has the forward channel. Without it, `send` on that channel returns false. */
  readonly canForward?: boolean;
}

/**
 * refused: the peer's process is dead: at each of its addresses nothing listens, or a proxy reports it as unavailable.
 * broken: the connection ended. rejected: its identity does not fit (the log has the reason).
 */
export type LinkDownReason = 'refused' | 'broken' | 'rejected';

export interface TransportHandlers {
  linkUp(peer: LinkInfo): void;
  /**
   * Called when what is known of a peer changes: `broken` when its link ends, then `refused` once its port is found dead, `rejected` when it turns out to be somebody else.
   * Also called for a peer that was never up when a connection attempt is refused (then with `refused`), so that dead peers are known as dead at once.
   */
  linkDown(peer: BrokerId, reason: LinkDownReason): void;
  /**
   * One message, encoded by raft/peer-codec. `bytes` is the receiver's to keep. With a `checksum` it is not known yet whether they arrived as they were sent: whoever reads them compares their CRC-32C before
   * anything of them is used. So entries, whose checksums are needed anyway, are read once.
   */
  message(peer: BrokerId, channel: Channel, bytes: Uint8Array, checksum?: number): void;
}

export interface Transport {
  /** Set once before start. */
  handlers: TransportHandlers;
  /** Largest message; {@link MESSAGE_BYTES_MAX} if it does not say. Larger ones leave in parts (message-parts.ts). */
  readonly messageBytesMax?: number;
  start(): Promise<void>;
  /** Peers to have links with; dials new ones, closes links to removed ones. */
  setPeers(peers: readonly PeerAddress[]): void;
  isUp(peer: BrokerId): boolean;
  /**
   * Queues a message given in pieces (they must not change until it left). False: link down or the channel's budget of bytes in flight is used up, nothing was queued.
   * {@link writable} says when to try again.
   */
  send(peer: BrokerId, channel: Channel, pieces: MessagePieces): boolean;
  /** Bytes queued and not yet handed to the network. */
  queuedBytes(peer: BrokerId, channel: Channel): number;
  /** Called when a channel that refused a message has room again. */
  onWritable: (peer: BrokerId, channel: Channel) => void;
  /** Ends the life of a link (linkDown with `broken` follows, not before this returns) because what came over it was not a message, or failed its checksum. Dialed again. */
  reset(peer: BrokerId, reason: string): void;
  close(): Promise<void>;
}
