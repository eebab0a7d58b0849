/** Decides when to respond to a Fetch (Kafka's purgatory). A wake-up checks only the partition that changed. */
import type { TimerHandle, Timers } from '../../../std/environment.ts';
import type { RequestContext } from '../../network/dispatch.ts';
import { NOT_READY_PARK_MS } from '../partition-access.ts';
import type { FetchScope } from './fetch-scope.ts';
import { type FetchTarget, isReadable, isServed } from './fetch-target.ts';

/** In place of a target's bytes: its leader is not ready. */
const NOT_READY = -1;
/** In place of a target's bytes: the follower has not applied the fetch offset yet. */
const BEHIND = -2;

export class FetchWait {
  readonly #scope: FetchScope;
  readonly #minBytes: number;
  readonly #maxWaitMs: number;
  readonly #timers: Timers;
  /** What each target contributes to #availableBytes. */
  readonly #bytes: number[];
  #availableBytes = 0;
  /** Targets that are NOT_READY or BEHIND. */
  #notReady = 0;
  #mustAnswer = false;
  /** A partition has more than its limit. */
  #hasBacklog = false;
  #mayWait: boolean;

  constructor(scope: FetchScope, minBytes: number, maxWaitMs: number, services: { timers: Timers }) {
    const { length } = scope.targets;
    this.#scope = scope;
    this.#minBytes = minBytes;
    this.#maxWaitMs = maxWaitMs;
    this.#timers = services.timers;
    this.#mayWait = maxWaitMs > 0 && !scope.isEmpty;
    this.#bytes = new Array<number>(length).fill(0);
    for (let position = 0; position < length; position++) this.#recount(position);
  }

  /** Bytes readable now, capped per partition. */
  get availableBytes(): number {
    return this.#availableBytes;
  }

  get isOver(): boolean {
    const isDue = this.#availableBytes >= this.#minBytes || this.#hasBacklog || !this.#mayWait;
    return this.#mustAnswer || (isDue && this.#notReady === 0);
  }

  /** Resolves when the response is due or the client disconnects. */
  untilOver(context: RequestContext): Promise<void> {
    return new Promise((resolve) => {
      let giveUp: TimerHandle | undefined;
      const finish = (): void => {
        stopWatching();
        answer?.cancel();
        giveUp?.cancel();
        unsubscribe();
        resolve();
      };
      // Even with a long max wait, give up early on an unready replica, so that the client can find another.
      const limitUnready = (): void => {
        if (this.#notReady === 0) return;
        giveUp ??= this.#timers.after(NOT_READY_PARK_MS, () => {
          giveUp = undefined;
          if (this.#notReady > 0) finish();
        });
      };
      const changed = (position: number): void => {
        this.#recount(position);
        if (this.isOver) finish();
        else limitUnready();
      };
      // A follower gets its full time to catch up, or a short max wait would send the client back and forth.
      const expire = (): void => {
        this.#mayWait = false;
        if (!this.#bytes.includes(BEHIND)) finish();
      };
      const stopWatching = this.#scope.watch({ changed, ended: finish });
      const answer = this.#mayWait ? this.#timers.after(this.#maxWaitMs, expire) : undefined;
      limitUnready();
      const unsubscribe = context.onClosed(finish);
    });
  }

  /** Recomputes one target's contribution. */
  #recount(position: number): void {
    const before = this.#bytes[position] ?? 0;
    if (before < 0) this.#notReady--;
    else this.#availableBytes -= before;
    const bytes = this.#bytesOf(this.#scope.targets[position]!);
    this.#bytes[position] = bytes;
    if (bytes < 0) this.#notReady++;
    else this.#availableBytes += bytes;
  }

  #bytesOf(target: FetchTarget): number {
    const { log, fetchOffset, maxBytes, isolation, isFollower } = target;
    if (isReadable(target)) {
      const bytes = log!.bytesAvailable(fetchOffset, Math.max(0, maxBytes) + 1, isolation);
      // Waiting would not enlarge this partition's share, and would let its backlog grow.
      if (bytes > maxBytes && maxBytes > 0) this.#hasBacklog = true;
      return Math.min(bytes, Math.max(0, maxBytes));
    }
    // Report a lost leadership at once, but wait for a new leader to become ready.
    if (!isFollower && log?.isLeader === true && !log.isReady) return NOT_READY;
    if (isFollower && isServed(target) && fetchOffset > log!.highWatermark) return BEHIND;
    this.#mustAnswer = true;
    return 0;
  }
}
