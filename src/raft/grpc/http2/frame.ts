/** The bytes of HTTP/2 frames (RFC 9113): `length:u24 type:u8 flags:u8 stream:u32 payload`. */

export const FRAME = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

/** `ack` applies to SETTINGS and PING, the others to DATA and HEADERS. */
export const FLAG = { ack: 0x1, endStream: 0x1, endHeaders: 0x4, padded: 0x8, priority: 0x20 } as const;

export const SETTING = { enablePush: 2, concurrentStreamsMax: 3, initialWindow: 4, frameBytesMax: 5 } as const;

export const FRAME_HEADER_BYTES = 9;
/** The length field has 24 bits. */
export const FRAME_BYTES_MAX = 2 ** 24 - 1;
/** The limits until the peer raises them. */
export const DEFAULT_FRAME_BYTES_MAX = 16_384;
export const DEFAULT_WINDOW_BYTES = 65_535;
export const WINDOW_BYTES_MAX = 2 ** 31 - 1;
/** The receive window of a stream and of a connection. With the default, a sender stalls after every 64 KiB. */
export const WINDOW_BYTES = 16 * 2 ** 20;

/** A client's first bytes. */
export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');

export interface FrameHeader {
  /** Excludes the header. */
  readonly length: number;
  readonly type: number;
  readonly flags: number;
  readonly streamId: number;
}

export function encodeFrameHeader({ length, type, flags, streamId }: FrameHeader): Buffer {
  const bytes = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
  bytes.writeUIntBE(length, 0, 3);
  bytes[3] = type;
  bytes[4] = flags;
  bytes.writeUInt32BE(streamId, 5);
  return bytes;
}

export function decodeFrameHeader(bytes: Buffer): FrameHeader {
  return {
    length: bytes.readUIntBE(0, 3),
    type: bytes[3]!,
    flags: bytes[4]!,
    streamId: bytes.readUInt32BE(5) & 0x7fff_ffff,
  };
}

/** A whole frame, of any type but DATA. */
export function encodeFrame(type: number, payload: Uint8Array, { flags = 0, streamId = 0 } = {}): Buffer {
  return Buffer.concat([encodeFrameHeader({ length: payload.length, type, flags, streamId }), payload]);
}

/** `settings`: pairs of {@link SETTING} and value. */
export function encodeSettings(settings: readonly (readonly [id: number, value: number])[]): Buffer {
  const payload = Buffer.allocUnsafe(6 * settings.length);
  for (const [index, [id, value]] of settings.entries()) {
    payload.writeUInt16BE(id, 6 * index);
    payload.writeUInt32BE(value, 6 * index + 2);
  }
  return encodeFrame(FRAME.settings, payload);
}

export function encodeWindowUpdate(streamId: number, bytes: number): Buffer {
  return encodeFrame(FRAME.windowUpdate, uint32(bytes), { streamId });
}

export function uint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
