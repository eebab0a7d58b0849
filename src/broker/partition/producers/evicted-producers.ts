/**
 * A summary of the producers evicted for lack of memory, sufficient to avoid duplicating their retries.
 *
 * A retry has the original's timestamps. While this state exists, a producer's last-seen time is at least the timestamp
 * of every batch that it wrote. So all batches of evicted producers are stamped before `beforeMs`. An unknown
 * producer's batch with a later timestamp is new. One with an earlier timestamp may be a duplicate, and is rejected.
 *
 *     bytes = highest id int64 (-1: none) | before ms int64 | from offset int64
 */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';

/** Caps how long a producer with a fast clock is kept. */
const AHEAD_MS_MAX = 86_400_000;
/** kafkajs restamps retries, so only waiting protects its producers. Its default retries end within minutes. */
export const RESTAMPING_MS = 600_000;

export interface StampedBatch {
  readonly producerId: number;
  /** The first record's timestamp, as the producer set it. */
  readonly timestampMs?: number | undefined;
  /** Set for kafkajs. */
  readonly content?: unknown;
}

export class EvictedProducers {
  highestId = -1;
  beforeMs = 0;
  /** Producers that last wrote below this offset are not evicted, because their timestamps were not tracked. */
  readonly fromOffset: number;

  constructor(fromOffset: number) {
    this.fromOffset = fromOffset;
  }

  /** The last-seen time to record for a producer that writes this batch at `timeMs`. */
  lastSeenMs({ timestampMs = -1, content }: StampedBatch, timeMs: number): number {
    const earliestMs = content === undefined ? timeMs : timeMs + RESTAMPING_MS;
    return Math.max(earliestMs, Math.min(timestampMs, timeMs + AHEAD_MS_MAX));
  }

  add(producerId: number, lastSeenMs: number): void {
    this.highestId = Math.max(this.highestId, producerId);
    this.beforeMs = Math.max(this.beforeMs, lastSeenMs + 1);
  }

  /** Whether an unknown producer's batch may be a retry from an evicted one. */
  mayHaveWritten({ producerId, timestampMs = -1 }: StampedBatch): boolean {
    return producerId <= this.highestId && timestampMs < this.beforeMs;
  }

  encode(writer: ByteWriter): void {
    for (const value of [this.highestId, this.beforeMs, this.fromOffset]) writer.int64(value);
  }

  static decode(reader: ByteReader): EvictedProducers {
    const highestId = reader.int64();
    const beforeMs = reader.int64();
    return Object.assign(new EvictedProducers(reader.int64()), { highestId, beforeMs });
  }
}
