/**
 * Either end of one gRPC call on a dedicated HTTP/2 connection. Deterministic, with no sockets or timers: it takes the
 * peer's bytes and produces messages and bytes to send.
 *
 * As a client it can call any gRPC server or proxy. As a server it only gets connections that start with
 * {@link LEAN_OPENING}, so it has no use for a second call, deadlines or other content types.
 *
 * Large messages are sent without copying ({@link MessageWriter}) and can be received in place ({@link space}).
 */
import {
  DEFAULT_FRAME_BYTES_MAX,
  DEFAULT_WINDOW_BYTES,
  encodeFrame,
  encodeSettings,
  encodeWindowUpdate,
  FLAG,
  FRAME,
  FRAME_BYTES_MAX,
  type FrameHeader,
  PREFACE,
  SETTING,
  uint32,
  WINDOW_BYTES,
  WINDOW_BYTES_MAX,
} from './frame.ts';
import { FrameReader, withoutPadding } from './frame-reader.ts';
import { type CallStatus, decodeStatus, encodeStatus, STATUS, statusOfReset } from './grpc-status.ts';
import { encodeHeaderFields, type HeaderFields, HpackDecoder } from './hpack.ts';
import { ERROR_CODE, Http2Error } from './http2-error.ts';
import { MessageError, MessageReader } from './message-reader.ts';
import { MessageWriter, type Output } from './message-writer.ts';

/** A window update is sent after this many bytes. */
const WINDOW_UPDATE_BYTES = WINDOW_BYTES / 4;
const HEADER_BLOCK_BYTES_MAX = 64 * 1024;
/** Messages that are held back; small ones cost more than their bytes. */
const HELD_MAX = 64 * 1024;
/** Limits the acknowledgements that wait for large messages, or for a peer that does not read. */
const ANSWERS_MAX = 1000;
/** Clients number their streams 1, 3, 5, … */
const CLIENT_STREAM = 1;
/** Reading less than this directly costs more than copying it. */
const DIRECT_BYTES_MIN = 32 * 1024;

/** Sets our HPACK table, which we never use, to size 0. That satisfies any HEADER_TABLE_SIZE of the peer. */
const EMPTY_TABLE = Buffer.from([0x20]);
const WITHOUT_RESERVED_BIT = 0x7fff_ffff;
const OPEN_CONNECTION_WINDOW = encodeWindowUpdate(0, WINDOW_BYTES - DEFAULT_WINDOW_BYTES);

/** The first bytes of a lean client. Brokers route connections by them, so they must never change. */
export const LEAN_OPENING = Buffer.concat([PREFACE, firstSettings([SETTING.enablePush, 0])]);

export interface CallEvents {
  readonly output: Output;
  /** Server only: a client started a call. */
  opened(path: string): void;
  /** The receiver owns the message. */
  message(message: Buffer): void;
  /** Nothing more will be received: the peer ended its side, or did not speak the protocol. Called once. */
  ended(status: CallStatus): void;
}

export interface CallTarget {
  readonly path: string;
  readonly scheme: 'http' | 'https';
  readonly authority: string;
}

export class GrpcCall {
  readonly #events: CallEvents;
  readonly #frames: FrameReader;
  readonly #messages: MessageReader;
  readonly #writer: MessageWriter;
  readonly #headerFields = new HpackDecoder();
  #isClient = false;
  /** Bytes of the client's preface that were read. */
  #prefaceBytes = 0;
  #hasSettings = false;
  #streamId = 0;
  /** Parts of the header block that is being received, with the header of its first frame. */
  #headerBlock: { readonly header: FrameHeader; readonly parts: Uint8Array[]; bytes: number } | undefined;
  #sentHeaders = false;
  /** Bytes received but not yet returned in a window update. */
  #owedBytes = 0;
  #answers = 0;
  #paused = false;
  /** Messages that arrived during a pause. */
  #held: Buffer[] = [];
  /** The status to report after them. */
  #heldEnd: CallStatus | undefined;
  #ended = false;
  /** Further input is ignored. */
  #broken = false;

