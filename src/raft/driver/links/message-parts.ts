import { MESSAGE_BYTES_MAX, type Transport } from '../../transport.ts';
import type { RaftDriverConfig } from '../raft-driver-config.ts';
import { WireError, WireReader, WireWriter } from './wire.ts';

const PART_VERSION = 2;
/** A message's overhead around one entry or response of the maximum size. */
const MESSAGE_OVERHEAD_BYTES_MAX = 64 * 1024;

interface SizeLimits {
  readonly transport: Transport;
  readonly config: RaftDriverConfig;
}

export interface MessageSizes {
  /** Before splitting. */
  readonly messageBytesMax: number;
  readonly partBytes: number;
}

export function messageSizes({ transport, config }: SizeLimits): MessageSizes {
  const frameBytesMax = transport.messageBytesMax ?? MESSAGE_BYTES_MAX;
  return { messageBytesMax: largestMessageBytes(config), partBytes: frameBytesMax / 16 };
}

/** An entry of the maximum size may be added to a message that is almost full. */
export function largestMessageBytes(config: RaftDriverConfig): number {
  return config.appendMessageBytes + config.entryBytesMax + MESSAGE_OVERHEAD_BYTES_MAX;
}

/** Splits a message only if it exceeds twice `partBytes`. A part is never split again. */
export function cutMessage(message: readonly Uint8Array[], partBytes: number): (readonly Uint8Array[])[] {
  const totalBytes = sizeOf(message);
  if (totalBytes <= 2 * partBytes || isPart(message[0]!)) return [message];
  const parts: (readonly Uint8Array[])[] = [];
  let piece = 0;
  let from = 0;
  for (let offset = 0; offset < totalBytes;) {
    const header = new WireWriter(32).byte(PART_VERSION).number(offset).number(totalBytes);
    const part = header.finish();
    const end = Math.min(offset + partBytes, totalBytes);
    while (offset < end) {
      const rest = message[piece]!.subarray(from, from + end - offset);
      part.push(rest);
      offset += rest.length;
      from += rest.length;
      if (from < message[piece]!.length) continue;
      piece++;
      from = 0;
    }
    parts.push(part);
  }
  return parts;
}

export function isPart(bytes: Uint8Array): boolean {
  return bytes[0] === PART_VERSION;
}

/** Reassembles the messages of one channel. */
export class PartialMessage {
  #bytes: Uint8Array | undefined;
  #received = 0;

  /** Returns the whole message after its last part. Throws a {@link WireError} for a part that is out of sequence. */
  take(part: Uint8Array, totalBytesMax: number): Uint8Array | undefined {
    const reader = new WireReader(part);
    reader.byte();
    const offset = reader.number();
    const totalBytes = reader.number();
    const content = reader.rest();
    if (totalBytes > totalBytesMax) throw new WireError(`A message of ${totalBytes} bytes is above ${totalBytesMax}`);
    this.#bytes ??= Buffer.allocUnsafeSlow(totalBytes);
    const isNext = totalBytes === this.#bytes.length && offset === this.#received;
    if (!isNext || content.length === 0 || offset + content.length > totalBytes) {
      throw new WireError(`A part at ${offset} of ${totalBytes} bytes is out of order`);
    }
    this.#bytes.set(content, offset);
    this.#received += content.length;
    if (this.#received < totalBytes) return undefined;
    const whole = this.#bytes;
    this.clear();
    return whole;
  }

  /** Discards an incomplete message. */
  clear(): void {
    this.#bytes = undefined;
    this.#received = 0;
  }
}

export function sizeOf(message: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const piece of message) bytes += piece.length;
  return bytes;
}
