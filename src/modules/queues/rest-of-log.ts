/**
 * Without delays and order by key, the new jobs are the rest of the log. It ends before the first batch with a delayed
 * job, from which on the group has a scheduler.
 */
import type { ValuedRange } from '../../broker/partition/shares/offset-ranges.ts';
import { decompress } from '../../kafka-protocol/compression.ts';
import { ProtocolError } from '../../kafka-protocol/protocol-error.ts';
import type { RecordBatch } from '../../kafka-protocol/record-batch.ts';
import { RecordCursor } from '../../kafka-protocol/record-cursor.ts';
import { DECOMPRESSED_BYTES_MAX_DEFAULT } from '../../kafka-protocol/records.ts';
import { mayHaveRunAt, runAtOf } from '../../kafka-protocol/run-at-header.ts';
import type { OffsetRange } from '../../std/offset-range.ts';
import { BatchSource } from './batch-source.ts';
import { endOffsetOf, isolationOf, type NewJobs, needsScheduler, type ReadyQueue } from './new-jobs.ts';
import type { ShareHost } from './share-host.ts';

export class RestOfLog implements NewJobs {
  readonly queues: readonly [ReadyQueue];
  readonly topPriority = 'normal';
  nextOffset: number;
  readonly #host: ShareHost;
  /** No job below this offset is delayed. */
  #checkedTo = 0;
  #hasMetDelay = false;

  constructor(host: ShareHost) {
    const onReady = (): void => {
      if (host.isCurrent()) this.review();
      host.wake();
    };
    const source = new BatchSource({ ...host, onReady, windowsMax: 1 });
    this.#host = host;
    this.nextOffset = host.state.nextOffset;
    this.queues = [{ offsets: this, source, mayTake: (batch) => this.#check(batch) }];
  }

  get backlogOffset(): number {
    return this.nextOffset;
  }

  get isOutdated(): boolean {
    return needsScheduler(this.#host);
  }

  get size(): number {
    return this.#hasMetDelay && this.#hasDelays ? 0 : Math.max(0, endOffsetOf(this.#host) - this.nextOffset);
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

  /** The next batch is checked without a fetch, so that a delayed job does not count as waiting while no worker runs. */
  review(): void {
    this.dropDeleted();
    if (this.size === 0) return this.close();
    if (!this.#hasDelays || this.nextOffset < this.#checkedTo) return;
    const batch = this.queues[0].source.batchAt(this.nextOffset, isolationOf(this.#host));
    if (typeof batch !== 'string') this.#check(batch);
  }

  close(): void {
    this.queues[0].source.clear();
  }

  get #hasDelays(): boolean {
    return this.#host.log.delays?.mode === 'auto';
  }

  #check(batch: RecordBatch): boolean {
    if (batch.lastOffset < this.#checkedTo || !this.#hasDelays) return true;
    this.#hasMetDelay = hasJobAfter(batch, this.#host.jobClockMs());
    if (this.#hasMetDelay) this.#host.addTrait('hasDelays');
    else this.#checkedTo = batch.lastOffset + 1;
    return !this.#hasMetDelay;
  }
}

/** As for the scheduler, a record that cannot be decoded has no time. */
function hasJobAfter(batch: RecordBatch, nowMs: number): boolean {
  try {
    const records = decompress(batch.codec, batch.records, DECOMPRESSED_BYTES_MAX_DEFAULT);
    if (!mayHaveRunAt(records)) return false;
    for (const record = new RecordCursor(records, batch.recordCount); record.next();)
      if ((runAtOf(record) ?? Number.NaN) > nowMs) return true;
    return false;
  } catch (error) {
    if (error instanceof ProtocolError) return false;
    throw error;
  }
}
