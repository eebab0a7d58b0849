/**
 * Delays retention for records that are still needed, up to a broker-wide byte limit. Above the limit, or on a full
 * disk, retention proceeds, so that a hold never blocks producers.
 */
import type { LogSegment } from './log/log-segment.ts';
import type { PartitionLog } from './partition-log.ts';

export interface RetentionHoldOptions {
  readonly bytesMax: number;
  readonly isSpaceShort: () => boolean;
  /** Called after each decision. `hasGivenUp` says that records are to be deleted although they are needed. */
  readonly onDecided?: (hasGivenUp: boolean) => void;
}

export interface HoldingPartition {
  readonly topic: string;
}

type HeldSegment = Pick<LogSegment, 'nextOffset' | 'sizeBytes'>;

/** Tiered records do not count against a hold's limit. */
export function sizesOnDisk({ parts, tieredEndOffset }: PartitionLog): HeldSegment[] {
  return parts.map(({ nextOffset, sizeBytes }) => ({
    nextOffset,
    sizeBytes: nextOffset <= (tieredEndOffset ?? 0) ? 0 : sizeBytes,
  }));
}

export class RetentionHold {
  readonly bytesMax: number;
  readonly #options: RetentionHoldOptions;
  readonly #held = new Map<HoldingPartition, number>();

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

  /** Limits the log start `wanted` by retention, to keep the records from `needed` on. Undefined if it must not move. */
  limit(
    partition: HoldingPartition,
    segments: readonly HeldSegment[],
    wanted: number,
    needed: number,
  ): number | undefined {
    this.#held.delete(partition);
    const going = segments.filter(({ nextOffset }) => nextOffset <= wanted);
    let heldBytes = going.reduce((sum, { nextOffset, sizeBytes }) => sum + (nextOffset > needed ? sizeBytes : 0), 0);
    let to: number | undefined;
    for (const { nextOffset, sizeBytes } of going) {
      if (nextOffset > needed) {
        // With no held bytes left, the rest is tiered and deleting it would free no disk space.
        if (heldBytes === 0 || this.#hasRoomFor(heldBytes)) break;
        heldBytes -= sizeBytes;
      }
      to = nextOffset;
    }
    if (heldBytes > 0) this.#held.set(partition, heldBytes);
    this.#options.onDecided?.(to !== undefined && to > needed);
    return to;
  }

  /** Call when the partition no longer needs expired records, or is led by another broker. */
  release(partition: HoldingPartition): void {
    this.#held.delete(partition);
  }

  /** The partitions that hold more give way first, when it is their turn. So each counts only up to this size. */
  #hasRoomFor(bytes: number): boolean {
    let sum = bytes;
    for (const other of this.#held.values()) sum += Math.min(other, bytes);
    return sum <= this.limitBytes;
  }
}
