import type { ShareHold } from '../../../kafka-protocol/messages/share-group-offsets.ts';
import type { ShareHost } from '../share-host.ts';
import { hasLimits, LIMIT_CONFIGS, type LimitName } from './core/types.ts';

/** Longer than the gaps between the shortages of a group that runs at its limit. */
const SHORTAGE_REMEMBERED_MS = 60_000;

/** How many attempts the group's pause and limits let one partition start. */
export class Permits {
  /** The records that this leader has delivered. */
  started = 0;
  readonly #host: Pick<ShareHost, 'clock' | 'configs'>;
  #unused = 0;
  #expiresMs = 0;
  #shortage: { readonly limit: LimitName; readonly atMs: number } | undefined;

  constructor(host: Pick<ShareHost, 'clock' | 'configs'>) {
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

  noteShortage(limit: LimitName): void {
    this.#shortage = { limit, atMs: this.#host.clock.monotonicMs() };
  }
}
