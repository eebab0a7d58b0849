/**
 * A low-level connection to a Kafka broker. Requests are pipelined, and responses arrive in order. It runs on any
 * {@link Socket}, so benchmarks, chaos tests, the simulation and the command line share it.
 */
import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../kafka-protocol/api.ts';
import { FrameParser } from '../kafka-protocol/framing.ts';
import { decodeCorrelationId, decodeResponse, encodeRequest } from '../kafka-protocol/headers.ts';
import type { TimerHandle, Timers } from '../std/environment.ts';
import type { Socket } from '../std/network.ts';

/** How long a broker may be silent while a request is pending. Longer than the wait time of any request. */
const SILENCE_MAX_MS = 90_000;
const READING_MS_MAX = 3000;
const HTTP_START = Buffer.from('HTTP');

/** Shared instances: a simulation closes thousands of connections, and stack traces would dominate the cost. */
export const CLOSED = new Error('The broker closed the connection');
export const CLOSED_HERE = new Error('The client closed the connection');
export const TIMED_OUT = new Error('The request timed out');

export function isConnectionRefused(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ECONNREFUSED';
}

interface Pending {
  readonly correlationId: number;
  settle(frame: Uint8Array): void;
  fail(error: Error): void;
}

export interface ConnectionOptions {
  readonly timers: Timers;
  readonly clientId: string;
  readonly firstCorrelationId?: number;
  /** Called after a malformed or unexpected response. The connection is already closed. */
  readonly broken?: (error: Error) => void;
  readonly onDisconnected?: ((error: Error) => void) | undefined;
}

export class Connection {
  readonly #socket: Socket;
  readonly #options: ConnectionOptions;
  readonly #parser = new FrameParser();
  readonly #pending: Pending[] = [];
  #correlationId: number;
  #failure: Error | undefined;
  #silence: TimerHandle | undefined;
  #isHeard = false;
  #hasReceived = false;

  constructor(socket: Socket, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#correlationId = options.firstCorrelationId ?? 0;
    socket.handlers = {
      data: (chunk) => this.#receive(chunk),
      closed: () => this.#fail(CLOSED),
    };
  }

  get isOpen(): boolean {
    return this.#failure === undefined;
  }

  /** Sends a request without waiting for earlier ones. Callbacks run in request order. */
  send<A extends AnyApi>(
    api: A,
    version: number,
    body: EncodableRequestOf<A>,
    done: (response: DecodedResponseOf<A>) => void,
    failed: (error: Error) => void,
  ): void {
    if (this.#failure !== undefined) return failed(this.#failure);
    const correlationId = this.#takeCorrelationId();
    const settle = (frame: Uint8Array): void => {
      const response = decodeResponse(api, version, frame).body;
      // Dequeue after decoding, so that a malformed response fails its request, but before `done`, which may close the
      // connection.
      this.#pending.shift();
      done(response);
    };
    this.#pending.push({ correlationId, settle, fail: failed });
    this.#write(api, version, correlationId, body);
    this.#silence ??= this.#listen();
  }

  /** Sends a request that has no response (Produce with acks 0). False if the connection is gone. */
  sendOneWay<A extends AnyApi>(api: A, version: number, body: EncodableRequestOf<A>): boolean {
    if (this.#failure !== undefined) return false;
    this.#write(api, version, this.#takeCorrelationId(), body);
    return true;
  }

  /** If `timeoutMs` expires, rejects and closes the connection. */
  request<A extends AnyApi>(
    api: A,
    version: number,
    body: EncodableRequestOf<A>,
    timeoutMs?: number,
  ): Promise<DecodedResponseOf<A>> {
    return new Promise((resolve, reject) => {
      if (timeoutMs === undefined) return this.send(api, version, body, resolve, reject);
      const timer = afterReading(this.#options.timers, timeoutMs, () => {
        reject(TIMED_OUT);
        this.close();
      });
      const done = (response: DecodedResponseOf<A>): void => {
        timer.cancel();
        resolve(response);
      };
      this.send(api, version, body, done, (error) => {
        timer.cancel();
        reject(error);
      });
    });
  }

  close(): void {
    this.#socket.destroy();
    this.#fail(CLOSED_HERE);
  }

  /** The id is an int32, which a busy queue worker uses up within weeks. */
  #takeCorrelationId(): number {
    const id = this.#correlationId;
    this.#correlationId = (id + 1) % 2 ** 31;
    return id;
  }

  #write<A extends AnyApi>(api: A, version: number, correlationId: number, body: EncodableRequestOf<A>): void {
    const { clientId } = this.#options;
    this.#socket.write(encodeRequest(api, version, { correlationId, clientId }, body), () => undefined);
  }

  #receive(chunk: Uint8Array): void {
    if (this.#failure !== undefined) return;
    this.#isHeard = true;
    const isFirst = !this.#hasReceived;
    this.#hasReceived = true;
    try {
      if (isFirst && HTTP_START.equals(chunk.subarray(0, HTTP_START.length)))
        throw new Error("That is an HTTP port. Use a broker's Kafka port, which is 9092 by default");
      this.#parser.push(chunk, (frame) => this.#settle(frame));
    } catch (error) {
      // Nothing else on this connection can be trusted.
      this.#socket.destroy();
      this.#fail(error as Error);
      this.#options.broken?.(error as Error);
    }
  }

  #settle(frame: Uint8Array): void {
    const pending = this.#pending[0];
    const correlationId = decodeCorrelationId(frame);
    if (pending?.correlationId !== correlationId) {
      throw new Error(`A response has correlation id ${correlationId} instead of ${pending?.correlationId ?? 'none'}`);
    }
    pending.settle(frame);
  }

  /** Uses one timer for all requests, since thousands may be in flight. */
  #listen(): TimerHandle {
    this.#isHeard = false;
    return afterReading(this.#options.timers, SILENCE_MAX_MS, () => {
      this.#silence = undefined;
      if (this.#pending.length === 0) return;
      if (this.#isHeard) this.#silence = this.#listen();
      else {
        this.#socket.destroy();
        this.#fail(new Error(`The broker has a pending request and sent nothing for ${SILENCE_MAX_MS / 1000} s`));
      }
    });
  }

  #fail(error: Error): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#silence?.cancel();
    this.#silence = undefined;
    for (const { fail } of this.#pending.splice(0)) fail(error);
    this.#options.onDisconnected?.(error);
  }
}

/** A timer whose last part starts only after the first has ended, so that a blocked event loop cannot use it all up. */
function afterReading(timers: Timers, delayMs: number, callback: () => void): TimerHandle {
  const lastMs = Math.min(delayMs / 4, READING_MS_MAX);
  let timer = timers.after(delayMs - lastMs, () => {
    timer = timers.after(lastMs, callback);
  });
  return { cancel: () => timer.cancel() };
}
