/** The records that wait for their first attempt. */
import type { Isolation } from '../../broker/partition/partition-log.ts';
import type { OffsetRanges, ValuedRange } from '../../broker/partition/shares/offset-ranges.ts';
import type { OffsetRange } from '../../std/offset-range.ts';
import { BatchSource } from './batch-source.ts';
import type { ShareHost } from './share-host.ts';

/** Records that a fetch may take, each with the number of its deliveries so far. */
export interface ReadyQueue {
  readonly offsets: {
    readonly size: number;
    firstFrom(offset: number): ValuedRange<number> | undefined;
    take(span: OffsetRange): unknown;
  };
  readonly source: BatchSource;
}

/** Records that are due for another attempt. */
export interface RetryQueue extends ReadyQueue {
  readonly offsets: OffsetRanges<number>;
}

export interface NewJobs {
  /** In the order in which a fetch takes from them. */
  readonly queues: readonly ReadyQueue[];
  /** This leader has touched no record from here on. */
  readonly nextOffset: number;
  /** The oldest job that waits for its key, or has no delay and waits for a member. */
  readonly backlogOffset: number;
  /** Configs have changed that were fixed at the start. */
  readonly isOutdated: boolean;
  dropDeleted(): void;
  /** To be called when the log, the group's records or the time may have changed. */
  review(): void;
  close(): void;
}

/** Whether deliveries depend on the records' headers or keys. */
export function needsScheduler({ log, state, configs }: ShareHost): boolean {
  return log.hasDelays || state.blocks.size > 0 || configs()['share.key.ordering.enable'];
}

export function isolationOf({ configs }: ShareHost): Isolation {
  return configs()['share.isolation.level'] === 'read_committed' ? 'committed' : 'uncommitted';
}

export function endOffsetOf(host: ShareHost): number {
  return isolationOf(host) === 'committed' ? host.log.lastStableOffset : host.log.highWatermark;
}

/** Without delays and order by key, the new jobs are the rest of the log, and no record has to be parsed. */
export class RestOfLog implements NewJobs {
  readonly queues: readonly [ReadyQueue];
  nextOffset: number;
  readonly #host: ShareHost;

  constructor(host: ShareHost) {
    this.#host = host;
    this.nextOffset = host.state.nextOffset;
    this.queues = [{ offsets: this, source: new BatchSource({ ...host, onReady: () => host.wake(), windowsMax: 1 }) }];
  }

  get backlogOffset(): number {
    return this.nextOffset;
  }

  get isOutdated(): boolean {
    return needsScheduler(this.#host);
  }

  get size(): number {
    return Math.max(0, endOffsetOf(this.#host) - this.nextOffset);
  }

  /** These records are taken in order, so none can be had while the first is passed over. */
  firstFrom(offset: number): ValuedRange<number> | undefined {
    const { nextOffset: from, size } = this;
    return size > 0 && offset <= from ? { from, to: from + size, value: 0 } : undefined;
  }

  take({ to }: OffsetRange): void {
    this.nextOffset = to;
  }

  dropDeleted(): void {
    this.nextOffset = Math.max(this.nextOffset, this.#host.log.logStartOffset);
  }

  review(): void {
    if (this.size === 0) this.close();
  }

  close(): void {
    this.queues[0].source.clear();
  }
}
