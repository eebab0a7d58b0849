import type { BrokerId } from '../../std/brands.ts';
import type { ForwardChannel, ForwardListener } from '../forward-channel.ts';
import type { DriverContext } from './driver-context.ts';
import { Fifo } from './fifo.ts';
import { cutMessage, sizeOf } from './message-parts.ts';
import type { Peer } from './peer.ts';
import { startPeerMessage, writePeerItem } from './peer-codec.ts';
import type { WireWriter } from './wire.ts';

const ITEM_OVERHEAD_BYTES_MAX = 16;

interface Outbox {
  readonly peer: Peer;
  /** The message that this pass is filling. */
  writer: WireWriter | undefined;
  readonly backlog: Fifo<readonly Uint8Array[]>;
  backlogBytes: number;
}

/** The driver's {@link ForwardChannel}: everything for one peer leaves in one message at the end of a pass. */
export class Forwarding implements ForwardChannel {
  readonly #context: DriverContext;
  readonly #outboxes = new Map<BrokerId, Outbox>();
  #listener: ForwardListener | undefined;

  constructor(context: DriverContext) {
    this.#context = context;
  }

  listen(listener: ForwardListener): void {
    this.#listener = listener;
  }

  linkedPeers(): Iterable<BrokerId> {
    return this.#outboxes.keys();
  }

  send(to: BrokerId, pieces: readonly Uint8Array[]): boolean {
    const outbox = this.#outboxes.get(to);
    if (outbox === undefined) return false;
    const { messageBytesMax, partBytes } = outbox.peer.sizes;
    const sizeBytes = sizeOf(pieces) + ITEM_OVERHEAD_BYTES_MAX;
    if (sizeBytes > messageBytesMax) return false;
    if (outbox.writer !== undefined && outbox.writer.sizeBytes + sizeBytes > partBytes) this.#seal(outbox);
    outbox.writer ??= startPeerMessage();
    writePeerItem(outbox.writer, { kind: 'forwarded', pieces });
    this.#context.schedule();
    return true;
  }

  backlogBytes(to: BrokerId): number {
    const outbox = this.#outboxes.get(to);
    return outbox === undefined ? 0 : outbox.backlogBytes + (outbox.writer?.sizeBytes ?? 0);
  }

  roomBytes(to: BrokerId): number {
    const window = this.#outboxes.get(to)?.peer.forwardWindow;
    return window === undefined ? Number.POSITIVE_INFINITY : Math.max(0, window.roomBytes - this.backlogBytes(to));
  }

  isCongested(to: BrokerId): boolean {
    return this.#outboxes.get(to)?.peer.forwardWindow.isCongested === true;
  }

  received(peer: Peer, bytes: Uint8Array): void {
    this.#listener?.message(peer.brokerId, bytes);
  }

  linkChanged(peer: Peer): void {
    const { brokerId, link } = peer;
    const wasUp = this.#outboxes.delete(brokerId);
    const isUp = link?.canForward === true;
    if (isUp) this.#outboxes.set(brokerId, { peer, writer: undefined, backlog: new Fifo(), backlogBytes: 0 });
    if (wasUp || isUp) this.#listener?.linkChanged(brokerId);
  }

  /** Runs in every pass, so also in the one that learns that the transport has room again. */
  flush(): void {
    for (const outbox of this.#outboxes.values()) {
      const { peer, backlog } = outbox;
      this.#seal(outbox);
      for (let next = backlog.peek(); next !== undefined; next = backlog.peek()) {
        if (!peer.forwardWindow.send(next)) break;
        backlog.shift();
        outbox.backlogBytes -= sizeOf(next);
      }
    }
  }

  #seal(outbox: Outbox): void {
    if (outbox.writer === undefined) return;
    const { peer } = outbox;
    for (const part of cutMessage(outbox.writer.finish(), peer.partBytesFor(peer.forwardWindow))) {
      outbox.backlog.push(part);
      outbox.backlogBytes += sizeOf(part);
    }
    outbox.writer = undefined;
  }
}
