/**
 * Encodes the protobuf `Frame` of peer.proto. Nearly every frame is a payload, which is written as field header,
 * uncopied pieces and checksum, and read as a view. Only handshake frames become protobuf objects.
 */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { crc32c } from '../../std/crc32c.ts';
import { crc32cShifted } from '../../std/crc32c-combine.ts';
import type { MessagePieces } from '../transport.ts';
import { CHECKSUM_BYTES, readChecksum, seal, unseal, writeChecksum } from './message-checksum.ts';
import { type Frame, FrameSchema } from './peer_pb.ts';

export type OutgoingFrame = MessagePieces | Frame;
export type IncomingFrame = Uint8Array | Frame;

/** Field 1 (`payload`), length-delimited. */
const PAYLOAD_TAG = 0x0a;
/** Tag and a length of up to 2^31. */
const PAYLOAD_HEADER_BYTES_MAX = 6;
export const FRAME_OVERHEAD_BYTES_MAX = PAYLOAD_HEADER_BYTES_MAX + CHECKSUM_BYTES;

export function isPayload(frame: IncomingFrame): frame is Uint8Array {
  return frame instanceof Uint8Array;
}

export function isPieces(frame: OutgoingFrame): frame is MessagePieces {
  return Array.isArray(frame);
}

export function handshakeFrame(content: Exclude<Frame['content'], { case: 'payload' }>): Frame {
  return create(FrameSchema, { content });
}

export function encodeFrame(frame: OutgoingFrame): Buffer {
  return isPieces(frame) ? Buffer.concat(encodePayload(frame)) : seal(toBinary(FrameSchema, frame));
}

/** Frames a payload without copying its pieces. */
export function encodePayload(payload: MessagePieces): Uint8Array[] {
  const around = Buffer.allocUnsafe(FRAME_OVERHEAD_BYTES_MAX);
  let length = 0;
  for (const piece of payload) length += piece.length;
  let end = 0;
  around[end++] = PAYLOAD_TAG;
  for (let rest = length; ; rest >>>= 7) {
    around[end++] = rest < 0x80 ? rest : (rest & 0x7f) | 0x80;
    if (rest < 0x80) break;
  }
  const header = around.subarray(0, end);
  let checksum = crc32c(header);
  if (payload.checksum === undefined) for (const piece of payload) checksum = crc32c(piece, checksum);
  else checksum = (crc32cShifted(checksum, length) ^ payload.checksum) >>> 0;
  return [header, ...payload, writeChecksum(around, end, checksum)];
}

/** An unverified view of the payload, and its expected CRC-32C. Undefined if the frame needs {@link decodeFrame}. */
export function openPayload(received: Buffer): { readonly bytes: Uint8Array; readonly checksum: number } | undefined {
  const end = received.length - CHECKSUM_BYTES;
  const start = payloadStart(received, end);
  const ofFrame = start === undefined ? undefined : readChecksum(received);
  if (start === undefined || ofFrame === undefined) return undefined;
  const ofHeader = crc32c(received.subarray(0, start));
  return { bytes: received.subarray(start, end), checksum: (crc32cShifted(ofHeader, end - start) ^ ofFrame) >>> 0 };
}

/** Throws if the frame is malformed or fails its checksum. */
export function decodeFrame(received: Buffer): IncomingFrame {
  const bytes = unseal(received);
  const start = payloadStart(bytes, bytes.length);
  if (start !== undefined) return bytes.subarray(start);
  const frame = fromBinary(FrameSchema, bytes);
  return frame.content.case === 'payload' ? frame.content.value : frame;
}

/** The payload's offset, if it is the only field and ends at `end`. */
function payloadStart(bytes: Uint8Array, end: number): number | undefined {
  if (bytes[0] !== PAYLOAD_TAG) return undefined;
  let length = 0;
  for (let position = 1; position < Math.min(PAYLOAD_HEADER_BYTES_MAX, end); position++) {
    const byte = bytes[position]!;
    length += (byte & 0x7f) * 2 ** (7 * (position - 1));
    if (byte < 0x80) return length === end - position - 1 ? position + 1 : undefined;
  }
  return undefined;
}