  /** Acts as a server unless {@link call} comes first. A message above `messageBytesMax` ends the call. */
  constructor(events: CallEvents, messageBytesMax: number) {
    this.#events = events;
    this.#writer = new MessageWriter(events.output);
    this.#messages = new MessageReader(messageBytesMax, (message) => this.#message(message));
    this.#frames = new FrameReader({
      frame: (header, payload) => this.#frame(header, payload),
      dataStarts: (header) => this.#dataStarts(header),
      data: (bytes) => this.#messages.read(bytes),
      dataEnds: (header) => this.#dataEnds(header),
    });
  }

  set messageBytesMax(bytes: number) {
    this.#messages.bytesMax = bytes;
  }

  /** Makes the call, as a client. */
  call({ path, scheme, authority }: CallTarget): void {
    this.#isClient = true;
    this.#prefaceBytes = PREFACE.length;
    this.#setStream(CLIENT_STREAM);
    this.#events.output([LEAN_OPENING, OPEN_CONNECTION_WINDOW]);
    const fields = [
      [':method', 'POST'],
      [':scheme', scheme],
      [':path', path],
      [':authority', authority],
      ['te', 'trailers'],
      ['content-type', 'application/grpc'],
    ] as const;
    this.#sendHeaders(fields);
  }

  /** Accepts the peer's bytes in chunks of any size. */
  read(bytes: Uint8Array): void {
    this.#guard(() => this.#frames.read(this.#prefaceBytes < PREFACE.length ? this.#readPreface(bytes) : bytes));
  }

  /** A buffer to receive the next bytes into, if worthwhile. Report them with {@link filled}, not {@link read}. */
  get space(): Buffer | undefined {
    if (this.#broken || this.#frames.dataBytes < DIRECT_BYTES_MIN) return undefined;
    const space = this.#messages.space?.subarray(0, this.#frames.dataBytes);
    return space === undefined || space.length < DIRECT_BYTES_MIN ? undefined : space;
  }

  filled(length: number): void {
    this.#guard(() => {
      this.#messages.filled(length);
      this.#frames.skipData(length);
    });
  }

  /** The pieces must not change until `written` is called. */
  send(message: readonly Uint8Array[], written?: () => void): void {
    if (!this.#isClient && !this.#sentHeaders) this.#respond();
    this.#writer.sendMessage(message, written);
  }

  /** Ends sending. Only a server sends the status. */
  end(status: CallStatus = { code: STATUS.ok, details: '' }): void {
    if (this.#isClient) {
      this.#writer.sendFrame(
        encodeFrame(FRAME.data, new Uint8Array(0), { flags: FLAG.endStream, streamId: this.#streamId }),
      );
      return;
    }
    const fields = encodeStatus(status);
    this.#sendHeaders(this.#sentHeaders ? fields : [...RESPONSE_FIELDS, ...fields], FLAG.endStream);
    // A client that makes another call does so on another connection.
    this.#writer.sendFrame(encodeFrame(FRAME.goAway, Buffer.concat([uint32(this.#streamId), uint32(ERROR_CODE.none)])));
  }

  ping(): void {
    this.#events.output([encodeFrame(FRAME.ping, new Uint8Array(8))]);
  }

  /** Holds messages back. The peer can keep sending until the window is full. */
  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    while (!this.#paused) {
      const message = this.#held.shift();
      if (message === undefined) break;
      this.#events.message(message);
    }
    if (this.#paused) return;
    this.#tellRoom();
    if (this.#heldEnd !== undefined) this.#events.ended(this.#heldEnd);
    this.#heldEnd = undefined;
  }

  #setStream(streamId: number): void {
    this.#streamId = streamId;
    this.#writer.streamId = streamId;
  }

  #respond(): void {
    this.#sendHeaders(RESPONSE_FIELDS);
  }

  #sendHeaders(fields: readonly (readonly [string, string])[], flags = 0): void {
    const block = Buffer.concat([...(this.#sentHeaders ? [] : [EMPTY_TABLE]), encodeHeaderFields(fields)]);
    this.#sentHeaders = true;
    this.#writer.sendFrame(
      encodeFrame(FRAME.headers, block, { flags: FLAG.endHeaders | flags, streamId: this.#streamId }),
    );
  }

  /** A protocol error ends the call. Any other error is rethrown. */
  #guard(take: () => void): void {
    if (this.#broken) return;
    try {
      take();
    } catch (error) {
      if (error instanceof MessageError) {
        this.#reject(error.status);
        return;
      }
      if (!(error instanceof Http2Error)) throw error;
      if (this.#hasSettings) {
        const reason = Buffer.from(error.message);
        const payload = Buffer.concat([uint32(this.#streamId), uint32(error.code), reason]);
        this.#events.output([encodeFrame(FRAME.goAway, payload)]);
      }
      this.#break({ code: STATUS.internal, details: error.message });
    }
  }

  #reject(status: CallStatus): void {
    if (this.#isClient) {
      this.#events.output([encodeFrame(FRAME.reset, uint32(ERROR_CODE.cancel), { streamId: this.#streamId })]);
    } else this.end(status);
    this.#break(status);
  }

  /** Returns the bytes after the preface. */
  #readPreface(bytes: Uint8Array): Uint8Array {
    const length = Math.min(bytes.length, PREFACE.length - this.#prefaceBytes);
    const expected = PREFACE.subarray(this.#prefaceBytes, this.#prefaceBytes + length);
    if (!expected.equals(bytes.subarray(0, length))) throw new Http2Error('The peer does not speak HTTP/2');
    this.#prefaceBytes += length;
    if (this.#prefaceBytes === PREFACE.length) {
      this.#events.output([firstSettings([SETTING.concurrentStreamsMax, 1]), OPEN_CONNECTION_WINDOW]);
    }
    return bytes.subarray(length);
  }

  #frame(header: FrameHeader, payload: Uint8Array): void {
    const { type, flags, streamId } = header;
    if (!this.#hasSettings && type !== FRAME.settings) throw new Http2Error('The peer does not speak HTTP/2');
    if (this.#headerBlock !== undefined && type !== FRAME.continuation) {
      throw new Http2Error('The peer sent another frame within header fields');
    }
    if (streamId !== 0 && (type === FRAME.settings || type === FRAME.ping || type === FRAME.goAway)) {
      throw new Http2Error(`The peer sent a frame of type ${type} on a stream`);
    }
    const view = new DataView(payload.buffer, payload.byteOffset, payload.length);
    switch (type) {
      case FRAME.settings:
        if ((flags & FLAG.ack) === 0) this.#settings(view);
        return;
      case FRAME.ping:
        if ((flags & FLAG.ack) === 0) this.#answer(encodeFrame(FRAME.ping, payload, { flags: FLAG.ack }));
        return;
      case FRAME.windowUpdate:
        this.#windowUpdate(streamId, view.getUint32(0) & WITHOUT_RESERVED_BIT);
        return;
      case FRAME.headers:
        this.#headerBlock = { header, parts: [], bytes: 0 };
        this.#headers(withoutPriority(header, withoutPadding(header, payload)), flags);
        return;
      case FRAME.continuation:
        this.#headers(payload, flags);
        return;
      case FRAME.reset:
        // A server may reset the stream after its trailers; messages that are held back still count.
        if (streamId === this.#streamId && !this.#ended) this.#break(statusOfReset(view.getUint32(0)));
        return;
      case FRAME.goAway:
        this.#goAway(view);
        return;
      case FRAME.pushPromise:
        throw new Http2Error('The peer sent an unexpected PUSH_PROMISE');
      // Other frame types are ignored.
    }
  }

  #windowUpdate(streamId: number, bytes: number): void {
    if (bytes === 0) throw new Http2Error('The peer sent a window update of 0 bytes');
    if (streamId === 0) this.#writer.widen('connection', bytes);
    else if (streamId === this.#streamId) this.#writer.widen('stream', bytes);
  }

  #settings(view: DataView): void {
    if (view.byteLength % 6 !== 0)
      throw new Http2Error('The peer sent settings of a wrong length', ERROR_CODE.frameSize);
    this.#hasSettings = true;
    for (let at = 0; at < view.byteLength; at += 6) {
      const value = view.getUint32(at + 2);
      switch (view.getUint16(at)) {
        case SETTING.initialWindow:
          if (value > WINDOW_BYTES_MAX) throw new Http2Error('The peer set a flow-control window above the maximum');
          this.#writer.setInitialWindow(value);
          break;
        case SETTING.frameBytesMax:
          if (value < DEFAULT_FRAME_BYTES_MAX) throw new Http2Error('The peer set a frame size below the minimum');
          this.#writer.frameBytesMax = Math.min(value, FRAME_BYTES_MAX);
      }
    }
    this.#answer(encodeFrame(FRAME.settings, new Uint8Array(0), { flags: FLAG.ack }));
  }

  #answer(frame: Uint8Array): void {
    if (++this.#answers > ANSWERS_MAX) {
      throw new Http2Error('The peer is not reading its acknowledgements', ERROR_CODE.enhanceYourCalm);
    }
    this.#events.output([frame], () => this.#answers--);
  }

  #goAway(view: DataView): void {
    if (view.byteLength < 8) throw new Http2Error('The peer sent a frame that is too short', ERROR_CODE.frameSize);
    const code = view.getUint32(4);
    // Often this only rules out further calls. A client's GOAWAY does not refer to its own streams.
    if (code === ERROR_CODE.none && (!this.#isClient || (view.getUint32(0) & WITHOUT_RESERVED_BIT) >= this.#streamId))
      return;
    const reason = Buffer.from(view.buffer, view.byteOffset + 8, view.byteLength - 8).toString('latin1');
    this.#break({ code: STATUS.unavailable, details: `The peer ended the connection with code ${code}: ${reason}` });
  }

  #headers(part: Uint8Array, flags: number): void {
    const block = this.#headerBlock;
    if (block === undefined) throw new Http2Error('The peer sent CONTINUATION without HEADERS');
    block.parts.push(part);
    block.bytes += part.length;
    // An empty part costs something, too.
    if (block.bytes + 128 * block.parts.length > HEADER_BLOCK_BYTES_MAX) {
      throw new Http2Error('The peer sent too many header fields', ERROR_CODE.enhanceYourCalm);
    }
    if ((flags & FLAG.endHeaders) === 0) return;
    this.#headerBlock = undefined;
    const fields = this.#headerFields.decode(Buffer.concat(block.parts));
    const { streamId } = block.header;
    const endsStream = (block.header.flags & FLAG.endStream) !== 0;
    if (this.#streamId === 0 && streamId % 2 === 1) {
      this.#setStream(streamId);
      this.#events.opened(fields.get(':path') ?? '');
    } else if (streamId !== this.#streamId) throw new Http2Error('The peer began a second call on a connection');
    if (endsStream) this.#endStream(fields);
    else if (this.#isClient) this.#checkResponse(fields);
  }

  /** The body of anything but a gRPC response, such as the error page of a proxy, must not be read as messages. */
  #checkResponse(fields: HeaderFields): void {
    const httpStatus = fields.get(':status') ?? '';
    const type = fields.get('content-type') ?? 'none';
    if (httpStatus.startsWith('1')) return;
    if (httpStatus !== '200') this.#break(decodeStatus(fields));
    else if (!type.startsWith('application/grpc')) {
      this.#break({ code: STATUS.unknown, details: `The peer responds with content type ${type}` });
    }
  }

  #dataStarts({ streamId, length }: FrameHeader): void {
    if (!this.#hasSettings || streamId !== this.#streamId)
      throw new Http2Error('The peer sent DATA on an unknown stream');
    if (this.#owedBytes + length > WINDOW_BYTES) {
      throw new Http2Error('The peer exceeded the flow-control window', ERROR_CODE.flowControl);
    }
  }

  #dataEnds({ length, flags }: FrameHeader): void {
    this.#owedBytes += length;
    if (!this.#paused && this.#owedBytes >= WINDOW_UPDATE_BYTES) this.#tellRoom();
    if ((flags & FLAG.endStream) !== 0) this.#endStream(new Map());
  }

  #tellRoom(): void {
    if (this.#owedBytes === 0) return;
    const update = [encodeWindowUpdate(0, this.#owedBytes), encodeWindowUpdate(this.#streamId, this.#owedBytes)];
    this.#owedBytes = 0;
    this.#events.output(update);
  }

  #message(message: Buffer): void {
    if (this.#broken) return;
    if (!this.#paused) this.#events.message(message);
    else if (this.#held.push(message) > HELD_MAX) {
      throw new Http2Error('The peer sent too many messages while the call was paused', ERROR_CODE.enhanceYourCalm);
    }
  }

  /** Ends the call immediately and drops held messages. */
  #break(status: CallStatus): void {
    this.#broken = true;
    this.#held = [];
    this.#end(status);
  }

  #endStream(trailers: HeaderFields): void {
    this.#end(this.#isClient ? decodeStatus(trailers) : { code: STATUS.ok, details: 'The peer ended the stream' });
  }

  #end(status: CallStatus): void {
    if (this.#ended) return;
    this.#ended = true;
    if (this.#held.length > 0) this.#heldEnd = status;
    else this.#events.ended(status);
  }
}

const RESPONSE_FIELDS = [
  [':status', '200'],
  ['content-type', 'application/grpc'],
] as const;

function withoutPriority({ flags }: FrameHeader, payload: Uint8Array): Uint8Array {
  return (flags & FLAG.priority) === 0 ? payload : payload.subarray(5);
}

function firstSettings(own: readonly [id: number, value: number]): Buffer {
  return encodeSettings([own, [SETTING.initialWindow, WINDOW_BYTES], [SETTING.frameBytesMax, FRAME_BYTES_MAX]]);
}
