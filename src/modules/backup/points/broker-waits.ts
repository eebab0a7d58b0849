/** Timeouts for uploads. A broker that is slow gets more time, so that it does not repeat the same upload for ever. */
import type { Environment } from '../../../std/environment.ts';

export interface WaitLimits {
  readonly minMs: number;
  /** A broker that hangs delays the recovery points of all others by this much. */
  readonly maxMs: number;
}

export class BrokerWaits {
  readonly #clock: Environment['clock'];
  readonly #limits: WaitLimits;
  readonly #waitsMs = new Map<number, number>();

  constructor(clock: Environment['clock'], limits: WaitLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** The broker's next timeout is twice as long as this request takes, and at least half of this one's. */
  async send<Response>(broker: number, request: (timeoutMs: number) => Promise<Response>): Promise<Response> {
    const { minMs, maxMs } = this.#limits;
    const waitMs = this.#waitsMs.get(broker) ?? minMs;
    const startMs = this.#clock.monotonicMs();
    try {
      return await request(waitMs);
    } finally {
      const tookMs = this.#clock.monotonicMs() - startMs;
      this.#waitsMs.set(broker, Math.min(maxMs, Math.max(minMs, waitMs / 2, 2 * tookMs)));
    }
  }
}
