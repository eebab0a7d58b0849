/**
 * Inspects batches on the event loop as long as that is cheap. A small compressed batch takes less time to validate
 * than to send to the worker thread. But it can expand a thousandfold, and a request can hold thousands of them.
 */
import {
  type Inspection,
  type InspectionLimits,
  inspectBatch,
  mayDecompress,
} from '../../../kafka-protocol/inspect-batch.ts';
import type { Timers } from '../../../std/environment.ts';

const BATCH_BYTES_MAX = 32 * 1024;
const DECOMPRESSED_BYTES_MAX = 256 * 1024;
/** For all partitions together. It takes a few milliseconds. */
const TURN_BYTES_MAX = 512 * 1024;
/** Setting up a decoder takes about as long as decompressing this much. */
const SETUP_BYTES = 8 * 1024;

export class InlineInspector {
  readonly #timers: Timers;
  #turnBytes = 0;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Undefined if the batch must go to the worker thread. */
  inspect(records: Uint8Array, limits: InspectionLimits): Inspection | undefined {
    if (!mayDecompress(records, limits)) return inspectBatch(records, limits);
    if (records.length > BATCH_BYTES_MAX || this.#turnBytes >= TURN_BYTES_MAX) return undefined;
    const inspection = inspectBatch(records, { ...limits, decompressedBytesMax: DECOMPRESSED_BYTES_MAX });
    // Any other outcome may be due to the lower limit.
    const walkedBytes = inspection.kind === 'accepted' ? inspection.walkedBytes : undefined;
    this.#spend(SETUP_BYTES + (walkedBytes ?? DECOMPRESSED_BYTES_MAX));
    return walkedBytes === undefined ? undefined : inspection;
  }

  #spend(bytes: number): void {
    if (this.#turnBytes === 0) {
      this.#timers.soon(() => {
        this.#turnBytes = 0;
      });
    }
    this.#turnBytes += bytes;
  }
}
