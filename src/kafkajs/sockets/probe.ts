import type { Socket } from 'node:net';
import { ApiKey } from './api-key.ts';
import { FrameCounter } from './frame-counter.ts';
import { openSocket, type Target } from './open-socket.ts';

/** Size, API key, version 1, correlation id and an empty client id. It needs no authentication. */
export const API_VERSIONS = Uint8Array.of(0, 0, 0, 10, 0, ApiKey.ApiVersions, 0, 1, 0, 0, 0, 0, 0, 0);
/** The last field of the response. */
const THROTTLE_TIME_BYTES = 4;
const UNREACHABLE = new Set(['EHOSTUNREACH', 'EHOSTDOWN', 'ENETUNREACH', 'ETIMEDOUT']);

/** A second connection that checks whether a broker still responds. It does not keep the process alive. */
export class Probe {
  #socket: Socket | undefined;
  readonly #target: Target;
  readonly #onReaction: () => void;

  /**
   * A refused or closed connection is a reaction too. A broker that is stopping or at its connection limit does that
   * while it still answers the requests that it has.
   */
  constructor(target: Target, onReaction: () => void) {
    this.#target = target;
    this.#onReaction = onReaction;
  }

  get isConnecting(): boolean {
    return this.#socket?.connecting === true;
  }

  send(address: string | undefined): void {
    if (this.#socket === undefined) this.#open(address);
    else this.#socket.write(API_VERSIONS);
  }

  close(): void {
    this.#socket?.destroy();
    this.#socket = undefined;
  }

  #open(address: string | undefined): void {
    const socket = openSocket(this.#target, () => socket.write(API_VERSIONS), address).unref();
    this.#socket = socket;
    const responses = new FrameCounter();
    let tail = Buffer.alloc(0);
    let isUnreachable = false;
    socket.on('data', (chunk: Buffer) => {
      const before = responses.count;
      responses.push(chunk);
      tail = Buffer.concat([tail, chunk]).subarray(-THROTTLE_TIME_BYTES);
      // A quota mutes the connection for the throttle time, but not a new one.
      if (responses.count > before && tail.some((byte) => byte !== 0)) this.close();
      this.#onReaction();
    });
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      isUnreachable = UNREACHABLE.has(code ?? '');
    });
    socket.on('close', () => {
      if (this.#socket !== socket) return;
      this.#socket = undefined;
      if (!isUnreachable) this.#onReaction();
    });
  }
}
