/** An upload body. Checksums are computed a few megabytes per turn, so that the event loop is not blocked. */
import { createHash } from 'node:crypto';
import { crc32c } from '../../std/crc32c.ts';
import { nodeTimers } from '../node-time.ts';

const BYTES_PER_TURN = 4 * 2 ** 20;

export class UploadBody {
  readonly pieces: readonly Uint8Array[];
  readonly sizeBytes: number;

  constructor(pieces: readonly Uint8Array[]) {
    this.pieces = pieces.filter((piece) => piece.length > 0);
    this.sizeBytes = this.pieces.reduce((sum, piece) => sum + piece.length, 0);
  }

  slice(from: number, to: number): UploadBody {
    const slices: Uint8Array[] = [];
    let at = 0;
    for (const piece of this.pieces) {
      if (at < to && at + piece.length > from) slices.push(piece.subarray(Math.max(0, from - at), to - at));
      at += piece.length;
    }
    return new UploadBody(slices);
  }

  async crc32c(): Promise<number> {
    let checksum = 0;
    await this.#forEach((bytes) => {
      checksum = crc32c(bytes, checksum);
    });
    return checksum;
  }

  async digest(algorithm: 'sha256' | 'md5', encoding: 'hex' | 'base64'): Promise<string> {
    const hash = createHash(algorithm);
    await this.#forEach((bytes) => hash.update(bytes));
    return hash.digest(encoding);
  }

  async #forEach(visit: (bytes: Uint8Array) => void): Promise<void> {
    let inTurn = 0;
    for (const piece of this.pieces) {
      for (let at = 0; at < piece.length; at += BYTES_PER_TURN) {
        const bytes = piece.subarray(at, at + BYTES_PER_TURN);
        inTurn += bytes.length;
        if (inTurn > BYTES_PER_TURN) {
          await new Promise<void>((resolve) => nodeTimers.soon(resolve));
          inTurn = bytes.length;
        }
        visit(bytes);
      }
    }
  }
}

export function toBase64(checksum: number): string {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(checksum);
  return bytes.toString('base64');
}
