/**
 * Keeps a shard from deciding commits while the backup takes the state of one partition after the other: a transaction
 * that is committed in between would be in some of them only. Aborts go on.
 */
import type { TimerHandle, Timers } from '../../std/environment.ts';

export class CommitHold {
  readonly #timers: Timers;
  /** Of the last hold, as long as no commit was proposed since it began. */
  #name: string | undefined;
  /** Set while commits wait. */
  #timer: TimerHandle | undefined;
  readonly #waiting: (() => void)[] = [];
  #undecided = 0;
  readonly #whenDecided: (() => void)[] = [];

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Calls back when the commits that are under way have their outcomes. */
  begin(name: string, limitMs: number, began: () => void): void {
    this.#letGo();
    this.#name = name;
    this.#timer = this.#timers.after(limitMs, () => this.#letGo());
    if (this.#undecided === 0) began();
    else this.#whenDecided.push(began);
  }

  /** True if no commit was proposed since the hold of this name began. */
  end(name: string): boolean {
    if (name !== this.#name) return false;
    this.drop();
    return true;
  }

  /** Nobody can rely on the hold any more. */
  drop(): void {
    this.#name = undefined;
    this.#letGo();
  }

  /** Runs `propose` now, or when the hold is over. It calls back when its commit has an outcome. */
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

  #letGo(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const goOn of this.#waiting.splice(0)) goOn();
  }
}
