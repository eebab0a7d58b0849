/**
 * Limits what is on its way through one channel to what the channel delivers in {@link QUEUE_MS}. Sockets and routers
 * would accept many seconds of a slow link's traffic, and whatever is sent next would wait behind it.
 *
 * Now and then the sender asks for a receipt, which the peer returns as soon as it has read that far. Unlike an
 * acknowledgement, a receipt waits for no disk.
 */
import type { MessagePieces } from '../../transport.ts';
import { Fifo } from '../fifo.ts';
import { sizeOf } from './message-parts.ts';

const QUEUE_MS = 400;
export const WINDOW_BYTES_MIN = 128 * 1024;
const WINDOW_BYTES_MAX = 64 * 2 ** 20;
/** The window grows to at most this multiple of what has been in flight. */
const GROWTH = 4;
const RECEIPTS_PER_WINDOW = 4;
/** A channel counts as congested for this long after it was last full. */
const CONGESTED_MS = 2_000;

export interface WindowChannel {
  nowMs(): number;
  /** These return false if the transport has no room. */
  send(message: MessagePieces): boolean;
  requestReceipt(): boolean;
}

interface AwaitedReceipt {
  readonly requestedMs: number;
  readonly sentBytes: number;
  readonly inFlightBytes: number;
}

export class SendWindow {
  readonly #channel: WindowChannel;
  readonly #awaited = new Fifo<AwaitedReceipt>();
  #limitBytes = WINDOW_BYTES_MIN;
  #sentBytes = 0;
  #deliveredBytes = 0;
  #deliveredMs = Number.NEGATIVE_INFINITY;
  #fullMs = Number.NEGATIVE_INFINITY;

  constructor(channel: WindowChannel) {
    this.#channel = channel;
  }

  /** The total that receipts have confirmed. */
  get deliveredBytes(): number {
    return this.#deliveredBytes;
  }

  /** When the last receipt arrived. */
  get deliveredMs(): number {
    return this.#deliveredMs;
  }

  get inFlightBytes(): number {
    return this.#sentBytes - this.#deliveredBytes;
  }

  /** How long the oldest receipt has been awaited. */
  get waitMs(): number {
    const oldest = this.#awaited.peek();
    return oldest === undefined ? 0 : this.#channel.nowMs() - oldest.requestedMs;
  }

  /** One message may exceed it. A late receipt closes a large window, because the link may just have slowed down. */
  get roomBytes(): number {
    const limitBytes = this.waitMs > QUEUE_MS ? WINDOW_BYTES_MIN : this.#limitBytes;
    return Math.max(0, limitBytes - this.inFlightBytes);
  }

  /** The bytes between two requests for a receipt. */
  get stepBytes(): number {
    return Math.floor(this.#limitBytes / RECEIPTS_PER_WINDOW);
  }

  /** Messages are queuing up in the network right now. */
  get isFull(): boolean {
    return this.inFlightBytes >= WINDOW_BYTES_MIN && this.waitMs > QUEUE_MS / 2;
  }

  get isCongested(): boolean {
    return this.isFull || this.#channel.nowMs() - this.#fullMs < CONGESTED_MS;
  }

  /** Sends even without room, which is for the caller to check. False if the transport rejects the message. */
  send(message: MessagePieces): boolean {
    // The transport may release the message's pages.
    const sizeBytes = sizeOf(message);
    if (!this.#channel.send(message)) return false;
    this.#sentBytes += sizeBytes;
    this.flush();
    return true;
  }

  /** Requests a receipt if one is due. Call in every pass, because the transport may have rejected the last request. */
  flush(): void {
    const last = this.#awaited.last();
    const newBytes = this.#sentBytes - (last?.sentBytes ?? this.#deliveredBytes);
    if (newBytes < WINDOW_BYTES_MIN / RECEIPTS_PER_WINDOW) return;
    const sinceMs = this.#channel.nowMs() - (last?.requestedMs ?? this.#deliveredMs);
    if (newBytes >= this.stepBytes || sinceMs >= QUEUE_MS / RECEIPTS_PER_WINDOW) this.requestReceipt();
  }

  requestReceipt(): void {
    if (!this.#channel.requestReceipt()) return;
    const { inFlightBytes } = this;
    this.#awaited.push({ requestedMs: this.#channel.nowMs(), sentBytes: this.#sentBytes, inFlightBytes });
  }

  /** Receipts arrive in the order of their requests. */
  receiptArrived(): void {
    const nowMs = this.#channel.nowMs();
    if (this.isFull) this.#fullMs = nowMs;
    const receipt = this.#awaited.shift();
    if (receipt === undefined) return;
    this.#deliveredBytes = receipt.sentBytes;
    this.#deliveredMs = nowMs;
    const tookMs = nowMs - receipt.requestedMs;
    const fittingBytes = receipt.inFlightBytes * Math.min(GROWTH, QUEUE_MS / Math.max(1, tookMs));
    // A timely receipt for a few bytes does not show that the link could carry no more.
    const floorBytes = tookMs <= QUEUE_MS ? this.#limitBytes : WINDOW_BYTES_MIN;
    this.#limitBytes = Math.min(WINDOW_BYTES_MAX, Math.max(floorBytes, Math.floor(fittingBytes)));
  }

  /** The link went down or came up, and nothing is in flight. */
  reset(): void {
    this.#awaited.clear();
    this.#sentBytes = this.#deliveredBytes;
    this.#limitBytes = WINDOW_BYTES_MIN;
  }
}
