/**
 * A connection to a Kafka broker with nothing between the caller and the wire: requests are pipelined, and their responses
 * come in the order of sending. It runs on any {@link Socket}, so bench, chaos, simulation and command line share it.
 */
import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../kafka-protocol/api.ts';
import { FrameParser } from '../kafka-protocol/framing.ts';
import { decodeCorrelationId, decodeResponse, encodeRequest } from '../kafka-protocol/headers.ts';
import type { TimerHandle, Timers } from '../std/environment.ts';
import type { Socket } from '../std/network.ts';

/** A broker that owes an answer and sends nothing for so long is given up. More than what any request lets it wait. */
const SILENCE_MAX_MS = 90_000;

/** Made once: in a simulation thousands of connections end, and a stack costs more than all else about it. */
export const CLOSED = new Error('The broker closed the connection');
const CLOSED_HERE = new Error('The client closed the connection');
export const NO_ANSWER = new Error('No answer in time');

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
  /** The broker sent what no Kafka broker sends, or not what was asked for. The connection is closed already. */
  readonly broken?: (error: Error) => void;
}

export class Connection {
  readonly #socket: Socket;
  readonly #options: ConnectionOptions;
  readonly #parser = new FrameParser();
  readonly #pending: Pending[] = [];
  #correlationId = 0;
  #failure: Error | undefined;
  #silence: TimerHandle | undefined;
  #isHeard = false;

  constructor(socket: Socket, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    socket.handlers = {
      data: (chunk) => this.#receive(chunk),
      closed: () => this.#fail(CLOSED),
    };
  }

  get isOpen(): boolean {
    return this.#failure === undefined;
  }

  /** Sends a request without waiting; calls back with the decoded response, in the order of sending. */
  send<A extends AnyApi>(
    api: A,
    version: number,
    body: EncodableRequestOf<A>,
    done: (response: DecodedResponseOf<A>) => void,
    failed: (error: Error) => void,
  ): void {
    if (this.#failure !== undefined) return failed(this.#failure);
    const correlationId = this.#correlationId++;
    const settle = (frame: Uint8Array): void => {
      const response = decodeResponse(api, version, frame).body;
      // Only now: a response that can not be read fails its request. And not later: `done` may close the connection.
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
    this.#write(api, version, this.#correlationId++, body);
    return true;
  }

  /** With `timeoutMs`: rejects, and ends the connection, without an answer in time. */
  request<A extends AnyApi>(
    api: A,
    version: number,
    body: EncodableRequestOf<A>,
    timeoutMs?: number,
  ): Promise<DecodedResponseOf<A>> {
    return new Promise((resolve, reject) => {
      if (timeoutMs === undefined) return this.send(api, version, body, resolve, reject);
      const timer = this.#options.timers.after(timeoutMs, () => {
        reject(NO_ANSWER);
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

  #write<A extends AnyApi>(api: A, version: number, correlationId: number, body: EncodableRequestOf<A>): void {
    const { clientId } = this.#options;
    this.#socket.write(encodeRequest(api, version, { correlationId, clientId }, body), () => undefined);
  }

  #receive(chunk: Uint8Array): void {
    if (this.#failure !== undefined) return;
    this.#isHeard = true;
    try {
      this.#parser.push(chunk, (frame) => this.#settle(frame));
    } catch (error) {
      // Nothing on this connection can be believed any more.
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

  /** One timer, not one a request: thousands may be under way. */
  #listen(): TimerHandle {
    this.#isHeard = false;
    return this.#options.timers.after(SILENCE_MAX_MS, () => {
      this.#silence = undefined;
      if (this.#pending.length === 0) return;
      if (this.#isHeard) this.#silence = this.#listen();
      else {
        this.#socket.destroy();
        this.#fail(new Error(`The broker owes an answer and sent nothing for ${SILENCE_MAX_MS / 1000} s`));
      }
    });
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#silence?.cancel();
    this.#silence = undefined;
    for (const { fail } of this.#pending.splice(0)) fail(this.#failure);
  }
}
