import type { Socket } from 'node:net';
import { ApiKey } from '../kafka-protocol/api-keys.ts';
import { FrameCounter } from './frame-counter.ts';

/** The API key follows the size of the frame. */
const API_KEY_AT = 4;

/** One of kafkajs's connections, and whether the broker owes it a response. */
export class WatchedConnection {
  readonly socket: Socket;
  usesSasl = false;
  readonly #responses = new FrameCounter();
  #requests = 0;

  constructor(socket: Socket) {
    this.socket = socket;
    socket.on('data', (chunk: Buffer) => this.#responses.push(chunk));
    // Sockets have no event for writes. kafkajs writes each request in one piece.
    const write = socket.write.bind(socket) as (...args: unknown[]) => boolean;
    socket.write = (request: Uint8Array | string, ...rest: unknown[]): boolean => {
      this.#requests++;
      this.usesSasl ||= request[API_KEY_AT] === 0 && request[API_KEY_AT + 1] === ApiKey.SaslHandshake;
      return write(request, ...rest);
    };
  }

  /** Stays true after a Produce with acks 0, whose sender has no other way to notice a frozen broker. */
  get isWaiting(): boolean {
    return this.#requests > this.#responses.count && !this.socket.writableEnded;
  }

  cut(error: Error): void {
    // kafkajs would attribute an error on a socket that it has ended to that socket's replacement.
    this.socket.destroy(this.socket.writableEnded ? undefined : error);
  }
}
