/**
 * The offsets of open transactions, in log order. They take effect when the transaction commits, unless a later commit
 * for the same partition has already taken effect.
 */
import type { PendingOffset } from './group-command.ts';

/** Per `__consumer_offsets` partition. */
export const PENDING_OFFSETS_MAX = 100_000;

export class PendingOffsets {
  readonly #byGroup = new Map<string, PendingOffset[]>();
  #count = 0;

  get count(): number {
    return this.#count;
  }

  ofGroup(groupId: string): readonly PendingOffset[] {
    return this.#byGroup.get(groupId) ?? [];
  }

  /** Replaces the same producer's pending offsets for the same partitions. */
  add(groupId: string, added: readonly PendingOffset[]): void {
    const replaced = new Set(added.map(keyOf));
    this.#keep(groupId, (known) => !replaced.has(keyOf(known)));
    this.#set(groupId, [...this.ofGroup(groupId), ...added]);
  }

  /** Removes and returns a producer's pending offsets, by group. */
  take(producerId: number): Map<string, readonly PendingOffset[]> {
    const taken = new Map<string, readonly PendingOffset[]>();
    for (const [groupId, pending] of [...this.#byGroup].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const own = pending.filter((each) => each.producerId === producerId);
      if (own.length === 0) continue;
      taken.set(groupId, own);
      this.#keep(groupId, (each) => each.producerId !== producerId);
    }
    return taken;
  }

  /** Drops the pending offsets that a commit at `index` supersedes. */
  overtake(groupId: string, { topic, partition }: Pick<PendingOffset, 'topic' | 'partition'>, index: number): void {
    this.#keep(groupId, (each) => each.topic !== topic || each.partition !== partition || each.index > index);
  }

  drop(groupId: string): void {
    this.#set(groupId, []);
  }

  clear(): void {
    this.#byGroup.clear();
    this.#count = 0;
  }

  #keep(groupId: string, isKept: (pending: PendingOffset) => boolean): void {
    const pending = this.ofGroup(groupId);
    if (!pending.every(isKept)) this.#set(groupId, pending.filter(isKept));
  }

  #set(groupId: string, pending: PendingOffset[]): void {
    this.#count += pending.length - this.ofGroup(groupId).length;
    if (pending.length === 0) this.#byGroup.delete(groupId);
    else this.#byGroup.set(groupId, pending);
  }
}

function keyOf({ producerId, topic, partition }: PendingOffset): string {
  return `${producerId}/${partition}/${topic}`;
}
