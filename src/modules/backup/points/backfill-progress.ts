/** How far the upload of records that predate the backup has come. */
import type { Environment } from '../../../std/environment.ts';
import type { LongWork } from '../../../std/long-work.ts';
import { nameOf } from '../../bucket/backup-keys.ts';
import { firstOffset, isIncomplete, type PointRow, sizeOfRecords } from '../../bucket/point.ts';
import type { BackfilledRecords } from './backup-round.ts';
import { withBackfilled } from './choose-extent.ts';
import type { ClusterSource } from './cluster-source.ts';
import type { PartitionUploadsOptions } from './partition-uploads.ts';

export interface BackfillProgressOptions extends Pick<PartitionUploadsOptions, 'find'> {
  readonly cluster: Pick<ClusterSource, 'leaderOf' | 'topicOf'>;
  readonly environment: Pick<Environment, 'clock'>;
}

interface PartitionProgress {
  /** The records from this offset on are uploaded. */
  offset: number;
  lowestOffset: number;
  /** Counted since `lowestOffset` was reached. */
  restarts: number;
}

/** A broker's partitions take turns, so one stands still only if all do. */
interface BrokerProgress {
  readonly sinceMs: number;
  movedAtMs: number;
}

export class BackfillProgress {
  readonly #options: BackfillProgressOptions;
  readonly #partitions = new Map<string, PartitionProgress>();
  readonly #brokers = new Map<number, BrokerProgress>();

  constructor(options: BackfillProgressOptions) {
    this.#options = options;
  }

  /** The broker is asked for the records before `offset`. */
  requested(broker: number, name: string, offset: number): void {
    const nowMs = this.#options.environment.clock.monotonicMs();
    if (!this.#brokers.has(broker)) this.#brokers.set(broker, { sinceMs: nowMs, movedAtMs: nowMs });
    const progress = this.#partitions.get(name) ?? { offset, lowestOffset: offset, restarts: 0 };
    if (offset > progress.offset) progress.restarts++;
    this.#partitions.set(name, { ...progress, offset });
  }

  /** The broker has uploaded the records from `offset` on. */
  uploaded(broker: number, name: string, offset: number): void {
    const ofBroker = this.#brokers.get(broker);
    const progress = this.#partitions.get(name);
    if (ofBroker === undefined || progress === undefined) return;
    ofBroker.movedAtMs = this.#options.environment.clock.monotonicMs();
    progress.offset = offset;
    if (offset < progress.lowestOffset) Object.assign(progress, { lowestOffset: offset, restarts: 0 });
  }

  /** Forgets the partitions and brokers that have nothing to upload for these rows. */
  keepOnly(rows: readonly PointRow[]): void {
    const incomplete = rows.filter(isIncomplete);
    const names = new Set(incomplete.map(nameOf));
    const brokers = new Set(incomplete.map((row) => this.#options.cluster.leaderOf(row)));
    for (const name of this.#partitions.keys()) if (!names.has(name)) this.#partitions.delete(name);
    for (const broker of this.#brokers.keys()) if (!brokers.has(broker)) this.#brokers.delete(broker);
  }

  /** The unfinished partitions, by the broker that leads them. */
  work(rows: readonly PointRow[], backfilled: ReadonlyMap<string, BackfilledRecords>): Map<number, LongWork[]> {
    const { cluster, environment, find } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    const brokers = [...this.#brokers.keys()].sort((some, other) => some - other);
    const work = new Map<number, LongWork[]>(brokers.map((broker) => [broker, []]));
    for (const stored of rows.filter(isIncomplete)) {
      const pending = backfilled.get(nameOf(stored))?.extents;
      const row = { ...stored, extents: (pending && withBackfilled(stored, pending)) ?? stored.extents };
      const broker = cluster.leaderOf(row);
      if (broker === undefined || !work.has(broker) || !isIncomplete(row)) continue;
      const { sinceMs, movedAtMs } = this.#brokers.get(broker)!;
      const doneBytes = sizeOfRecords(row);
      work.get(broker)!.push({
        name: `${cluster.topicOf(row.topicId)}-${row.partition}`,
        doneBytes,
        totalBytes: doneBytes + missingBytes(row, find),
        ageMs: nowMs - sinceMs,
        idleMs: nowMs - movedAtMs,
        restarts: this.#partitions.get(nameOf(row))?.restarts ?? 0,
      });
    }
    return work;
  }
}

/** An estimate of the older records that the row lacks. Without a local replica, they count as large as the newer. */
export function missingBytes(row: PointRow, find: PartitionUploadsOptions['find']): number {
  const { logStartOffset, logEndOffset, extents } = row;
  const first = firstOffset(row);
  const bytesPerOffset = sizeOfRecords(row) / Math.max(1, (extents.at(-1)?.next ?? logEndOffset) - first);
  return Math.round(find(row)?.sizeBetween(logStartOffset, first) ?? (first - logStartOffset) * bytesPerOffset);
}
