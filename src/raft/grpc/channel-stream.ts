/** One gRPC stream of a link, with the same interface on the dialing and the accepting side. */
import type { X509Certificate } from 'node:crypto';
import { assert } from '../../std/assert.ts';
import { MESSAGE_BYTES_MAX } from '../transport.ts';
import {
  decodeFrame,
  encodeFrame,
  encodePayload,
  FRAME_OVERHEAD_BYTES_MAX,
  type IncomingFrame,
  isPieces,
  type OutgoingFrame,
  openPayload,
} from './frame-codec.ts';
import type { PeerCall } from './peer-call.ts';

export class ChannelStream {
  readonly #call: PeerCall;
  #ended = false;
  /** Set by the stream's current owner. */
  onFrame: (frame: IncomingFrame) => void = () => {};
  /** If set, receives payloads instead of {@link onFrame}, and must verify their CRC-32C against `checksum`. */
  onUncheckedPayload: ((bytes: Uint8Array, checksum: number) => void) | undefined;
  /** Called once, unless {@link destroy} came first. */
  onEnd: (reason: string) => void = () => {};

  constructor(call: PeerCall) {
    this.#call = call;
    call.onMessage = (message) => this.#received(message);
    call.onEnd = ({ details }) => this.#end(details === '' ? 'The peer ended the stream' : details);
  }

  get ended(): boolean {
    return this.#ended;
  }

  /** The peer's certificate; undefined without TLS. */
  get certificate(): X509Certificate | undefined {
    return this.#call.certificate;
  }

  /** Raises the message size limit once the peer's handshake is accepted. */
  trust(): void {
    this.#call.messageBytesMax = MESSAGE_BYTES_MAX + FRAME_OVERHEAD_BYTES_MAX;
  }

  /** `written` is called when the bytes were handed to the network; never after the end of the stream. */
  write(frame: OutgoingFrame, written?: () => void): void {
    assert(!this.#ended, 'Cannot write to a closed stream');
    this.#call.send(isPieces(frame) ? encodePayload(frame) : [encodeFrame(frame)], () => {
      if (!this.#ended) written?.();
    });
  }

  /** Stops reading; frames stay in order for {@link resume}. */
  pause(): void {
    this.#call.pause();
  }

  resume(): void {
    this.#call.resume();
  }

  /** Ends it now; queued frames may be lost. */
  destroy(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#call.destroy();
  }

  /** Sends a final frame with the reason, and ends the stream. */
  part(frame: OutgoingFrame): void {
    if (this.#ended) return;
    this.write(frame);
    this.#ended = true;
    this.#call.part();
  }

  #received(message: Buffer): void {
    if (this.#ended) return;
    const unchecked = this.onUncheckedPayload === undefined ? undefined : openPayload(message);
    if (unchecked !== undefined) {
      this.onUncheckedPayload?.(unchecked.bytes, unchecked.checksum);
      return;
    }
    let frame: IncomingFrame;
    try {
      frame = decodeFrame(message);
    } catch (error) {
      this.#end((error as Error).message);
      return;
    }
    this.onFrame(frame);
  }

  #end(reason: string): void {
    if (this.#ended) return;
    this.destroy();
    this.onEnd(reason);
  }
}
