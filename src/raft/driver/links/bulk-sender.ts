/**
 * Sends large requests and responses over the bulk channel, between the pieces of catch-ups, so that they do not delay
 * heartbeats. The receiver does not care which channel a request used.
 */

import type { DriverContext } from '../driver-context.ts';
import { cutMessage, sizeOf } from './message-parts.ts';
import type { Peer } from './peer.ts';
import { type RequestItem, startPeerMessage, writePeerItem } from './peer-codec.ts';

export class BulkSender {
  readonly #context: DriverContext;

  constructor(context: DriverContext) {
    this.#context = context;
  }

  /** False if the item is too large for the peer or the backlog is full. */
  send(peer: Peer, item: RequestItem): boolean {
    const { config } = this.#context;
    const writer = startPeerMessage();
    writePeerItem(writer, item);
    const { sizeBytes } = writer;
    const isBusy = peer.bulkBacklogBytes > 0 && peer.bulkBacklogBytes + sizeBytes > config.controlBacklogBytesMax;
    if (isBusy || sizeBytes > peer.sizes.messageBytesMax) return false;
    for (const part of cutMessage(writer.finish(), peer.sizes.partBytes)) {
      peer.bulkBacklog.push(part);
      peer.bulkBacklogBytes += sizeOf(part);
    }
    this.writable(peer);
    return true;
  }

  writable(peer: Peer): void {
    for (let next = peer.bulkBacklog.peek(); next !== undefined; next = peer.bulkBacklog.peek()) {
      if (!peer.bulkWindow.send(next)) return;
      peer.bulkBacklog.shift();
      peer.bulkBacklogBytes -= sizeOf(next);
    }
  }
}
