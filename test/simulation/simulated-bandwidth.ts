/** The network interfaces of simulated brokers. The connections that share one take turns, a burst at a time. */

export const BURST_BYTES = 8 * 1024;

export type Direction = 'in' | 'out';

interface Bottleneck {
  readonly bytesPerMs: number;
  /** When the bursts in its queue will have passed. */
  freeMs: number;
}

export class SimulatedBandwidth {
  readonly #bottlenecks = { in: new Map<number, Bottleneck>(), out: new Map<number, Bottleneck>() };

  limit(broker: number, bytesPerSecond: number, directions: readonly Direction[] = ['in', 'out']): void {
    for (const each of directions)
      this.#bottlenecks[each].set(broker, { bytesPerMs: bytesPerSecond / 1000, freeMs: 0 });
  }

  lift(): void {
    this.#bottlenecks.in.clear();
    this.#bottlenecks.out.clear();
  }

  isLimited(from: number, to: number): boolean {
    return this.#bottlenecks.out.has(from) || this.#bottlenecks.in.has(to);
  }

  /** Queues a burst at both ends, and returns when it will have arrived. */
  carry(from: number, to: number, bytes: number, nowMs: number): number {
    let arrivesMs = nowMs;
    for (const bottleneck of [this.#bottlenecks.out.get(from), this.#bottlenecks.in.get(to)]) {
      if (bottleneck === undefined) continue;
      bottleneck.freeMs = Math.max(bottleneck.freeMs, nowMs) + bytes / bottleneck.bytesPerMs;
      arrivesMs = Math.max(arrivesMs, bottleneck.freeMs);
    }
    return arrivesMs;
  }
}
