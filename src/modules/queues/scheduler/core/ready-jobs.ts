/**
 * The jobs that are due and have not started. Those that a fetch may take are in lanes.
 *
 * In an ordered group, one job holds each key, from the moment it is ready until it has ended. The key's other jobs are
 * blocked, and the one with the lowest offset follows.
 */
import TinyQueue from 'tinyqueue';
import { OffsetRanges, type OffsetsView, spanOf } from '../../../../broker/partition/shares/offset-ranges.ts';
import { assert, violated } from '../../../../std/assert.ts';
import type { OffsetRange } from '../../../../std/offset-range.ts';
import { type Lane, Lanes, type Origin } from './lanes.ts';

interface KeyQueue {
  readonly key: string;
  /** There are several only if they had started before the group was ordered. */
  holderCount: number;
  /** The offset of the latest holder. */
  holder: number;
  /** The offsets of its blocked jobs. Deleted ones stay until their turn comes. */
  blocked: TinyQueue<number> | undefined;
}

export interface BusiestKey {
  /** The offset of the job that holds it. */
  readonly heldBy: number;
  readonly blockedCount: number;
}

export class ReadyJobs {
  readonly lanes = new Lanes();
  readonly #blocked = new OffsetRanges<Lane>();
  readonly #keys = new Map<string, KeyQueue>();
  readonly #holders = new OffsetRanges<KeyQueue>();

  /** The jobs that wait for their keys, each with the lane that it will enter. */
  get blocked(): OffsetsView<Lane> {
    return this.#blocked;
  }

  /** The key with the most blocked jobs. */
  get busiestKey(): BusiestKey | undefined {
    let busiest: BusiestKey | undefined;
    for (const { holder, blocked } of this.#keys.values()) {
      const blockedCount = blocked?.length ?? 0;
      if (blockedCount > (busiest?.blockedCount ?? 0)) busiest = { heldBy: holder, blockedCount };
    }
    return busiest;
  }

  overlaps(range: OffsetRange): boolean {
    return this.#blocked.overlaps(range) || this.lanes.find(range) !== undefined;
  }

  /** The next blocked jobs of the key that this job holds, as far as they are below `to` and have the same origin. */
  nextOfKey(offset: number, origin: Origin, to: number, countMax: number): number[] {
    const blocked = this.#holders.within(spanOf(offset))[0]?.value.blocked;
    const next: number[] = [];
    while (blocked?.length && blocked.peek()! < to && next.length < countMax) next.push(blocked.pop()!);
    for (const each of next) blocked!.push(each);
    return next.filter((each) => this.#blocked.at(each)?.origin === origin);
  }

  addUnordered(range: OffsetRange, lane: Lane): void {
    this.#assertNew(range);
    this.lanes.add(range, lane);
  }

  /** The job goes ahead of a later one of its key that no member has taken yet. */
  add(offset: number, key: string, lane: Lane): void {
    this.#assertNew(spanOf(offset));
    const queue = this.#queueOf(key);
    if (offset < queue.holder) this.#takeKeyBack(queue);
    if (queue.holderCount === 0) this.#makeReady(queue, offset, lane);
    else this.#block(queue, offset, lane);
  }

  /** For a job that an earlier leader has delivered. */
  addStarted(offset: number, key: string): void {
    this.#assertNew(spanOf(offset));
    this.#hold(this.#queueOf(key), offset);
  }

  /** Passes on the keys of jobs that have ended. */
  end(range: OffsetRange): void {
    if (this.overlaps(range)) violated(`A job from offset ${range.from} to ${range.to - 1} ended before it was taken`);
    for (const { from, to, value: queue } of this.#holders.take(range)) {
      queue.holderCount -= to - from;
      assert(queue.holderCount >= 0, 'A key was freed by more jobs than held it');
      if (queue.holderCount === 0) this.#passOn(queue);
    }
  }

  /** A deleted job keeps its key until it has ended, because it may be running. */
  dropBelow(offset: number): void {
    this.lanes.remove({ from: 0, to: offset });
    this.#blocked.take({ from: 0, to: offset });
  }

  #assertNew(range: OffsetRange): void {
    if (this.overlaps(range) || this.#holders.overlaps(range))
      violated(`A job from offset ${range.from} to ${range.to - 1} became ready twice`);
  }

  #queueOf(key: string): KeyQueue {
    const queue = this.#keys.get(key) ?? { key, holderCount: 0, holder: -1, blocked: undefined };
    if (queue.holderCount === 0) this.#keys.set(key, queue);
    return queue;
  }

  /** Blocks the key's holder again, if no member has taken it. */
  #takeKeyBack(queue: KeyQueue): void {
    const holder = spanOf(queue.holder);
    const lane = this.lanes.find(holder);
    if (lane === undefined) return;
    this.lanes.remove(holder);
    this.#holders.take(holder);
    queue.holderCount--;
    this.#block(queue, queue.holder, lane);
  }

  #passOn(queue: KeyQueue): void {
    while (queue.blocked?.length) {
      const [next] = this.#blocked.take(spanOf(queue.blocked.pop()!));
      if (next !== undefined) return this.#makeReady(queue, next.from, next.value);
    }
    this.#keys.delete(queue.key);
  }

  #makeReady(queue: KeyQueue, offset: number, lane: Lane): void {
    assert(queue.holderCount === 0, 'A job became ready while another one held its key');
    this.#hold(queue, offset);
    this.lanes.add(spanOf(offset), lane);
  }

  #hold(queue: KeyQueue, offset: number): void {
    queue.holderCount++;
    queue.holder = offset;
    this.#holders.set(spanOf(offset), queue);
  }

  #block(queue: KeyQueue, offset: number, lane: Lane): void {
    queue.blocked ??= new TinyQueue();
    queue.blocked.push(offset);
    this.#blocked.set(spanOf(offset), lane);
  }
}
