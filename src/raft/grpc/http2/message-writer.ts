/** Sends messages and frames in order, uncopied and in as few DATA frames as possible. Queues for flow control. */
import { DEFAULT_FRAME_BYTES_MAX, DEFAULT_WINDOW_BYTES, encodeFrameHeader, FRAME, WINDOW_BYTES_MAX } from './frame.ts';
import { ERROR_CODE, Http2Error } from './http2-error.ts';
import { MESSAGE_PREFIX_BYTES } from './message-reader.ts';

/** Must write the pieces together and in order, then call `written`. */
export type Output = (pieces: readonly Uint8Array[], written?: () => void) => void;

interface Waiting {
  /** The unsent bytes start at `offset` in piece `next`. */
  readonly pieces: readonly Uint8Array[];
  next: number;
  offset: number;
  /** Bytes still to send in DATA frames; 0 for a ready-made frame. */
  dataBytes: number;
  readonly written: (() => void) | undefined;
}

export class MessageWriter {
  readonly #output: Output;
  readonly #waiting: Waiting[] = [];
  /** Can become negative when the peer lowers the initial window. */
  #streamWindow = DEFAULT_WINDOW_BYTES;
  #connectionWindow = DEFAULT_WINDOW_BYTES;
  #initialWindow = DEFAULT_WINDOW_BYTES;
  streamId = 0;
  frameBytesMax = DEFAULT_FRAME_BYTES_MAX;

  constructor(output: Output) {
    this.#output = output;
  }

  /** The pieces must not change until `written` is called. */
  sendMessage(message: readonly Uint8Array[], written?: () => void): void {
    let length = 0;
    for (const piece of message) length += piece.length;
    const prefix = Buffer.allocUnsafe(MESSAGE_PREFIX_BYTES);
    prefix[0] = 0;
    prefix.writeUInt32BE(length, 1);
    this.#send([prefix, ...message], length + MESSAGE_PREFIX_BYTES, written);
  }

  /** Queues a frame after all messages. It is exempt from flow control. */
  sendFrame(frame: Uint8Array): void {
    this.#send([frame], 0);
  }

  /** The peer has room for `bytes` more, on the stream or on the connection. */
  widen(of: 'stream' | 'connection', bytes: number): void {
    if (of === 'stream') this.#streamWindow += bytes;
    else this.#connectionWindow += bytes;
    if (Math.max(this.#streamWindow, this.#connectionWindow) > WINDOW_BYTES_MAX) {
      throw new Http2Error('The peer set a flow-control window above the maximum', ERROR_CODE.flowControl);
    }
    this.#flush();
  }

  /** Applies retroactively to the open stream. */
  setInitialWindow(bytes: number): void {
    const more = bytes - this.#initialWindow;
    this.#initialWindow = bytes;
    this.widen('stream', more);
  }

  #send(pieces: readonly Uint8Array[], dataBytes: number, written?: () => void): void {
    this.#waiting.push({ pieces, next: 0, offset: 0, dataBytes, written });
    if (this.#waiting.length === 1) this.#flush();
  }

  #flush(): void {
    for (let first = this.#waiting[0]; first !== undefined; first = this.#waiting[0]) {
      const output = first.dataBytes === 0 ? [...first.pieces] : this.#frames(first);
      if (first.dataBytes > 0) {
        if (output.length > 0) this.#output(output);
        return;
      }
      this.#waiting.shift();
      this.#output(output, first.written);
    }
  }

  /** As many DATA frames as there is room for. */
  #frames(message: Waiting): Uint8Array[] {
    const output: Uint8Array[] = [];
    while (message.dataBytes > 0) {
      const length = Math.min(message.dataBytes, this.frameBytesMax, this.#streamWindow, this.#connectionWindow);
      if (length <= 0) break;
      output.push(encodeFrameHeader({ length, type: FRAME.data, flags: 0, streamId: this.streamId }));
      take(message, length, output);
      this.#streamWindow -= length;
      this.#connectionWindow -= length;
    }
    return output;
  }
}

/** Moves the next `length` bytes of a message to `output`. */
function take(message: Waiting, length: number, output: Uint8Array[]): void {
  message.dataBytes -= length;
  while (length > 0) {
    const piece = message.pieces[message.next]!;
    const { offset } = message;
    const end = Math.min(piece.length, offset + length);
    if (end > offset) output.push(end - offset === piece.length ? piece : piece.subarray(offset, end));
    length -= end - offset;
    message.offset = end;
    if (end < piece.length) continue;
    message.next++;
    message.offset = 0;
  }
}
