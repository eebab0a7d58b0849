/** The process that one kafkajs client lives in: its settings, its timers and its sockets. */
import type { Socket } from '../../../../src/std/network.ts';
import type { SeededRandom } from '../../../../src/std/seeded-random.ts';
import type { SimulatedTime } from '../../simulated-clock.ts';
import type { SimulatedClientNetwork } from '../simulated-client-network.ts';
import { asFailure, ClientFailure } from './client-failure.ts';

export interface ClientSettings {
  readonly requestTimeoutMs: number;
  readonly metadataMaxAgeMs: number;
  readonly initialRetryMs: number;
  readonly retries: number;
}

/** Idempotent producers get five retries, too, whatever the manual of kafkajs says. */
export const DEFAULT_SETTINGS: ClientSettings = {
  requestTimeoutMs: 30_000,
  metadataMaxAgeMs: 300_000,
  initialRetryMs: 300,
  retries: 5,
};
const RETRY_MAX_MS = 30_000;
const JITTER = 0.2;

export interface ClientOptions {
  readonly time: SimulatedTime;
  readonly network: SimulatedClientNetwork;
  readonly random: SeededRandom;
  readonly bootstrap: readonly number[];
  readonly clientId: string;
  /** Undefined: each connection has another address, as behind a pool of NAT addresses. */
  readonly address: string | undefined;
  readonly user?: string | undefined;
  readonly settings: ClientSettings;
  /** Asked for each response to Produce. True: the connection breaks just before that response arrives. */
  readonly losesResponse: () => boolean;
  readonly broken: (error: unknown) => void;
}

export class ClientProcess {
  readonly options: ClientOptions;
  readonly #waits = new Set<(failure: ClientFailure) => void>();
  readonly #sockets = new Set<Socket>();
  #exit: ClientFailure | undefined;

  constructor(options: ClientOptions) {
    this.options = options;
  }

  get hasExited(): boolean {
    return this.#exit !== undefined;
  }

  /** Closes all sockets and fails all operations. */
  exit(): void {
    this.#exit ??= new ClientFailure('final', 'The application has exited');
    for (const socket of this.#sockets) socket.destroy();
    this.#sockets.clear();
    for (const reject of [...this.#waits]) reject(this.#exit);
  }

  async openSocket(port: number): Promise<Socket> {
    const { network, user, address } = this.options;
    const socket = await network.connect(port, user, address).catch(() => undefined);
    if (this.#exit !== undefined) {
      socket?.destroy();
      throw this.#exit;
    }
    if (socket === undefined) throw new ClientFailure('unreachable', `No connection to port ${port}`);
    this.#sockets.add(socket);
    return socket;
  }

  /** Settles as `work` does, unless the process exits or the time is up first. The work itself goes on. */
  within<T>(work: Promise<T>, limitMs: number, kind: 'timeout' | 'final'): Promise<T> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        timer.cancel();
        this.#waits.delete(fail);
      };
      const fail = (error: unknown): void => {
        end();
        reject(error);
      };
      const timer = this.options.time.after(limitMs, () => fail(new ClientFailure(kind, `Waited ${limitMs} ms`)));
      this.#waits.add(fail);
      work.then((value) => {
        end();
        resolve(value);
      }, fail);
      if (this.#exit !== undefined) fail(this.#exit);
    });
  }

  sleep(ms: number): Promise<void> {
    const slept = new Promise<void>((resolve) => this.options.time.after(ms, () => resolve()));
    return this.within(slept, ms + 1, 'final');
  }

  /** Exponential backoff. A failure that `isRetried` rejects is passed on as it is, so an outer retry may take it. */
  async retry<T>(attempt: () => Promise<T>, isRetried = (failure: ClientFailure) => failure.isRetriable): Promise<T> {
    const { random, settings } = this.options;
    const jittered = (ms: number): number => Math.ceil(ms * (1 + JITTER * (2 * random.next() - 1)));
    let pauseMs = settings.initialRetryMs;
    for (let retries = 0; ; retries++) {
      try {
        return await attempt();
      } catch (error) {
        const failure = asFailure(error);
        if (!isRetried(failure)) throw failure;
        if (retries === settings.retries) throw new ClientFailure('final', `Retries used up: ${failure.message}`);
      }
      await this.sleep(Math.min(jittered(pauseMs), RETRY_MAX_MS));
      pauseMs *= 2;
    }
  }
}
