/**
 * The lean path: one gRPC call on a TCP or TLS connection of its own, which can be dropped at once, whatever a stalled
 * peer still has queued. Without TLS, large messages are read straight into their own memory.
 */

import type { X509Certificate } from 'node:crypto';
import type { OnReadOpts, Socket } from 'node:net';
import { noteBuffered } from '../../node/tuning/buffer-scavenger.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import { type CallTarget, GrpcCall } from './http2/grpc-call.ts';
import { type CallStatus, STATUS } from './http2/grpc-status.ts';
import { KEEPALIVE_MS, PARTING_MS, type PeerCall, STRANGER_MESSAGE_BYTES_MAX } from './peer-call.ts';
import { certificateOf, problemOf } from './peer-security.ts';

const READ_BYTES = 64 * 1024;
/** Smaller pieces are joined, because a write costs more than a copy. */
const PIECE_BYTES_MIN = 2048;

export class CallConnection implements PeerCall {
  readonly #call: GrpcCall;
  readonly #socket: Socket;
  readonly #timers: Timers;
  /** Runs as long as the connection is there. */
  #timer: TimerHandle;
  #opened = false;
  #heard = false;
  #paused = false;
  #problem = 'The connection ended';
  /** Called when an accepted connection receives its call. */
  onOpened: (path: string) => void = () => {};
  onMessage: (message: Buffer) => void = () => {};
  /** Nothing more will come. Called once, unless {@link destroy} came first. */
  onEnd: (status: CallStatus) => void = () => this.destroy();

  /** `connect` returns the socket, and uses `onread` if it can. */
  constructor(connect: (onread: OnReadOpts) => Socket, timers: Timers) {
    this.#timers = timers;
    this.#call = new GrpcCall(
      {
        output: (pieces, written) => this.#write(pieces, written),
        opened: (path) => {
          this.#opened = true;
          this.onOpened(path);
        },
        message: (message) => {
          noteBuffered(message.length);
          if (!this.#socket.destroyed) this.onMessage(message);
        },
        ended: (status) => this.#end(status),
      },
      STRANGER_MESSAGE_BYTES_MAX,
    );
    const call = this.#call;
    let buffer: Buffer | undefined;
    const socket = connect({
      buffer: () => {
        buffer ??= Buffer.allocUnsafeSlow(READ_BYTES);
        return call.space ?? buffer;
      },
      callback: (length, target) => {
        this.#heard = true;
        if (target === buffer) call.read(target.subarray(0, length));
        else call.filled(length);
        return true;
      },
    });
    this.#socket = socket;
    socket.on('data', (bytes: Buffer) => this.read(bytes));
    socket.on('error', (error) => {
      this.#problem = problemOf(error);
    });
    // A peer that half-closes the connection no longer reads either.
    socket.on('end', () => socket.destroy());
    socket.on('close', () => {
      this.#timer.cancel();
      this.#end({ code: STATUS.unavailable, details: this.#problem });
    });
    this.#timer = timers.after(KEEPALIVE_MS, () => this.#keepalive());
  }

  /** Consumes bytes from the peer, such as those read to route the connection. */
  read(bytes: Buffer): void {
    this.#heard = true;
    this.#call.read(bytes);
  }

  /** Starts the call on an outgoing connection. */
  call(target: CallTarget): void {
    this.#opened = true;
    this.#call.call(target);
  }

  get certificate(): X509Certificate | undefined {
    return certificateOf(this.#socket);
  }

  /** Raised once the peer is authenticated. */
  set messageBytesMax(bytes: number) {
    this.#call.messageBytesMax = bytes;
  }

  send(message: readonly Uint8Array[], written?: () => void): void {
    this.#call.send(message, written);
  }

  /** Stops sending, and closes the connection when the peer does or after a timeout. A server sends `status`. */
  part(status?: CallStatus): void {
    this.#call.end(status);
    this.onMessage = () => {};
    this.onEnd = ({ code }) => {
      // A client that has finished sending still reads.
      if (code !== STATUS.ok) this.destroy();
    };
    this.#timer.cancel();
    this.#timer = this.#timers.after(PARTING_MS, () => this.destroy());
  }

  pause(): void {
    this.#paused = true;
    this.#call.pause();
  }

  resume(): void {
    this.#paused = false;
    this.#timers.soon(() => {
      if (!this.#paused && !this.#socket.destroyed) this.#call.resume();
    });
  }

  destroy(): void {
    this.onEnd = () => {};
    this.#socket.destroy();
  }

  #end(status: CallStatus): void {
    const { onEnd } = this;
    this.onEnd = () => {};
    onEnd(status);
  }

  #keepalive(): void {
    if (!this.#heard || !this.#opened) {
      this.#problem = 'The peer stopped responding';
      this.#socket.destroy();
      return;
    }
    this.#heard = false;
    this.#call.ping();
    this.#timer = this.#timers.after(KEEPALIVE_MS, () => this.#keepalive());
  }

  #write(pieces: readonly Uint8Array[], written: (() => void) | undefined): void {
    const socket = this.#socket;
    if (socket.destroyed) return;
    const joined = joinSmall(pieces);
    const last = joined.pop()!;
    if (joined.length > 0) socket.cork();
    for (const piece of joined) socket.write(piece);
    socket.write(last, (error) => {
      if (!error) written?.();
    });
    if (joined.length > 0) socket.uncork();
  }
}

/** Merges adjacent small pieces. */
function joinSmall(pieces: readonly Uint8Array[]): Uint8Array[] {
  const joined: Uint8Array[] = [];
  let small: Uint8Array[] = [];
  const join = (): void => {
    if (small.length > 0) joined.push(small.length === 1 ? small[0]! : Buffer.concat(small));
    small = [];
  };
  for (const piece of pieces) {
    if (piece.length < PIECE_BYTES_MIN) small.push(piece);
    else {
      join();
      joined.push(piece);
    }
  }
  join();
  return joined;
}
