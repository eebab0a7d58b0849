import type { Socket } from 'node:net';
import { ApiKey } from './api-key.ts';
import { brokersIn } from './brokers-in.ts';
import { FrameCounter } from './frame-counter.ts';
import type { KnownBrokers } from './known-brokers.ts';
import type { Address } from './open-socket.ts';

/** These fields follow the size of a request. */
const API_KEY_AT = 4;
const VERSION_AT = 6;
const CORRELATION_ID_AT = 8;
const CORRELATION_ID_BYTES = 4;

/** One of kafkajs's connections: whether the broker owes it a response, and what it reveals about the cluster. */
export class WatchedConnection {
  readonly socket: Socket;
  readonly #broker: Address;
  readonly #known: KnownBrokers;
  readonly #responses = new FrameCounter((head) => this.#received(head));
  #requests = 0;
  /** The latest Metadata request, until its response arrives. */
  #metadata: { readonly version: number; readonly correlationId: number } | undefined;

  constructor(socket: Socket, broker: Address, known: KnownBrokers) {
    this.socket = socket;
    this.#broker = broker;
    this.#known = known;
    socket.on('data', (chunk: Buffer) => this.#responses.push(chunk));
    // Sockets have no event for writes. kafkajs writes each request in one piece.
    const write = socket.write.bind(socket) as (...args: unknown[]) => boolean;
    socket.write = (request: Uint8Array | string, ...rest: unknown[]): boolean => {
      this.#sent(request);
      return write(request, ...rest);
    };
  }

  /** Stays true after a Produce with acks 0, whose sender has no other way to notice a frozen broker. */
  get isWaiting(): boolean {
    return this.#requests > this.#responses.count && !this.socket.writableEnded;
  }

  cut(error: Error): void {
    const { socket } = this;
    // kafkajs would attribute the events of a socket that it has ended to that socket's replacement.
    if (!socket.writableEnded && !socket.destroyed) {
      // After an end kafkajs forgets the broker at once. After an error alone, a consumer would try it again first.
      // But a consumer that forgets its only broker crashes.
      if (this.#requests > 0 && !this.#known.wasListedAlone(this.#broker)) socket.emit('end');
      socket.emit('error', error);
    }
    socket.destroy();
  }

  #sent(request: Uint8Array | string): void {
    this.#requests++;
    if (!Buffer.isBuffer(request) || request.length < CORRELATION_ID_AT + CORRELATION_ID_BYTES) return;
    const apiKey = request.readInt16BE(API_KEY_AT);
    if (apiKey === ApiKey.SaslHandshake) this.#known.usesSasl = true;
    if (apiKey !== ApiKey.Metadata) return;
    this.#metadata = {
      version: request.readInt16BE(VERSION_AT),
      correlationId: request.readInt32BE(CORRELATION_ID_AT),
    };
  }

  #received(head: readonly Uint8Array[]): void {
    if (this.#metadata === undefined) return;
    const response = Buffer.concat(head);
    if (response.length < CORRELATION_ID_BYTES || response.readInt32BE() !== this.#metadata.correlationId) return;
    this.#known.learn(this.#broker, brokersIn(response, this.#metadata.version));
    this.#metadata = undefined;
  }
}
