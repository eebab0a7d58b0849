/** The records that wait between two attempts. Finding the due ones costs nothing for those that are not. */
import type { ShareConfigs } from '../../broker/config/share-configs.ts';
import { OffsetRanges, type ValuedRange } from '../../broker/partition/shares/offset-ranges.ts';
import type { LastAttempt } from '../../broker/partition/shares/share-state.ts';
import { DeadlineHeap, DeadlineTimer } from '../../std/deadline-heap.ts';
import type { OffsetRange } from '../../std/offset-range.ts';
import { backoffMs, jitterMs } from './retry-rules.ts';
import type { ShareHost } from './share-host.ts';

/** A smaller step back of the clock only makes the records that much later. */
const SET_BACK_MS = 1000;

type Host = Pick<ShareHost, 'configs' | 'stampMs' | 'dueMsOf'>;

export class Backoffs {
  readonly #host: Host;
  readonly #onDue: (range: ValuedRange<LastAttempt>) => void;
  #records = new OffsetRanges<LastAttempt>();
  /** One deadline for each record, on the cluster's clock. Those of dropped records stay, and do nothing. */
  #deadlines = new DeadlineHeap();
  /** What the deadlines were computed from. */
  #configs: ShareConfigs | undefined;
  #latestMs = Number.NEGATIVE_INFINITY;

  constructor(host: Host, onDue: (range: ValuedRange<LastAttempt>) => void) {
    this.#host = host;
    this.#onDue = onDue;
  }

  get size(): number {
    return this.#records.size;
  }

  /** The time until the next record is due. */
  get leftMs(): number {
    return this.#deadlines.nextMs - this.#host.stampMs();
  }

  overlaps(span: OffsetRange): boolean {
    return this.#records.overlaps(span);
  }

  /** Passes the records on at once if they are due. If the clock was set back, their delay starts again. */
  set({ from, to }: OffsetRange, attempt: LastAttempt): void {
    const { configs, stampMs, dueMsOf } = this.#host;
    const nowMs = stampMs();
    const sinceMs = Math.min(attempt.atMs, nowMs);
    const chosenMs = attempt.details.delayMs;
    const delayMs = chosenMs >= 0 ? chosenMs : backoffMs(attempt.deliveries, configs());
    const dueMs = dueMsOf({ sinceMs, runAtMs: sinceMs + delayMs });
    if (dueMs <= nowMs) return this.#onDue({ from, to, value: attempt });
    this.#configs ??= configs();
    this.#latestMs = Math.max(this.#latestMs, nowMs);
    this.#records.set({ from, to }, sinceMs === attempt.atMs ? attempt : { ...attempt, atMs: sinceMs });
    for (let offset = from; offset < to; offset++)
      this.#schedule(offset, chosenMs >= 0 ? dueMs : dueMs + jitterMs(delayMs, offset));
  }

  drop(span: OffsetRange): readonly OffsetRange[] {
    const dropped = this.#records.take(span);
    if (dropped.length > 0 && this.#deadlines.size > 2 * this.size) this.reschedule();
    return dropped;
  }

  passDue(): void {
    const { configs, stampMs } = this.#host;
    if (configs() !== this.#configs || stampMs() < this.#latestMs - SET_BACK_MS) this.reschedule();
    this.#deadlines.fire(stampMs());
  }

  reschedule(): void {
    const ranges = this.#records.all;
    this.#records = new OffsetRanges();
    this.#deadlines = new DeadlineHeap();
    this.#configs = this.#host.configs();
    this.#latestMs = Number.NEGATIVE_INFINITY;
    for (const range of ranges) this.set(range, range.value);
  }

  #schedule(offset: number, dueMs: number): void {
    const timer = new DeadlineTimer(() => {
      for (const range of this.#records.take({ from: offset, to: offset + 1 })) this.#onDue(range);
    });
    this.#deadlines.schedule(timer, dueMs);
  }
}
