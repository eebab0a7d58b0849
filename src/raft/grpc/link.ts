/** An established link. Each channel has a budget of queued bytes, and the link ends when any stream does. */
import { assert } from '../../std/assert.ts';
import { CHANNEL, type Channel, type LinkInfo, MESSAGE_BYTES_MAX, type MessagePieces } from '../transport.ts';
import type { ChannelStream } from './channel-stream.ts';
import { isPayload } from './frame-codec.ts';
import type { StreamPair } from './link-streams.ts';

/** The queue limit of each channel, in bytes. An empty queue accepts one message of any size. */
export type ChannelBudgets = readonly [control: number, append: number, bulk: number, forward: number];

export interface LinkEvents {
  /** See {@link TransportHandlers.message}. */
  message(channel: Channel, bytes: Uint8Array, checksum?: number): void;
  /** A channel that refused a message has room again. */
  writable(channel: Channel): void;
  /** Once, unless {@link Link.close} came first. */
  ended(reason: string): void;
}

interface LinkChannel extends StreamPair {
  readonly budgetBytes: number;
  queuedBytes: number;
  refused: boolean;
}

export class Link {
  readonly peer: LinkInfo;
  readonly #channels: readonly LinkChannel[];
  readonly #events: LinkEvents;
  #open = true;

  /** `pairs` is indexed by channel. Frames are read only after {@link start}. */
  constructor(peer: LinkInfo, pairs: readonly StreamPair[], budgets: ChannelBudgets, events: LinkEvents) {
    this.peer = peer;
    this.#events = events;
    this.#channels = pairs.map((pair) => ({
      ...pair,
      budgetBytes: budgets[pair.channel],
      queuedBytes: 0,
      refused: false,
    }));
    for (const { channel, incoming, outgoing } of pairs) {
      for (const stream of [incoming, outgoing]) {
        assert(!stream.ended, 'A link needs open streams');
        stream.onEnd = (reason) => this.#end(reason);
      }
      outgoing.onFrame = () => this.#end('The peer sent a message in the wrong direction of a one-way stream');
      incoming.onFrame = (frame) => {
        if (!this.#open) return;
        if (isPayload(frame)) events.message(channel, frame);
        else this.#end('The peer sent a handshake frame on an established link');
      };
      if (channel === CHANNEL.append) {
        incoming.onUncheckedPayload = (bytes, checksum) => {
          if (this.#open) events.message(channel, bytes, checksum);
        };
      }
    }
  }

  get isOpen(): boolean {
    return this.#open;
  }

  start(): void {
    for (const stream of this.#streams()) stream.resume();
  }

  send(channel: Channel, pieces: MessagePieces): boolean {
    if (!this.#open) return false;
    const state = this.#channels[channel]!;
    let length = 0;
    for (const piece of pieces) length += piece.length;
    assert(length <= MESSAGE_BYTES_MAX, `A message of ${length} bytes is above the limit of ${MESSAGE_BYTES_MAX}`);
    if (state.queuedBytes > 0 && state.queuedBytes + length > state.budgetBytes) {
      state.refused = true;
      return false;
    }
    state.queuedBytes += length;
    state.outgoing.write(pieces, () => {
      pieces.written?.();
      state.queuedBytes -= length;
      // Wait until half empty. Otherwise the sender would be woken for one message at a time.
      if (state.refused && state.queuedBytes <= state.budgetBytes / 2) {
        state.refused = false;
        this.#events.writable(channel);
      }
    });
    return true;
  }

  queuedBytes(channel: Channel): number {
    return this.#channels[channel]!.queuedBytes;
  }

  /** Ends it without an event. */
  close(): void {
    if (!this.#open) return;
    this.#open = false;
    for (const stream of this.#streams()) stream.destroy();
  }

  #streams(): ChannelStream[] {
    return this.#channels.flatMap(({ incoming, outgoing }) => [incoming, outgoing]);
  }

  #end(reason: string): void {
    if (!this.#open) return;
    this.close();
    this.#events.ended(reason);
  }
}
