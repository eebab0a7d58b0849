import type { BrokerId } from '../std/brands.ts';
import type { PageLoan } from '../std/page-owner.ts';

export interface ForwardListener {
  /** The listener owns the bytes. */
  message(from: BrokerId, bytes: Uint8Array): void;
  /** The link went down or came up. Whatever was sent before and has not arrived is lost. */
  linkChanged(peer: BrokerId): void;
}

/**
 * Carries a gateway's messages to other brokers, in order. It has its own connections, so that it delays neither votes
 * nor log entries. Its queue is unbounded: the sender must limit it.
 */
export interface ForwardChannel {
  /** Messages that arrive before this call are dropped. */
  listen(listener: ForwardListener): void;
  /** The brokers whose link is up, registered or not. */
  linkedPeers(): Iterable<BrokerId>;
  /**
   * False if the link is down, or the message is larger than any entry. The `pages` that hold the pieces are
   * released once the message is sent.
   */
  send(to: BrokerId, pieces: readonly Uint8Array[], pages?: PageLoan): boolean;
  /** Bytes that wait because the peer does not take them. */
  backlogBytes(to: BrokerId): number;
  /** How much more the link takes without making later messages wait for long. */
  roomBytes(to: BrokerId): number;
  /** Messages have lately been queuing up in the network. */
  isCongested(to: BrokerId): boolean;
}
