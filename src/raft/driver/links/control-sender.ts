/**
 * Sends one control message per peer and pass, with all votes, rejections, heartbeats and requests. Announcements
 * and exceptions are sent as changes, so nothing may be lost while a link is up. Messages that the transport rejects
 * wait here in order, and the link is closed if too many bytes wait.
 *
 * The metadata log shares the channel at a lower priority. It is sent only while little is queued, so a heartbeat waits
 * for at most one of its messages or parts. Acknowledgements and heartbeats trigger the passes that send the rest.
 */

import { CHANNEL } from '../../transport.ts';
import type { DriverContext } from '../driver-context.ts';
import { cutMessage, isPart, sizeOf } from './message-parts.ts';
import type { Peer } from './peer.ts';
import { type PeerItem, writePeerItem } from './peer-codec.ts';

/** Size at which a message is sent before the end of the pass. */
const CONTROL_MESSAGE_BYTES = 256 * 1024;
/** With this much queued on the channel, the metadata log waits. */
const METADATA_QUEUED_BYTES_MAX = 256 * 1024;

export class ControlSender {
  readonly #context: DriverContext;

  constructor(context: DriverContext) {
    this.#context = context;
  }

  /** Adds to this pass's message. Dropped if the link is down. */
  add(peer: Peer, item: PeerItem): void {
    if (peer.link === undefined) return;
    writePeerItem(peer.control, item);
    if (peer.control.sizeBytes >= CONTROL_MESSAGE_BYTES) this.flush(peer);
  }

  flush(peer: Peer): void {
    const message = peer.takeControl();
    if (peer.link === undefined) return;
    if (message !== undefined) {
      this.#context.metrics.controlMessagesSent++;
      for (const part of cutMessage(message, peer.sizes.partBytes)) {
        peer.controlBacklog.push(part);
        peer.controlBacklogBytes += sizeOf(part);
      }
    }
    this.writable(peer);
    if (message !== undefined && peer.controlBacklogBytes > this.#context.config.controlBacklogBytesMax) {
      this.#context.resetLink(peer, 'The peer is not reading control messages');
    }
  }

  hasRoomForMetadata(peer: Peer): boolean {
    return peer.link !== undefined && peer.metadataParts.length === 0 && this.#isQuiet(peer);
  }

  /** Takes a message of the metadata log; only if {@link hasRoomForMetadata}. */
  sendMetadata(peer: Peer, message: readonly Uint8Array[]): void {
    peer.metadataParts.push(...cutMessage(message, peer.sizes.partBytes));
    this.writable(peer);
  }

  writable(peer: Peer): void {
    const { controlBacklog, metadataParts } = peer;
    for (let message = controlBacklog[0]; message !== undefined; message = controlBacklog[0]) {
      // A receiver assembles one message per channel at a time, so the parts of two must not mix.
      if (metadataParts.length > 0 && isPart(message[0]!)) {
        if (!this.#sendFirst(peer, metadataParts)) return;
      } else if (this.#sendFirst(peer, controlBacklog)) peer.controlBacklogBytes -= sizeOf(message);
      else return;
    }
    while (metadataParts.length > 0 && this.#isQuiet(peer)) {
      if (!this.#sendFirst(peer, metadataParts)) return;
    }
  }

  #isQuiet({ brokerId, controlBacklog }: Peer): boolean {
    return (
      controlBacklog.length === 0 &&
      this.#context.transport.queuedBytes(brokerId, CHANNEL.control) < METADATA_QUEUED_BYTES_MAX
    );
  }

  #sendFirst(peer: Peer, queue: (readonly Uint8Array[])[]): boolean {
    if (!this.#context.transport.send(peer.brokerId, CHANNEL.control, queue[0]!)) return false;
    queue.shift();
    return true;
  }
}
