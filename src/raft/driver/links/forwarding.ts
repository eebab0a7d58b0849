import { assert } from '../../../std/assert.ts';
import type { BrokerId } from '../../../std/brands.ts';
import type { PageLoan } from '../../../std/page-owner.ts';
import type { ForwardChannel, ForwardListener } from '../../forward-channel.ts';
import type { MessagePieces } from '../../transport.ts';
import type { DriverContext } from '../driver-context.ts';
import { Fifo } from '../fifo.ts';
import { cutMessage, sizeOf } from './message-parts.ts';
import type { Peer } from './peer.ts';
import { startPeerMessage, writePeerItem } from './peer-codec.ts';
import type { WireWriter } from './wire.ts';

const ITEM_OVERHEAD_BYTES_MAX = 16;
/** With this multiple of the usual part size, an uncut message is at most half as large as the transport allows. */
const LARGE_PART_FACTOR = 4;

interface Outbox {
  readonly peer: Peer;
  /** The message that this pass is filling. */
  writer: WireWriter | undefined;
  /** The pages of that message. */
  readonly loans: PageLoan[];
  readonly backlog: Fifo<MessagePieces>;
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

  send(to: BrokerId, pieces: readonly Uint8Array[], pages?: PageLoan): boolean {
    const outbox = this.#outboxes.get(to);
    if (outbox === undefined) return false;
    const { messageBytesMax, partBytes } = outbox.peer.sizes;
    const sizeBytes = sizeOf(pieces) + ITEM_OVERHEAD_BYTES_MAX;
    if (sizeBytes > messageBytesMax) return false;
    if (outbox.writer !== undefined && outbox.writer.sizeBytes + sizeBytes > partBytes) this.#seal(outbox);
    outbox.writer ??= startPeerMessage();
    writePeerItem(outbox.writer, { kind: 'forwarded', pieces });
    if (pages !== undefined) outbox.loans.push(pages);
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
    const isUp = link !== undefined;
    if (isUp)
      this.#outboxes.set(brokerId, { peer, writer: undefined, loans: [], backlog: new Fifo(), backlogBytes: 0 });
    if (wasUp || isUp) this.#listener?.linkChanged(brokerId);
  }

  /** Runs in every pass, so also in the one that learns that the transport has room again. */
  flush(): void {
    for (const outbox of this.#outboxes.values()) {
      const { peer, backlog } = outbox;
      this.#seal(outbox);
      for (let next = backlog.peek(); next !== undefined; next = backlog.peek()) {
        const sizeBytes = sizeOf(next);
        if (!peer.forwardWindow.send(next)) break;
        backlog.shift();
        outbox.backlogBytes -= sizeBytes;
      }
    }
  }

  #seal(outbox: Outbox): void {
    if (outbox.writer === undefined) return;
    const { peer, writer, loans } = outbox;
    const { sizeBytes } = writer;
    const message = writer.finish();
    const parts = cutMessage(message, partBytesOf(peer));
    if (loans.length > 0) Object.assign(parts.at(-1)!, { written: releaser(loans.splice(0), message, sizeBytes) });
    for (const part of parts) {
      outbox.backlog.push(part);
      outbox.backlogBytes += sizeOf(part);
    }
    outbox.writer = undefined;
  }
}

/** Reassembling costs the gateway a copy into fresh memory, so parts are larger on a link that has proved to be fast. */
function partBytesOf(peer: Peer): number {
  const { forwardWindow } = peer;
  const usualBytes = peer.partBytesFor(forwardWindow);
  if (forwardWindow.isCongested) return usualBytes;
  return Math.max(usualBytes, Math.min(LARGE_PART_FACTOR * usualBytes, forwardWindow.stepBytes));
}

function releaser(loans: readonly PageLoan[], message: readonly Uint8Array[], sizeBytes: number): () => void {
  return () => {
    assert(sizeOf(message) === sizeBytes, 'A page was returned before its forwarded message was sent');
    for (const loan of loans) loan.release();
  };
}
