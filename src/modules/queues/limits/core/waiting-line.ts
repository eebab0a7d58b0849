import type { BrokerId } from '../../../../std/brands.ts';

/** A broker that is this late in asking again has lost its places, so that no room stays reserved for a dead one. */
const PATIENCE_MS = 1000;

interface Place {
  readonly broker: BrokerId;
  readonly wanted: number;
}

interface Asker {
  slots: number;
  /** When it is expected to ask again. */
  dueMs: number;
}

/** The partitions that wait for permits, in the order of their turns. */
export class WaitingLine {
  readonly #places = new Map<string, Place>();
  readonly #askers = new Map<BrokerId, Asker>();

  /** Replaces what the broker wants. A partition that was waiting keeps its place. */
  enter(broker: BrokerId, slots: number, wanted: ReadonlyMap<string, number>, nowMs: number): void {
    this.#askers.set(broker, { slots, dueMs: nowMs });
    for (const [each, { dueMs }] of this.#askers) if (nowMs > dueMs + PATIENCE_MS) this.#askers.delete(each);
    for (const [key, place] of this.#places) {
      const hasLeft = place.broker === broker ? !wanted.get(key) : !this.#askers.has(place.broker);
      if (hasLeft) this.#places.delete(key);
    }
    for (const [key, count] of wanted) if (count > 0) this.#places.set(key, { broker, wanted: count });
  }

  /**
   * Divides the room equally, from the front of the line. The broker takes the parts of its partitions, which go to the
   * back. The other parts stay free for their brokers, and `nudged` has those that do not know of them.
   */
  serve(broker: BrokerId, room: number, nowMs: number): { taken: Map<string, number>; nudged: BrokerId[] } {
    const taken = new Map<string, number>();
    const nudged: BrokerId[] = [];
    for (const [key, count] of this.#divide(room)) {
      const place = this.#places.get(key)!;
      const asker = this.#askers.get(place.broker)!;
      if (place.broker === broker) {
        taken.set(key, count);
        asker.slots -= count;
        this.#places.delete(key);
        if (place.wanted > count) this.#places.set(key, { broker, wanted: place.wanted - count });
      } else if (asker.dueMs > nowMs) {
        asker.dueMs = nowMs;
        nudged.push(place.broker);
      }
    }
    return { taken, nudged };
  }

  isWaiting(broker: BrokerId): boolean {
    return this.#askers.get(broker)!.slots > 0 && [...this.#places.values()].some((each) => each.broker === broker);
  }

  expect(broker: BrokerId, dueMs: number): void {
    this.#askers.get(broker)!.dueMs = dueMs;
  }

  #divide(room: number): Map<string, number> {
    const parts = new Map<string, number>();
    const slots = new Map(Array.from(this.#askers, ([broker, asker]) => [broker, asker.slots]));
    const open = new Map(this.#places);
    for (let left = room; left > 0 && open.size > 0;) {
      const equalPart = Math.max(1, Math.floor(left / open.size));
      for (const [key, { broker, wanted }] of open) {
        const before = parts.get(key) ?? 0;
        const count = Math.min(equalPart, left, wanted - before, slots.get(broker)!);
        if (count < equalPart) open.delete(key);
        if (count === 0) continue;
        parts.set(key, before + count);
        slots.set(broker, slots.get(broker)! - count);
        left -= count;
      }
    }
    return parts;
  }
}
