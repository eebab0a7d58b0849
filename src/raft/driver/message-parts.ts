/**
 * Peer messages that are too large to travel whole: they leave in parts, which follow each other on one channel, and are put together before anybody reads them. Whole messages may pass between them.
 * Only for peers whose feature level is {@link LEVEL.largeEntries} or more.
 *
 *   part := version:u8 (2) offset total bytes      offset: where in the message the bytes go · total: length of the message
 */

import { LEVEL } from '../../std/feature-level.ts';
import { type LinkInfo, MESSAGE_BYTES_MAX } from '../transport.ts';
import type { DriverContext } from './driver-context.ts';
import type { RaftDriverConfig } from './raft-driver-config.ts';
import { WireError, WireReader, WireWriter } from './wire.ts';

const PART_VERSION = 2;
/** What a message may have beside one entry, or one answer, of the largest size. */
const MESSAGE_OVERHEAD_BYTES_MAX = 64 * 1024;

export interface MessageSizes {
  /** Whole. */
  readonly messageBytesMax: number;
  readonly partBytes: number;
}

/** For messages to a peer. */
export function messageSizes({ featureLevel }: LinkInfo, { transport, config }: DriverContext): MessageSizes {
  const frameBytesMax = transport.messageBytesMax ?? MESSAGE_BYTES_MAX;
  if (featureLevel < LEVEL.largeEntries) {
    return { messageBytesMax: frameBytesMax, partBytes: Number.POSITIVE_INFINITY };
  }
  return { messageBytesMax: largestMessageBytes(config), partBytes: frameBytesMax / 16 };
}

/** That is sent in parts. An entry closes a message that may be almost full. */
export function largestMessageBytes(config: RaftDriverConfig): number {
  return config.appendMessageBytes + config.entryBytesMax + MESSAGE_OVERHEAD_BYTES_MAX;
}

/** Payload of the largest entry in a cluster whose feature level is below: that of a message that leaves whole, with what may be before it. */
export function wholeEntryBytesMax({ transport, config }: Pick<DriverContext, 'transport' | 'config'>): number {
  const frameBytesMax = transport.messageBytesMax ?? MESSAGE_BYTES_MAX;
  return Math.min(config.releasedEntryBytesMax, frameBytesMax - config.appendMessageBytes - MESSAGE_OVERHEAD_BYTES_MAX);
}

/** The message itself, or its parts of `partBytes` each if it is more than twice as large. A part is never cut again. */
export function cutMessage(message: readonly Uint8Array[], partBytes: number): (readonly Uint8Array[])[] {
  const totalBytes = sizeOf(message);
  if (totalBytes <= 2 * partBytes) return [message];
  const parts: (readonly Uint8Array[])[] = [];
  let piece = 0;
  let from = 0;
  for (let offset = 0; offset < totalBytes; ) {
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

/** Puts the messages of one channel together. */
export class PartialMessage {
  #bytes: Uint8Array | undefined;
  #received = 0;

  /** The whole message with its last part. Throws a {@link WireError} for anything but the part that comes next. */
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
      throw new WireError(`A part at ${offset} of ${totalBytes} bytes is not the one that follows`);
    }
    this.#bytes.set(content, offset);
    this.#received += content.length;
    if (this.#received < totalBytes) return undefined;
    const whole = this.#bytes;
    this.clear();
    return whole;
  }

  /** Forgets what came of a message whose rest will not. */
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
