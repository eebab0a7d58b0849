type Undo = () => unknown;

/** Each phase of the start registers how it is undone, so that a stop at any moment undoes what exists. */
export class Shutdown {
  readonly #tasks: Undo[] = [];
  readonly #deferred: Undo[] = [];
  #hasBegun = false;
  #ended: Promise<void> | undefined;

  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** For background work. All of it is stopped at once, before anything is closed. */
  first(stop: Undo): void {
    this.#tasks.push(stop);
  }

  /** These run one at a time, in reverse order of their registration. */
  defer(close: Undo): void {
    this.#deferred.push(close);
  }

  /** Further calls wait for the first. */
  run(): Promise<void> {
    this.#hasBegun = true;
    this.#ended ??= this.#undo();
    return this.#ended;
  }

  async #undo(): Promise<void> {
    // A start that is still under way may register more.
    while (this.#tasks.length + this.#deferred.length > 0) {
      if (this.#tasks.length > 0) await Promise.all(this.#tasks.splice(0).map((stop) => stop()));
      else await this.#deferred.pop()!();
    }
  }
}
