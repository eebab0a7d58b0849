/**
 * Delays retention until records are exported to Iceberg, up to a broker-wide byte limit. Above the limit, or on a full
 * disk, retention proceeds, so that the export never blocks producers.
 */
import type { Clock } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import type { LogSegment } from './log/log-segment.ts';

/** A warning is logged from this fraction of the limit on. */
const WARNING_SHARE = 0.5;
const WARNING_INTERVAL_MS = 60_000;

export interface RetentionHoldOptions {
  readonly clock: Clock;
  readonly log: Log;
  /** iceberg.retention.hold.bytes */
  readonly bytesMax: number;
  readonly isSpaceShort: () => boolean;
}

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

  get limitBytes(): number {
    return this.#options.isSpaceShort() ? 0 : this.bytesMax;
  }

  /** Limits the log start `wanted` by retention, given the export progress. Undefined if it must not move. */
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
        // With no held bytes left, the rest is tiered and deleting it would free no disk space.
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

  /** Call when the partition no longer waits for the export, or is led by another broker. */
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
      'Retention is waiting for the Iceberg export; above iceberg.retention.hold.bytes, records are deleted unexported',
    );
  }
}
