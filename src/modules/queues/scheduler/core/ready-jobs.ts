/**
 * The jobs that are due and have not started. Those that a fetch may take are in one of three queues, by their origin.
 *
 * In an ordered group, one job holds each key, from the moment it is ready until it has ended. The key's other jobs are
 * blocked, and the one with the lowest offset follows.
 */
import TinyQueue from 'tinyqueue';
import { OffsetRanges, sizeOf, spanOf } from '../../../../broker/partition/shares/offset-ranges.ts';
import { assert, violated } from '../../../../std/assert.ts';
import type { OffsetRange } from '../../../../std/offset-range.ts';
import { ORIGINS, type Origin } from './types.ts';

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

export type OffsetsView<Value> = Pick<OffsetRanges<Value>, 'size' | 'first' | 'all' | 'firstFrom' | 'overlaps'>;

export class ReadyJobs {
  /** The value is the number of deliveries so far. */
  readonly #queues: Record<Origin, OffsetRanges<0>> = {
    block: new OffsetRanges(),
    log: new OffsetRanges(),
    immediate: new OffsetRanges(),
  };
  readonly #blocked = new OffsetRanges<Origin>();
  readonly #keys = new Map<string, KeyQueue>();
  readonly #holders = new OffsetRanges<KeyQueue>();
  #turns: readonly Origin[] = ORIGINS;

  get queues(): Readonly<Record<Origin, OffsetsView<0>>> {
    return this.#queues;
  }

  /** The jobs that wait for their keys, each with the queue that it will enter. */
  get blocked(): OffsetsView<Origin> {
    return this.#blocked;
  }

  /** The order in which a fetch takes from the queues. The one that was served last comes last. */
  get turns(): readonly Origin[] {
    return this.#turns;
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
    return this.#blocked.overlaps(range) || ORIGINS.some((origin) => this.#queues[origin].overlaps(range));
  }

  /** The next blocked jobs of the key that this job holds, as far as they are below `to` and have the same origin. */
  nextOfKey(offset: number, origin: Origin, to: number, countMax: number): number[] {
    const blocked = this.#holders.within(spanOf(offset))[0]?.value.blocked;
    const next: number[] = [];
    while (blocked?.length && blocked.peek()! < to && next.length < countMax) next.push(blocked.pop()!);
    for (const each of next) blocked!.push(each);
    return next.filter((each) => this.#blocked.within(spanOf(each))[0]?.value === origin);
  }

  addUnordered(range: OffsetRange, origin: Origin): void {
    this.#assertNew(range);
    this.#queues[origin].set(range, 0);
  }

  /** The job goes ahead of a later one of its key that no member has taken yet. */
  add(offset: number, key: string, origin: Origin): void {
    this.#assertNew(spanOf(offset));
    const queue = this.#queueOf(key);
    if (offset < queue.holder) this.#takeKeyBack(queue);
    if (queue.holderCount === 0) this.#makeReady(queue, offset, origin);
    else this.#block(queue, offset, origin);
  }

  /** For a job that an earlier leader has delivered. */
  addStarted(offset: number, key: string): void {
    this.#assertNew(spanOf(offset));
    this.#hold(this.#queueOf(key), offset);
  }

  take(range: OffsetRange, origin: Origin): void {
    assert(sizeOf(this.#queues[origin].take(range)) === sizeOf([range]), 'A fetch took a job that was not ready');
    if (this.#turns.at(-1) !== origin) this.#turns = [...this.#turns.filter((each) => each !== origin), origin];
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
    for (const offsets of [...Object.values(this.#queues), this.#blocked]) offsets.take({ from: 0, to: offset });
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
    const origin = ORIGINS.find((each) => this.#queues[each].overlaps(holder));
    if (origin === undefined) return;
    this.#queues[origin].take(holder);
    this.#holders.take(holder);
    queue.holderCount--;
    this.#block(queue, queue.holder, origin);
  }

  #passOn(queue: KeyQueue): void {
    while (queue.blocked?.length) {
      const [next] = this.#blocked.take(spanOf(queue.blocked.pop()!));
      if (next !== undefined) return this.#makeReady(queue, next.from, next.value);
    }
    this.#keys.delete(queue.key);
  }

  #makeReady(queue: KeyQueue, offset: number, origin: Origin): void {
    assert(queue.holderCount === 0, 'A job became ready while another one held its key');
    this.#hold(queue, offset);
    this.#queues[origin].set(spanOf(offset), 0);
  }

  #hold(queue: KeyQueue, offset: number): void {
    queue.holderCount++;
    queue.holder = offset;
    this.#holders.set(spanOf(offset), queue);
  }

  #block(queue: KeyQueue, offset: number, origin: Origin): void {
    queue.blocked ??= new TinyQueue();
    queue.blocked.push(offset);
    this.#blocked.set(spanOf(offset), origin);
  }
}
