/** A {@link PeerCall} on a bidirectional stream of grpc-js. */
import type { X509Certificate } from 'node:crypto';
import { type CallStatus, STATUS, tooLarge } from './http2/grpc-status.ts';
import { type PeerCall, STRANGER_MESSAGE_BYTES_MAX } from './peer-call.ts';

const ABORTED: CallStatus = { code: STATUS.aborted, details: 'The peer ended the call' };

/** The interface that client and server streams share. */
export interface MessageStream extends NodeJS.EventEmitter {
  write(message: Buffer, done: (error?: Error | null) => void): unknown;
  pause(): unknown;
  resume(): unknown;
}

/** The operations that differ between a client and a server. */
export interface CallSide {
  certificate(): X509Certificate | undefined;
  /** Ends the call after the queued messages. */
  finish(status: CallStatus): void;
  /** Ends the call as soon as possible. */
  abort(status: CallStatus): void;
}

export class GrpcJsCall implements PeerCall {
  readonly #stream: MessageStream;
  readonly #side: CallSide;
  #isOpen = true;
  messageBytesMax = STRANGER_MESSAGE_BYTES_MAX;
  onMessage: (message: Buffer) => void = () => {};
  onEnd: (status: CallStatus) => void = () => {};

  constructor(stream: MessageStream, side: CallSide) {
    this.#stream = stream;
    this.#side = side;
    stream.on('data', (message: Buffer) => {
      if (message.length > this.messageBytesMax) this.fail(tooLarge(message.length, this.messageBytesMax));
      else if (this.#isOpen) this.onMessage(message);
    });
    stream.on('end', () => this.#end({ code: STATUS.ok, details: 'The peer ended the stream' }, ABORTED));
  }

  get certificate(): X509Certificate | undefined {
    return this.#side.certificate();
  }

  send(message: readonly Uint8Array[], written?: () => void): void {
    if (!this.#isOpen) return;
    this.#stream.write(Buffer.concat(message), (error) => {
      if (!error) written?.();
    });
  }

  part(status: CallStatus = { code: STATUS.ok, details: '' }): void {
    if (this.#close()) this.#side.finish(status);
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  destroy(): void {
    if (this.#close()) this.#side.abort(ABORTED);
  }

  /** Ends the call and reports `status` through {@link onEnd}. */
  fail(status: CallStatus): void {
    this.#end(status, status);
  }

  #end(reported: CallStatus, sent: CallStatus): void {
    if (!this.#close()) return;
    this.#side.abort(sent);
    this.onEnd(reported);
  }

  /** False if it was closed before. */
  #close(): boolean {
    if (!this.#isOpen) return false;
    this.#isOpen = false;
    // A paused stream would hold its messages for as long as a shared connection lives.
    this.#stream.resume();
    return true;
  }
}
