/**
 * What the consumers of one group believe that they own. No two may own a partition, unless the earlier one has given
 * the coordinator a reason to remove it.
 *
 * Each period of ownership has a number, which is part of the offsets that are committed in it. A commit from an
 * earlier period must not follow one that another consumer made in a later period.
 */
import type { OffsetCommit } from '../../../src/modules/groups/group-command.ts';

const OFFSETS_PER_TENURE = 100_000;

export interface Owner {
  readonly name: string;
  /** It has been silent, or slow to revoke, for so long that the coordinator may have removed it. */
  readonly mayBeRemoved: boolean;
}

export class OwnershipLedger {
  readonly #fail: (what: string) => void;
  /** By {@link keyOf}. */
  readonly #owners = new Map<string, Owner>();
  /** The owner in each period. */
  readonly #tenures: Owner[] = [];
  readonly #applied = new Map<string, number>();
  readonly #acknowledged = new Map<string, number>();
  commits = 0;

  constructor(fail: (what: string) => void) {
    this.#fail = fail;
  }

  get tenures(): number {
    return this.#tenures.length;
  }

  ownerOf(key: string): Owner | undefined {
    return this.#owners.get(key);
  }

  /** Returns the first offset of the new period. */
  take(key: string, owner: Owner): number {
    const other = this.#owners.get(key);
    // The response that gives a partition to a removed member can be late, too.
    if (other !== undefined && !other.mayBeRemoved && !owner.mayBeRemoved) {
      this.#fail(`Partition ${key} is given to ${owner.name} while ${other.name} owns it`);
    }
    if (other === undefined || other.mayBeRemoved) this.#owners.set(key, owner);
    return (this.#tenures.push(owner) - 1) * OFFSETS_PER_TENURE;
  }

  release(key: string, owner: Owner): void {
    if (this.#owners.get(key) === owner) this.#owners.delete(key);
  }

  /** A consumer that is in the group owns its partitions, whichever removed member took them last. */
  confirm(key: string, owner: Owner): void {
    if (this.#owners.get(key)?.mayBeRemoved ?? true) this.#owners.set(key, owner);
  }

  applied({ offsets }: OffsetCommit): void {
    for (const { topicId, partition, offset } of offsets) {
      const key = keyOf(topicId, partition);
      const before = this.#applied.get(key) ?? offset;
      if (this.#isOvertaken(offset, before)) {
        this.#fail(`${this.#ownerAt(offset)?.name} commits ${key} after its next owner ${this.#ownerAt(before)?.name}`);
      }
      this.#applied.set(key, Math.max(offset, before));
    }
  }

  acknowledged(key: string, offset: number): void {
    this.commits++;
    this.#acknowledged.set(key, Math.max(offset, this.#acknowledged.get(key) ?? 0));
  }

  /** Call it before a read, and the result with what was read. */
  beginRead(key: string, mayExpire: boolean): (offset: number) => void {
    const known = this.#acknowledged.get(key);
    return (offset) => {
      const isLost = known !== undefined && (offset < 0 ? !mayExpire : this.#isOvertaken(offset, known));
      if (isLost) this.#fail(`The committed offset of ${key} is ${offset} after ${known} was acknowledged`);
    };
  }

  /** A consumer's own retry can still arrive late. */
  #isOvertaken(offset: number, later: number): boolean {
    return offset < later && this.#ownerAt(offset) !== this.#ownerAt(later);
  }

  #ownerAt(offset: number): Owner | undefined {
    return this.#tenures[Math.floor(offset / OFFSETS_PER_TENURE)];
  }
}

export function keyOf(topicId: string, partition: number): string {
  return `${topicId}/${partition}`;
}
