/**
 * Brokers that were frozen together are still a quorum when they thaw, even if a recovery has declared them lost
 * meanwhile. So after a long pause, clients get no response until every peer has had the chance to say so.
 */

import { StoreRefusedError } from '../../raft/identity/store-claim.ts';
import type { PeerAddress } from '../../raft/transport.ts';
import type { Clock, TimerHandle, Timers } from '../../std/environment.ts';
import { onSharedTimer, TICK_MS } from '../../std/shared-timer.ts';

/** A recovery waits until the lost brokers have been offline this long, so a shorter pause cannot hide one. */
export const LONG_PAUSE_MS = 3_000;
/** A process that has just thawed is busy, and its first requests may time out. */
const ATTEMPTS = 3;

export interface PauseFenceOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** A peer can have several, of which some are outdated. */
  addresses(): Iterable<PeerAddress>;
  /** Rejects if the peer does not respond, or with a {@link StoreRefusedError}. */
  introduce(address: PeerAddress): Promise<void>;
  fail(error: unknown): void;
}

export class PauseFence {
  readonly #options: PauseFenceOptions;
  #monotonicMs = 0;
  #wallMs = 0;
  #timer: TimerHandle | undefined;
  #pauses = 0;
  /** Undefined while responses may be sent. */
  #waiting: Set<() => void> | undefined;

  constructor(options: PauseFenceOptions) {
    this.#options = options;
  }

  start(): void {
    this.#notePause();
    this.#timer = onSharedTimer(this.#options.timers, TICK_MS, () => this.start());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** True if a response must wait. `retry` is then called later, unless this broker was declared lost. */
  holds(retry: () => void): boolean {
    this.#notePause();
    return this.#waiting?.add(retry) !== undefined;
  }

  async passed(): Promise<void> {
    await new Promise<void>((resolve) => this.holds(resolve) || resolve());
  }

  #notePause(): void {
    const { clock, fail } = this.#options;
    const monotonicMs = clock.monotonicMs();
    const wallMs = clock.wallMs();
    // The monotonic clock stands still while a machine is suspended.
    const passedMs = Math.max(monotonicMs - this.#monotonicMs, wallMs - this.#wallMs);
    this.#monotonicMs = monotonicMs;
    this.#wallMs = wallMs;
    if (passedMs >= LONG_PAUSE_MS && this.#timer !== undefined) this.#askPeers(++this.#pauses).catch(fail);
  }

  async #askPeers(pause: number): Promise<void> {
    const waiting = this.#waiting ?? new Set();
    this.#waiting = waiting;
    const peers = Map.groupBy([...this.#options.addresses()], ({ brokerId }) => brokerId);
    await Promise.all(Array.from(peers.values(), (addresses) => this.#ask(addresses)));
    this.#notePause();
    if (pause !== this.#pauses) return;
    this.#waiting = undefined;
    for (const retry of waiting) retry();
  }

  async #ask(addresses: readonly PeerAddress[]): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      try {
        return await Promise.any(addresses.map(this.#options.introduce));
      } catch (error) {
        const refusal = (error as AggregateError).errors.find((each) => each instanceof StoreRefusedError);
        if (refusal !== undefined) throw refusal;
      }
    }
  }
}
