/**
 * Kafka's `uniform` for members with different subscriptions. Free partitions go to the least loaded subscribers. Then
 * each topic in turn moves partitions from its most to its least loaded subscribers, until a round moves none.
 */
import { type AssignmentTask, NOBODY, subscribersOf } from './assignor.ts';

const ROUNDS_MAX = 16;

export function assignMixed(task: AssignmentTask): void {
  const { members, owners } = task;
  const subscribers = subscribersOf(task);
  const loads = new Int32Array(members.length);
  for (const partitions of owners) for (const owner of partitions) if (owner !== NOBODY) loads[owner]! += 1;
  const demandOf = (topic: number): number => owners[topic]!.length / subscribers[topic]!.length;
  // Topics with the least choice come first.
  const topics = [...owners.keys()].sort(
    (a, b) => demandOf(b) - demandOf(a) || subscribers[a]!.length - subscribers[b]!.length || a - b,
  );
  for (const topic of topics) giveFree(owners[topic]!, subscribers[topic]!, loads);
  const shared = topics.filter((topic) => subscribers[topic]!.length > 1);
  let lastMoved = NOBODY;
  for (let step = 0; step < ROUNDS_MAX * shared.length; step++) {
    const topic = shared[step % shared.length]!;
    if (topic === lastMoved) return;
    if (level(owners[topic]!, subscribers[topic]!, loads) || lastMoved === NOBODY) lastMoved = topic;
  }
}

function giveFree(owners: Int32Array, subscribers: readonly number[], loads: Int32Array): void {
  if (!owners.includes(NOBODY)) return;
  const ranking = new LoadRanking(subscribers, loads);
  for (let partition = 0; partition < owners.length; partition++) {
    if (owners[partition] !== NOBODY) continue;
    const taker = ranking.nextTaker();
    owners[partition] = taker;
    loads[taker]! += 1;
  }
}

/** Returns whether a partition moved. */
function level(owners: Int32Array, subscribers: readonly number[], loads: Int32Array): boolean {
  if (spreadOf(subscribers, loads) <= 1) return false;
  const held = new Map<number, number[]>();
  owners.forEach((owner, partition) => {
    if (held.get(owner)?.push(partition) === undefined) held.set(owner, [partition]);
  });
  const ranking = new LoadRanking(subscribers, loads);
  let hasMoved = false;
  while (!ranking.isLevel) {
    const giver = ranking.nextGiver((member) => (held.get(member)?.length ?? 0) > 0);
    if (giver === undefined) break;
    const taker = ranking.nextTaker();
    if (ranking.isLevel) break;
    owners[held.get(giver)!.pop()!] = taker;
    loads[giver]! -= 1;
    loads[taker]! += 1;
    hasMoved = true;
  }
  return hasMoved;
}

function spreadOf(members: readonly number[], loads: Int32Array): number {
  let least = Number.POSITIVE_INFINITY;
  let most = 0;
  for (let at = 0; at < members.length; at++) {
    const load = loads[members[at]!]!;
    if (load < least) least = load;
    if (load > most) most = load;
  }
  return most - least;
}

/**
 * Members sorted once by load. Takers come in turns from the low end, and givers from the high end. After each turn
 * they all have the same load, and the members that had it already join them, so no further sorting is needed.
 */
class LoadRanking {
  readonly #loads: Int32Array;
  readonly #ranked: Int32Array;
  /** The takers are `[0, #takersEnd)`, and have `#takerLoad` before their turn. */
  #takersEnd = 0;
  #nextTaker = 0;
  #takerLoad: number;
  /** The givers are `[#giversStart, #giversEnd)`. Members after them have nothing to give. */
  #giversStart: number;
  #giversEnd: number;
  #nextGiver: number;
  #giverLoad: number;

  constructor(members: readonly number[], loads: Int32Array) {
    this.#loads = loads;
    this.#ranked = sortedByLoad(members, loads);
    this.#takerLoad = this.#loadAt(0) - 1;
    this.#giversStart = members.length;
    this.#giversEnd = members.length;
    this.#nextGiver = members.length - 1;
    this.#giverLoad = this.#loadAt(members.length - 1) + 1;
  }

  get isLevel(): boolean {
    return this.#giverLoad - this.#takerLoad <= 1;
  }

  nextTaker(): number {
    if (this.#nextTaker >= this.#takersEnd) {
      this.#takerLoad += 1;
      this.#nextTaker = 0;
      while (this.#takersEnd < this.#ranked.length && this.#loadAt(this.#takersEnd) === this.#takerLoad) {
        this.#takersEnd += 1;
      }
    }
    return this.#ranked[this.#nextTaker++]!;
  }

  nextGiver(canGive: (member: number) => boolean): number | undefined {
    for (;;) {
      if (this.#nextGiver < this.#giversStart) this.#lowerGivers();
      if (this.#nextGiver < 0) return undefined;
      const at = this.#nextGiver--;
      const member = this.#ranked[at]!;
      if (canGive(member)) return member;
      this.#giversEnd -= 1;
      this.#ranked[at] = this.#ranked[this.#giversEnd]!;
      this.#ranked[this.#giversEnd] = member;
    }
  }

  #lowerGivers(): void {
    const isExhausted = this.#giversEnd <= this.#giversStart && this.#giversStart > 0;
    this.#giverLoad = isExhausted ? this.#loadAt(this.#giversStart - 1) : this.#giverLoad - 1;
    while (this.#giversStart > 0 && this.#loadAt(this.#giversStart - 1) === this.#giverLoad) this.#giversStart -= 1;
    this.#nextGiver = this.#giversEnd - 1;
  }

  #loadAt(rank: number): number {
    return this.#loads[this.#ranked[rank]!]!;
  }
}

/** Members of equal load keep their order. A counting sort, because loads are small and this runs for every topic. */
function sortedByLoad(members: readonly number[], loads: Int32Array): Int32Array {
  let most = 0;
  for (let at = 0; at < members.length; at++) most = Math.max(most, loads[members[at]!]!);
  const starts = new Int32Array(most + 2);
  for (let at = 0; at < members.length; at++) starts[loads[members[at]!]! + 1]! += 1;
  for (let load = 1; load <= most; load++) starts[load]! += starts[load - 1]!;
  const sorted = new Int32Array(members.length);
  for (let at = 0; at < members.length; at++) sorted[starts[loads[members[at]!]!]!++] = members[at]!;
  return sorted;
}
