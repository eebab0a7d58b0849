/**
 * Records that retention would delete wait until they are in the lake, up to a number of bytes of this broker. Beyond it, and
 * where the disk has no space, retention goes on: producing never stops for the lake.
 */
import type { Clock } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { LogSegment } from './log/log-segment.ts';

/** From this share of the limit on the operator is told. */
const WARNING_SHARE = 0.5;
const WARNING_INTERVAL_MS = 60_000;

export interface RetentionHoldOptions {
  readonly clock: Clock;
  readonly log: Log;
  /** iceberg.retention.hold.bytes */
  readonly bytesMax: number;
  readonly isSpaceShort: () => boolean;
}

/** Who holds. */
export interface HoldingPartition {
  readonly topic: string;
}

type HeldSegment = Pick<LogSegment, 'nextOffset' | 'sizeBytes'>;

export class RetentionHold {
  readonly bytesMax: number;
  readonly #options: RetentionHoldOptions;
  readonly #held = new Map<HoldingPartition, number>();
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(options: RetentionHoldOptions) {
    this.bytesMax = options.bytesMax;
    this.#options = options;
  }

  get heldBytes(): number {
    let sum = 0;
    for (const bytes of this.#held.values()) sum += bytes;
    return sum;
  }

  /** Bytes by partition. */
  get held(): ReadonlyMap<HoldingPartition, number> {
    return this.#held;
  }

  /** How much may be held now. */
  get limitBytes(): number {
    return this.#options.isSpaceShort() ? 0 : this.bytesMax;
  }

  /** The log start that a partition may have, if retention wants `wanted` and records below `exported` are in the lake. */
  limit(
    partition: HoldingPartition,
    segments: readonly HeldSegment[],
    wanted: number,
    exported: number,
  ): number | undefined {
    this.#held.delete(partition);
    const going = segments.filter(({ nextOffset }) => nextOffset <= wanted);
    let heldBytes = going.reduce((sum, { nextOffset, sizeBytes }) => sum + (nextOffset > exported ? sizeBytes : 0), 0);
    let excessBytes = this.heldBytes + heldBytes - this.limitBytes;
    let to: number | undefined;
    for (const { nextOffset, sizeBytes } of going) {
      if (nextOffset > exported) {
        // What is left is in the bucket, so to give it up would free nothing.
        if (excessBytes <= 0 || heldBytes === 0) break;
        excessBytes -= sizeBytes;
        heldBytes -= sizeBytes;
      }
      to = nextOffset;
    }
    if (heldBytes > 0) this.#held.set(partition, heldBytes);
    this.#warn();
    return to;
  }

  /** Nothing of this partition is held any more: it waits for no lake, or is led by another broker. */
  release(partition: HoldingPartition): void {
    this.#held.delete(partition);
  }

  #warn(): void {
    const { clock, log } = this.#options;
    const { heldBytes, bytesMax } = this;
    if (heldBytes < bytesMax * WARNING_SHARE || clock.monotonicMs() < this.#warnedMs + WARNING_INTERVAL_MS) return;
    this.#warnedMs = clock.monotonicMs();
    log.warn(
      { heldBytes, bytesMax },
      'Records wait for the lake instead of being deleted; beyond iceberg.retention.hold.bytes they are lost to it',
    );
  }
}
