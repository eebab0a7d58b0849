/** Splits a byte stream into frames. DATA payloads are streamed, and the other frames, all small, are buffered. */
import { decodeFrameHeader, FLAG, FRAME, FRAME_HEADER_BYTES, type FrameHeader } from './frame.ts';
import { ERROR_CODE, Http2Error } from './http2-error.ts';

/** The largest payload of a frame other than DATA: a whole header block fits. */
const WHOLE_BYTES_MAX = 128 * 1024;
/** Frames whose payload has a fixed length. */
const FIXED_BYTES: ReadonlyMap<number, number> = new Map([
  [FRAME.reset, 4],
  [FRAME.ping, 8],
  [FRAME.windowUpdate, 4],
]);
const EMPTY = new Uint8Array(0);

export interface FrameEvents {
  /** Any frame but DATA. The receiver owns the payload. */
  frame(header: FrameHeader, payload: Uint8Array): void;
  dataStarts(header: FrameHeader): void;
  /** The next bytes of that frame, valid only during the call. */
  data(bytes: Uint8Array): void;
  dataEnds(header: FrameHeader): void;
}

export class FrameReader {
  readonly #events: FrameEvents;
  readonly #headerBytes = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
  /** The header of the payload that comes next. */
  #header: FrameHeader | undefined;
  /** The header or payload being assembled. */
  #whole: Uint8Array = this.#headerBytes;
  #wholeBytes = 0;
  #dataBytes = 0;

  constructor(events: FrameEvents) {
    this.#events = events;
  }

  /** The remaining bytes of the current DATA frame. */
  get dataBytes(): number {
    return this.#dataBytes;
  }

  /** Throws an {@link Http2Error}; then nothing more may be read. */
  read(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      const wanted = this.#dataBytes > 0 ? this.#dataBytes : this.#whole.length - this.#wholeBytes;
      const next = bytes.subarray(at, at + wanted);
      at += next.length;
      if (this.#dataBytes > 0) {
        this.#events.data(next);
        this.skipData(next.length);
      } else {
        this.#whole.set(next, this.#wholeBytes);
        this.#wholeBytes += next.length;
        if (this.#wholeBytes === this.#whole.length) this.#complete();
      }
    }
  }

  /** Skips `length` of {@link dataBytes}, which were received directly into their destination. */
  skipData(length: number): void {
    this.#dataBytes -= length;
    if (this.#dataBytes === 0) this.#endData();
  }

  #complete(): void {
    if (this.#header === undefined) this.#begin(decodeFrameHeader(this.#headerBytes));
    else this.#end(this.#header, this.#whole);
  }

  #begin(header: FrameHeader): void {
    const { type, flags, length } = header;
    this.#header = header;
    if (type === FRAME.data) {
      this.#events.dataStarts(header);
      if ((flags & FLAG.padded) === 0) {
        this.#dataBytes = length;
        if (length === 0) this.#endData();
        return;
      }
    } else if (length > WHOLE_BYTES_MAX || length !== (FIXED_BYTES.get(type) ?? length)) {
      throw new Http2Error(`The peer sent a frame of type ${type} with ${length} bytes`, ERROR_CODE.frameSize);
    }
    if (length === 0) this.#end(header, EMPTY);
    else this.#collect(new Uint8Array(length));
  }

  #end(header: FrameHeader, payload: Uint8Array): void {
    this.#next();
    if (header.type !== FRAME.data) {
      this.#events.frame(header, payload);
      return;
    }
    this.#events.data(withoutPadding(header, payload));
    this.#events.dataEnds(header);
  }

  #endData(): void {
    const header = this.#header!;
    this.#next();
    this.#events.dataEnds(header);
  }

  #next(): void {
    this.#header = undefined;
    this.#collect(this.#headerBytes);
  }

  #collect(whole: Uint8Array): void {
    this.#whole = whole;
    this.#wholeBytes = 0;
  }
}

/** The content of a DATA or HEADERS frame. */
export function withoutPadding({ flags }: FrameHeader, payload: Uint8Array): Uint8Array {
  if ((flags & FLAG.padded) === 0) return payload;
  const end = payload.length - (payload[0] ?? 0);
  if (end < 1) throw new Http2Error('The peer sent a frame with more padding than bytes');
  return payload.subarray(1, end);
}
