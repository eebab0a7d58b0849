/** The network of one client. It can be far or narrow, and counts the round trips that follow one another. */
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ISocketFactory } from 'kafkajs';
import { ApiKey } from '../../src/kafka-protocol/api-keys.ts';
import { FrameCounter } from '../../src/kafkajs/sockets/frame-counter.ts';

export type Link = 'near' | 'far' | 'narrow';

export const FAR_MS = 80;
export const NARROW_BYTES_PER_MS = 100;
const PIECE_BYTES = 2000;
const LOOKUPS: readonly number[] = [ApiKey.ApiVersions, ApiKey.Metadata];

export class ShapedLink {
  shape: Link = 'near';
  /** The length of the longest chain of requests, each of which was written after the response to the one before. */
  roundTrips = 0;
  writes = 0;
  #freeMs = 0;
  #held: Promise<void> | undefined;
  release: () => void = () => {};

  readonly socketFactory: ISocketFactory = ({ host, port, onConnect }) => {
    const socket = connect({ host, port }, onConnect).setNoDelay();
    const [write, end] = [socket.write.bind(socket), socket.end.bind(socket)];
    const depths = new Map<number, number>();
    const responses = new FrameCounter((head) => {
      this.roundTrips = Math.max(this.roundTrips, depths.get(Buffer.concat(head).readInt32BE()) ?? 0);
    });
    let carried: Promise<unknown> = Promise.resolve();

    const carry = async (request: Buffer, dueMs: number): Promise<void> => {
      await this.#held;
      if (dueMs > performance.now()) await sleep(dueMs - performance.now());
      for (let at = 0; at < request.length && socket.writable; at += PIECE_BYTES) {
        const piece = request.subarray(at, at + PIECE_BYTES);
        if (this.shape === 'narrow') await this.#waitForRoom(piece.length);
        if (socket.writable) write(piece);
      }
    };
    return Object.assign(socket, {
      write: (request: Buffer): boolean => {
        if (!LOOKUPS.includes(request.readInt16BE(4))) {
          depths.set(request.readInt32BE(8), this.roundTrips + 1);
          this.writes++;
        }
        const dueMs = performance.now() + (this.shape === 'far' ? FAR_MS : 0);
        carried = carried.then(() => carry(request, dueMs));
        return true;
      },
      end: () => void carried.then(() => end()),
    }).on('data', (chunk: Buffer) => responses.push(chunk));
  };

  /** Carries nothing until `release` is called. */
  hold(): void {
    this.#held = new Promise((resolve) => {
      this.release = resolve;
    });
  }

  async #waitForRoom(bytes: number): Promise<void> {
    // A timer that is late must not make the link narrower.
    this.#freeMs = Math.max(this.#freeMs, performance.now() - 100) + bytes / NARROW_BYTES_PER_MS;
    await sleep(this.#freeMs - performance.now());
  }
}
