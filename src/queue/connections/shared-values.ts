import { entryOf } from '../../std/entry-of.ts';

export interface Held<Value> {
  readonly value: Value;
  /** The last holder closes the value. It may be called twice. */
  release(): void;
  /** Later holders get a new value, and the current ones keep this one. */
  retire(): void;
}

/** One value for each key, which is open for as long as somebody holds it. */
export class SharedValues<Value extends { close(): void }> {
  readonly #entries = new Map<string, { readonly value: Value; readonly holders: Set<Held<Value>> }>();

  hold(key: string, open: () => Value): Held<Value> {
    const entry = entryOf(this.#entries, key, () => ({ value: open(), holders: new Set<Held<Value>>() }));
    const held: Held<Value> = {
      value: entry.value,
      release: () => {
        if (!entry.holders.delete(held) || entry.holders.size > 0) return;
        held.retire();
        entry.value.close();
      },
      retire: () => {
        if (this.#entries.get(key) === entry) this.#entries.delete(key);
      },
    };
    entry.holders.add(held);
    return held;
  }
}
