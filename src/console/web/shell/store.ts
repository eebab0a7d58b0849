import { useLayoutEffect, useState } from 'preact/hooks';

/** A value outside the component tree. Components that call `use` re-render when it changes. */
export class Store<T> {
  #value: T;
  readonly #listeners = new Set<(change: object) => void>();

  constructor(value: T) {
    this.#value = value;
  }

  get value(): T {
    return this.#value;
  }

  set(value: T): void {
    this.#value = value;
    for (const listener of this.#listeners) listener({});
  }

  use(): T {
    const [, changed] = useState({});
    useLayoutEffect(() => {
      this.#listeners.add(changed);
      return () => void this.#listeners.delete(changed);
    }, []);
    return this.#value;
  }
}
