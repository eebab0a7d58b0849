/**
 * Delays a shard's commits while the backup captures the partitions one by one. A transaction committed in between
 * would be in only some of them. Aborts are not delayed.
 */
import type { TimerHandle, Timers } from '../../std/environment.ts';

export class CommitHold {
  readonly #timers: Timers;
  /** The name of the last hold, until a commit is proposed. */
  #name: string | undefined;
  /** Set while commits wait. */
  #timer: TimerHandle | undefined;
  readonly #waiting: (() => void)[] = [];
  #undecided = 0;
  readonly #whenDecided: (() => void)[] = [];

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Calls `began` once the commits in flight have completed. */
  begin(name: string, limitMs: number, began: () => void): void {
    this.#release();
    this.#name = name;
    this.#timer = this.#timers.after(limitMs, () => this.#release());
    if (this.#undecided === 0) began();
    else this.#whenDecided.push(began);
  }

  /** True if no commit was proposed since the hold of this name began. */
  end(name: string): boolean {
    if (name !== this.#name) return false;
    this.drop();
    return true;
  }

  /** Releases waiting commits and invalidates the hold. */
  drop(): void {
    this.#name = undefined;
    this.#release();
  }

  /** Runs `propose` now or after the hold. It must call `decided` when its commit completes. */
  pass(propose: (decided: () => void) => void): void {
    if (this.#timer !== undefined) {
      this.#waiting.push(() => this.pass(propose));
      return;
    }
    this.#name = undefined;
    this.#undecided++;
    propose(() => {
      if (--this.#undecided === 0) for (const began of this.#whenDecided.splice(0)) began();
    });
  }

  #release(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const resume of this.#waiting.splice(0)) resume();
  }
}
