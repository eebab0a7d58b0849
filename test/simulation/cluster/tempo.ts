/**
 * The pace of a run. Most seeds are short and busy. Some have a calm period of many minutes, with little load and rare
 * but long faults. Only these reach the long timers: session timeouts, stalled snapshot transfers, checkpoints by age
 * and retention. A calm minute costs little more than its heartbeats.
 */
export class Tempo {
  /** Multiplies the pauses of clients and the time between faults. */
  scale = 1;

  /** Multiplies fault durations and retry backoffs. */
  get faultScale(): number {
    return Math.min(this.scale, 8);
  }
}
