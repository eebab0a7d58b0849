/**
 * Turns incoming streams into links: checks each handshake, groups the streams by nonce, and waits for their
 * confirmations. Streams without a handshake are limited, and each peer has at most one pending link.
 */
import type { BrokerId } from '../../std/brands.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import { toHex } from '../../std/hex.ts';
import type { ChannelStream } from './channel-stream.ts';
import { type IncomingFrame, isPayload } from './frame-codec.ts';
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
import { LINK_STREAMS, pairStreams, type StreamPair } from './link-streams.ts';
import type { Handshake } from './peer_pb.ts';

/** Limits the streams without an accepted handshake. Further ones are dropped. */
const GREETING_STREAMS_MAX = 256;

export interface AcceptContext {
  readonly policy: HandshakePolicy;
  readonly timers: Timers;
  readonly handshakeTimeoutMs: number;
  /** Confirmed streams, by channel, paused; the callee owns them. */
  established(peer: PeerIdentity, pairs: readonly StreamPair[]): void;
  /** `by` is the side that rejected the link. `peer` is only the id that the other side claims. */
  refused(peer: BrokerId, by: 'peer' | 'self', refusal: Refusal): void;
  /** The disk failed while a peer's start was noted. */
  fatal(error: unknown): void;
}

interface PendingLink {
  readonly peer: PeerIdentity;
  readonly nonce: string;
  readonly streams: (ChannelStream | undefined)[];
  readonly confirmed: Set<number>;
  readonly timer: TimerHandle;
  /** The peer's start is recorded durably. None of its messages may count before that. */
  isNoted: boolean;
}

export class LinkAcceptor {
  readonly #context: AcceptContext;
  readonly #greeting = new Map<ChannelStream, TimerHandle>();
  readonly #pending = new Map<BrokerId, PendingLink>();
  #closed = false;

  constructor(context: AcceptContext) {
    this.#context = context;
  }

  take(stream: ChannelStream): void {
    if (this.#closed || this.#greeting.size >= GREETING_STREAMS_MAX) {
      stream.destroy();
      return;
    }
    const timer = this.#context.timers.after(this.#context.handshakeTimeoutMs, () => this.#drop(stream));
    this.#greeting.set(stream, timer);
    stream.onEnd = () => this.#drop(stream);
    stream.onFrame = (frame) => this.#greeted(stream, frame);
  }

  /** Drops the peer's pending link. */
  forget(peer: BrokerId): void {
    const pending = this.#pending.get(peer);
    if (pending !== undefined) this.#abandon(pending);
  }

  close(): void {
    this.#closed = true;
    for (const stream of [...this.#greeting.keys()]) this.#drop(stream);
    for (const pending of [...this.#pending.values()]) this.#abandon(pending);
  }

  #drop(stream: ChannelStream): void {
    this.#greeting.get(stream)?.cancel();
    this.#greeting.delete(stream);
    stream.destroy();
  }

  #greeted(stream: ChannelStream, frame: IncomingFrame): void {
    // Nothing may follow the handshake before it was answered.
    stream.onFrame = () => this.#drop(stream);
    if (isPayload(frame) || frame.content.case !== 'handshake') {
      this.#drop(stream);
      return;
    }
    this.#greeting.get(stream)?.cancel();
    this.#greeting.delete(stream);
    this.#examine(stream, frame.content.value);
  }

  #examine(stream: ChannelStream, handshake: Handshake): void {
    const { policy } = this.#context;
    const peer = peerIdentity(handshake);
    const refusal = refuseHandshake(policy, handshake) ?? policy.refuseCertificate(peer.brokerId, stream.certificate);
    if (refusal !== undefined) {
      stream.part(encodeRefusal(refusal));
      this.#context.refused(peer.brokerId, 'self', refusal);
      return;
    }
    const pending = this.#pendingFor(peer, toHex(handshake.linkNonce));
    const number = handshake.stream;
    if (pending.streams[number] !== undefined || !isSameStart(pending.peer, peer)) {
      stream.destroy();
      this.#abandon(pending);
      return;
    }
    pending.streams[number] = stream;
    stream.trust();
    stream.onEnd = () => this.#abandon(pending);
    stream.onFrame = (frame) => this.#answered(pending, number, frame);
    stream.write(encodeHandshake(this.#context.policy.local, peer.brokerId, handshake.linkNonce, number));
  }

  /** The newest nonce wins. A dialer makes one attempt at a time, so an older one is dead. */
  #pendingFor(peer: PeerIdentity, nonce: string): PendingLink {
    const existing = this.#pending.get(peer.brokerId);
    if (existing?.nonce === nonce) return existing;
    if (existing !== undefined) this.#abandon(existing);
    const timer = this.#context.timers.after(this.#context.handshakeTimeoutMs, () => this.#abandon(pending));
    const pending: PendingLink = {
      peer,
      nonce,
      streams: new Array(LINK_STREAMS).fill(undefined),
      confirmed: new Set(),
      timer,
      isNoted: false,
    };
    this.#pending.set(peer.brokerId, pending);
    // Runs in parallel with the dialer recording this broker's start.
    noteStart(this.#context.policy, peer).then(
      (refusal) => this.#noted(pending, refusal),
      (error: unknown) => this.#context.fatal(error),
    );
    return pending;
  }

  #noted(pending: PendingLink, refusal: Refusal | undefined): void {
    if (this.#pending.get(pending.peer.brokerId) !== pending) return;
    if (refusal === undefined) {
      pending.isNoted = true;
      this.#establishIfDone(pending);
      return;
    }
    for (const stream of pending.streams) stream?.part(encodeRefusal(refusal));
    this.#abandon(pending);
    this.#context.refused(pending.peer.brokerId, 'self', refusal);
  }

  #answered(pending: PendingLink, number: number, frame: IncomingFrame): void {
    if (!isPayload(frame) && frame.content.case === 'refusal') {
      const { code, reason } = frame.content.value;
      this.#abandon(pending);
      this.#context.refused(pending.peer.brokerId, 'peer', { code: refusalCode(code), reason });
      return;
    }
    if (isPayload(frame) || frame.content.case !== 'confirmation' || pending.confirmed.has(number)) {
      this.#abandon(pending);
      return;
    }
    // The dialer may send before its other connections' confirmations arrive, so pause until the link is up.
    pending.streams[number]?.pause();
    pending.confirmed.add(number);
    this.#establishIfDone(pending);
  }

  #establishIfDone(pending: PendingLink): void {
    if (!pending.isNoted || pending.confirmed.size < pending.streams.length) return;
    pending.timer.cancel();
    this.#pending.delete(pending.peer.brokerId);
    this.#context.established(pending.peer, pairStreams(pending.streams as ChannelStream[], 'acceptor'));
  }

  #abandon(pending: PendingLink): void {
    pending.timer.cancel();
    if (this.#pending.get(pending.peer.brokerId) === pending) this.#pending.delete(pending.peer.brokerId);
    for (const stream of pending.streams) stream?.destroy();
  }
}
