import type { ValuedRange } from '../../../broker/partition/shares/offset-ranges.ts';
import type { ShareHold } from '../../../kafka-protocol/messages/share-group-offsets.ts';
import type { Acknowledgement } from '../acknowledgements.ts';
import type { Lock } from '../record-locks.ts';
import type { ShareHost } from '../share-host.ts';
import { hasLimits, LIMIT_CONFIGS, type LimitName, REFUND } from './core/types.ts';

/** Longer than the gaps between the shortages of a group that runs at its limit. */
const SHORTAGE_REMEMBERED_MS = 60_000;

type PermitsHost = Pick<ShareHost, 'clock' | 'configs' | 'stampMs'>;

/** How many attempts the group's pause and limits let one partition start. */
export class Permits {
  /** The records that this leader has delivered. */
  started = 0;
  readonly #host: PermitsHost;
  #unused = 0;
  #expiresMs = 0;
  /** The jobs that were handed back without a start, and when the earliest was delivered. */
  #refund: { readonly count: number; readonly sinceMs: number } | undefined;
  #shortage: { readonly limit: LimitName; readonly atMs: number } | undefined;

  constructor(host: PermitsHost) {
    this.#host = host;
  }

  get isPaused(): boolean {
    return this.#host.configs()['share.delivery.paused'];
  }

  /** The group has a rate limit or a limit on concurrency. */
  get areNeeded(): boolean {
    return hasLimits(this.#host.configs());
  }

  /** The pause, or the limit that has lately made this partition's jobs wait. */
  get heldBy(): ShareHold | undefined {
    if (this.isPaused) return 'pause';
    if (this.#shortage === undefined) return undefined;
    const { limit, atMs } = this.#shortage;
    const isRecent = this.#host.clock.monotonicMs() - atMs < SHORTAGE_REMEMBERED_MS;
    return isRecent && this.#host.configs()[LIMIT_CONFIGS[limit]] > 0 ? limit : undefined;
  }

  get unused(): number {
    return this.#unused > 0 && this.#host.clock.monotonicMs() < this.#expiresMs ? this.#unused : 0;
  }

  get room(): number {
    const configs = this.#host.configs();
    if (configs['share.delivery.paused']) return 0;
    return hasLimits(configs) ? this.unused : Number.POSITIVE_INFINITY;
  }

  add(count: number, expiresMs: number): void {
    this.#unused = this.unused + count;
    this.#expiresMs = expiresMs;
  }

  use(count: number): void {
    this.#unused = Math.max(0, this.#unused - count);
  }

  dropUnused(): void {
    this.#unused = 0;
  }

  get hasRefund(): boolean {
    return this.#refund !== undefined;
  }

  /** To be called while the acknowledged records are still locked. A stopping worker hands back what it has not started. */
  noteUnstarted(acknowledgements: readonly Acknowledgement[], locks: readonly ValuedRange<Lock>[]): void {
    for (const { from, to, value: type, failure } of acknowledgements) {
      if (type !== 'release' || failure.isAttempt || failure.delayMs >= 0 || !this.areNeeded) continue;
      for (const lock of locks) {
        const count = Math.min(to, lock.to) - Math.max(from, lock.from);
        if (count <= 0 || lock.value.kind !== 'lease') continue;
        const earlier = this.#refund ?? { count: 0, sinceMs: Number.POSITIVE_INFINITY };
        this.#refund = { count: earlier.count + count, sinceMs: Math.min(earlier.sinceMs, lock.value.sinceMs) };
      }
    }
  }

  /** A refund is reported once, because a lost one only makes a job wait. */
  takeRefund(): number {
    const refund = this.#refund;
    this.#refund = undefined;
    return refund !== undefined && this.#host.stampMs() - refund.sinceMs <= REFUND.ageMsMax ? refund.count : 0;
  }

  noteShortage(limit: LimitName): void {
    this.#shortage = { limit, atMs: this.#host.clock.monotonicMs() };
  }
}
