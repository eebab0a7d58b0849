/**
 * One attempt to dial a link: opens the streams, exchanges handshakes on each, and confirms. It either succeeds with
 * all of them or leaves none open.
 */

import { create } from '@bufbuild/protobuf';
import { assert } from '../../std/assert.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import type { HostPort, PeerAddress } from '../transport.ts';
import type { ChannelStream } from './channel-stream.ts';
import { handshakeFrame, type IncomingFrame, isPayload } from './frame-codec.ts';
import {
  encodeHandshake,
  encodeRefusal,
  type HandshakePolicy,
  isSameStart,
  noteStart,
  type PeerIdentity,
  peerIdentity,
  type Refusal,
  refusalCode,
  refuseHandshake,
} from './handshake.ts';
import { FIRST_STREAMS, LINK_STREAMS, pairStreams, type StreamPair } from './link-streams.ts';
import { ConfirmationSchema, type Handshake } from './peer_pb.ts';

export type DialOutcome =
  /** The streams, by channel, are paused or have nothing to read yet; the caller owns them. */
  | { readonly kind: 'established'; readonly peer: PeerIdentity; readonly pairs: readonly StreamPair[] }
  | { readonly kind: 'refused'; readonly by: 'peer' | 'self'; readonly refusal: Refusal }
  | { readonly kind: 'failed'; readonly reason: string }
  /** The disk failed while the peer's start was noted. */
  | { readonly kind: 'fatal'; readonly error: unknown };

export interface DialContext {
  readonly policy: HandshakePolicy;
  readonly timers: Timers;
  readonly handshakeTimeoutMs: number;
  openStream(address: HostPort, number: number): ChannelStream;
}

export class LinkDialer {
  readonly #context: DialContext;
  readonly #target: PeerAddress;
  readonly #nonce: Uint8Array;
  readonly #done: (outcome: DialOutcome) => void;
  readonly #streams: ChannelStream[] = [];
  readonly #timer: TimerHandle;
  /** By stream. */
  readonly #accepted = new Map<number, PeerIdentity>();
  #finished = false;

  /** `done` is called once, never from within the constructor, and not after {@link cancel}. `nonce` is random. */
  constructor(context: DialContext, target: PeerAddress, nonce: Uint8Array, done: (outcome: DialOutcome) => void) {
    this.#context = context;
    this.#target = target;
    this.#nonce = nonce;
    this.#done = done;
    this.#timer = context.timers.after(context.handshakeTimeoutMs, () => {
      this.#finish({ kind: 'failed', reason: 'The handshake took too long' });
    });
    this.#open(FIRST_STREAMS);
  }

  cancel(): void {
    if (this.#finished) return;
    this.#finished = true;
    this.#timer.cancel();
    for (const stream of this.#streams) stream.destroy();
  }

  /** Opens further streams until there are `count`. */
  #open(count: number): void {
    const { policy, openStream } = this.#context;
    for (let number = this.#streams.length; number < count; number++) {
      const stream = openStream(this.#target, number);
      this.#streams.push(stream);
      stream.onEnd = (reason) => this.#finish({ kind: 'failed', reason });
      stream.onFrame = (frame) => this.#answered(number, stream, frame);
      stream.write(encodeHandshake(policy.local, this.#target.brokerId, this.#nonce, number));
    }
  }

  #answered(number: number, stream: ChannelStream, frame: IncomingFrame): void {
    stream.onFrame = () =>
      this.#finish({ kind: 'failed', reason: 'The peer sent a message before its handshake was confirmed' });
    if (!isPayload(frame) && frame.content.case === 'refusal') {
      const { code, reason } = frame.content.value;
      this.#finish({ kind: 'refused', by: 'peer', refusal: { code: refusalCode(code), reason } });
    } else if (!isPayload(frame) && frame.content.case === 'handshake') {
      this.#examine(number, stream, frame.content.value);
    } else {
      this.#finish({ kind: 'failed', reason: 'The peer did not begin with a handshake' });
    }
  }

  #examine(number: number, stream: ChannelStream, handshake: Handshake): void {
    const expected = { brokerId: this.#target.brokerId, linkNonce: this.#nonce, stream: number };
    const peer = peerIdentity(handshake);
    const examined = (refusal: Refusal | undefined): void => {
      if (this.#finished) return;
      if (refusal !== undefined) {
        // Send it on every stream, because the peer may see any of them end first.
        for (const each of this.#streams) each.part(encodeRefusal(refusal));
        this.#finish({ kind: 'refused', by: 'self', refusal });
        return;
      }
      stream.trust();
      this.#accept(number, peer);
    };
    const refusal = refuseHandshake(this.#context.policy, handshake, expected);
    if (refusal !== undefined) return examined(refusal);
    noteStart(this.#context.policy, peer).then(examined, (error: unknown) => this.#finish({ kind: 'fatal', error }));
  }

  #accept(number: number, peer: PeerIdentity): void {
    assert(!this.#accepted.has(number), 'A stream is accepted once');
    this.#accepted.set(number, peer);
    if (this.#accepted.size < this.#streams.length) return;
    for (const other of this.#accepted.values()) {
      if (!isSameStart(other, peer)) {
        this.#finish({ kind: 'failed', reason: 'The streams reached different processes' });
        return;
      }
    }
    if (this.#streams.length < LINK_STREAMS) {
      this.#open(LINK_STREAMS);
      return;
    }
    this.#finished = true;
    this.#timer.cancel();
    for (const stream of this.#streams) {
      stream.write(handshakeFrame({ case: 'confirmation', value: create(ConfirmationSchema) }));
    }
    this.#done({ kind: 'established', peer, pairs: pairStreams(this.#streams, 'dialer') });
  }

  #finish(outcome: DialOutcome): void {
    if (this.#finished) return;
    this.cancel();
    this.#done(outcome);
  }
}
