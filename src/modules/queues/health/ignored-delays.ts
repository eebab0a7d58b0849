/** Samples the deliveries of a topic without delays for jobs that ask for one. */

import { ProtocolError } from '../../../kafka-protocol/protocol-error.ts';
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { openCursor } from '../../../kafka-protocol/records.ts';
import { runAtOf } from '../../../kafka-protocol/run-at-header.ts';
import { EARLY_MS_MIN } from '../../../std/job-warnings.ts';
import type { ShareHost } from '../share-host.ts';
import { UNPACKED_BYTES_MAX } from '../unpacked-batch.ts';

/** A sample is followed by a rest. So a quiet queue is checked in full, and a busy one at 100 records or kB a second. */
const REST_MS = { perRecord: 10, perByte: 0.01, savedMax: 10_000 };

export interface EarlyJob {
  readonly offset: number;
  readonly deliveredMs: number;
}

export class IgnoredDelays {
  latest: EarlyJob | undefined;
  readonly #host: Pick<ShareHost, 'clock' | 'stampMs' | 'log'>;
  #restUntilMs = Number.NEGATIVE_INFINITY;

  constructor(host: Pick<ShareHost, 'clock' | 'stampMs' | 'log'>) {
    this.#host = host;
  }

  /** Gets the batches of each delivery. */
  sample(batches: readonly Uint8Array[]): void {
    const { clock, log } = this.#host;
    if (log.hasDelays) return;
    const nowMs = clock.monotonicMs();
    for (const bytes of batches) {
      if (nowMs < this.#restUntilMs) return;
      const batch = RecordBatch.at(bytes)!;
      const restMs = REST_MS.perRecord * batch.recordCount + REST_MS.perByte * this.#search(batch);
      this.#restUntilMs = Math.max(this.#restUntilMs, nowMs - REST_MS.savedMax) + restMs;
    }
  }

  /** Returns the number of bytes that it has read. */
  #search(batch: RecordBatch): number {
    const deliveredMs = this.#host.stampMs();
    try {
      const records = openCursor(batch, UNPACKED_BYTES_MAX);
      while (records.next()) {
        const runAtMs = runAtOf(records) ?? 0;
        if (runAtMs > deliveredMs + EARLY_MS_MIN)
          this.latest = { offset: batch.baseOffset + records.offsetDelta, deliveredMs };
      }
      return records.end;
    } catch (error) {
      if (error instanceof ProtocolError) return UNPACKED_BYTES_MAX;
      throw error;
    }
  }
}
