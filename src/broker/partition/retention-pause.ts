/** Keeps a leader from deleting records while its topic waits for `flotilla topics confirm-retention`. */
import type { ConfirmSettings } from './confirm-settings.ts';

export class RetentionPause {
  readonly #confirmSettings: ConfirmSettings;
  readonly #isPaused: () => boolean;
  #hasPrevented = false;

  constructor(confirmSettings: ConfirmSettings, isPaused: () => boolean) {
    this.#confirmSettings = confirmSettings;
    this.#isPaused = isPaused;
  }

  /** Whether the topic is paused, and its configs would have deleted or compacted records of this partition. */
  get isKeepingRecords(): boolean {
    return this.#hasPrevented && this.#isPaused();
  }

  /** The pause is checked last, because confirming the settings brings this broker's metadata up to date. */
  readonly confirmDeletion: ConfirmSettings = (done) =>
    this.#confirmSettings((isConfirmed) => {
      this.#hasPrevented = this.#isPaused();
      done(isConfirmed && !this.#hasPrevented);
    });
}
