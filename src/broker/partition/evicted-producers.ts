/**
 * What a partition keeps of the producers that it evicted for lack of memory: enough to never store a retry of theirs twice.
 *
 * A retry has the timestamps of its original. While this state exists, a producer counts as heard of no earlier than the timestamp
 * of any batch that it wrote. So all batches of evicted producers are stamped before `beforeMs`: a batch of an unknown
 * producer with a later stamp is new, and one with an earlier stamp is refused, as it may be stored already.
 *
 *     bytes = highest id int64 (-1: none) | before ms int64 | from offset int64
 */
import type { ByteReader } from '../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../kafka-protocol/byte-writer.ts';

/** A producer whose clock is further ahead is kept this long, and not for ever. */
const AHEAD_MS_MAX = 86_400_000;
/** kafkajs stamps each retry again, so only time protects its producers. Its default retries end within a few minutes. */
export const RESTAMPING_MS = 600_000;

export interface StampedBatch {
  readonly producerId: number;
  /** Of its first record, as the producer gave it. */
  readonly timestampMs?: number | undefined;
  /** Set for kafkajs. */
  readonly content?: unknown;
}

export class EvictedProducers {
  highestId = -1;
  beforeMs = 0;
  /** Producers that last wrote below are not evicted: their timestamps were not noted. */
  readonly fromOffset: number;

  constructor(fromOffset: number) {
    this.fromOffset = fromOffset;
  }

  /** When a producer that writes this batch at `timeMs` counts as heard of. */
  heardMs({ timestampMs = -1, content }: StampedBatch, timeMs: number): number {
    const earliestMs = content === undefined ? timeMs : timeMs + RESTAMPING_MS;
    return Math.max(earliestMs, Math.min(timestampMs, timeMs + AHEAD_MS_MAX));
  }

  add(producerId: number, heardMs: number): void {
    this.highestId = Math.max(this.highestId, producerId);
    this.beforeMs = Math.max(this.beforeMs, heardMs + 1);
  }

  /** For a producer that the partition does not know. */
  mayHaveWritten({ producerId, timestampMs = -1 }: StampedBatch): boolean {
    return producerId <= this.highestId && timestampMs < this.beforeMs;
  }

  encode(writer: ByteWriter): void {
    for (const value of [this.highestId, this.beforeMs, this.fromOffset]) writer.int64(value);
  }

  static decode(reader: ByteReader): EvictedProducers {
    const [highestId, beforeMs] = [reader.int64(), reader.int64()];
    return Object.assign(new EvictedProducers(reader.int64()), { highestId, beforeMs });
  }
}
