/** The Produce requests that are under way to one broker, and what they have shown about the link. */
import { nowMs } from './real-time.ts';

/** Calls share a batch or a request up to this size, which is below Kafka's default limits for both. */
export const SHARED_BYTES_MAX = 1_000_000;
/** The rest of a backlog waits in the outboxes, where it can still go to another leader. */
const BURST_BYTES = 4 * SHARED_BYTES_MAX;
/** A link is taken to be this slow until it has proved faster. */
const BYTES_PER_MS_MIN = 1;
const FAR_MS = 20;
const GROWTH_MAX = 8;
/** The links to several brokers may share one bottleneck. */
const SHARE_OF_TIMEOUT = 1 / 4;

export interface Flight {
  readonly startMs: number;
  /** An upper bound before compression. */
  bytes: number;
  /** The factor for its timeout. */
  readonly patience: number;
}

export class Lane {
  /** The size of a shared request that the link carries well within the timeout. */
  shareBytes: number;
  newestMs = 0;
  readonly #timeoutMs: number;
  readonly #shareBytesMin: number;
  readonly #flights = new Set<Flight>();
  #bytes = 0;
  #patience = 1;
  #quickestMs: number | undefined;
  #lastTurn: Promise<unknown> = Promise.resolve();

  constructor(requestTimeoutMs: number) {
    this.#timeoutMs = requestTimeoutMs;
    this.#shareBytesMin = Math.min(requestTimeoutMs * BYTES_PER_MS_MIN, SHARED_BYTES_MAX);
    this.shareBytes = this.#shareBytesMin;
  }

  /** Undefined while it is idle. */
  get oldestMs(): number | undefined {
    return this.#flights.values().next().value?.startMs;
  }

  /** Even its quickest response was slow, which a busy broker would not explain. */
  get isFar(): boolean {
    return (this.#quickestMs ?? 0) >= FAR_MS;
  }

  get roomBytes(): number {
    return BURST_BYTES - this.#bytes;
  }

  open(): Flight {
    const flight = { startMs: nowMs(), bytes: 0, patience: this.#patience };
    this.#flights.add(flight);
    this.newestMs = flight.startMs;
    return flight;
  }

  load(flight: Flight, bytes: number): void {
    flight.bytes += bytes;
    this.#bytes += bytes;
  }

  /** A request that is compressed more quickly must not overtake an earlier one. */
  inOrder<T>(ready: Promise<T>): Promise<T> {
    const turn = this.#lastTurn.then(() => ready);
    this.#lastTurn = turn.then(() => {});
    return turn;
  }

  /** A batch in doubt cannot be split, so it gets more time if the link has become slower. */
  timeoutMsOf({ bytes, patience }: Flight): number {
    return Math.min(this.#timeoutMs * patience, bytes / BYTES_PER_MS_MIN);
  }

  close(flight: Flight, outcome: 'response' | 'timeout' | 'other'): void {
    this.#flights.delete(flight);
    this.#bytes -= flight.bytes;
    if (outcome === 'timeout') {
      this.#patience = 2 * flight.patience;
      this.shareBytes = this.#shareBytesMin;
    } else if (outcome === 'response') {
      const tookMs = nowMs() - flight.startMs;
      this.#quickestMs = Math.min(this.#quickestMs ?? tookMs, tookMs);
      const growth = Math.min((this.#timeoutMs * SHARE_OF_TIMEOUT) / tookMs, GROWTH_MAX);
      const bytes = Math.max(flight.bytes * growth, growth < 1 ? this.#shareBytesMin : this.shareBytes);
      this.shareBytes = Math.min(bytes, SHARED_BYTES_MAX);
      if (growth >= 1) this.#patience = 1;
    }
  }
}
