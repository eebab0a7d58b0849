/** How far the refreshes of compacted partitions have come, for doctor. */
import { entryOf } from '../../../std/entry-of.ts';
import type { LongWork } from '../../../std/long-work.ts';
import { nameOf } from '../../bucket/backup-keys.ts';
import type { PointRow } from '../../bucket/point.ts';
import type { BackfillProgressOptions } from './backfill-progress.ts';

export class RefreshProgress {
  readonly #options: BackfillProgressOptions;
  /** When this broker first saw each refresh in a point, by {@link nameOf}. */
  #sinceMs = new Map<string, number>();
  readonly #answeredAtMs = new Map<number, number>();

  constructor(options: BackfillProgressOptions) {
    this.#options = options;
  }

  /** A broker's partitions take turns, and a compaction that they wait for has findings of its own. */
  answered(broker: number): void {
    this.#answeredAtMs.set(broker, this.#options.environment.clock.monotonicMs());
  }

  /** Call with the rows of each new point. */
  follow(rows: readonly PointRow[]): void {
    const nowMs = this.#options.environment.clock.monotonicMs();
    const names = rows.filter(({ compaction }) => compaction?.refresh).map(nameOf);
    this.#sinceMs = new Map(names.map((name) => [name, this.#sinceMs.get(name) ?? nowMs]));
  }

  /** The unfinished partitions, by the broker that leads them. */
  work(rows: readonly PointRow[]): Map<number, LongWork[]> {
    const { cluster, environment } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    const work = new Map<number, LongWork[]>();
    for (const row of rows) {
      const sinceMs = this.#sinceMs.get(nameOf(row));
      const broker = cluster.leaderOf(row);
      if (sinceMs === undefined || broker === undefined) continue;
      const done = row.extents.filter(({ next }) => next <= row.compaction!.refresh!.from);
      entryOf(work, broker, () => []).push({
        name: `${cluster.topicOf(row.topicId)}-${row.partition}`,
        doneBytes: done.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
        totalBytes: row.compaction!.logBytes,
        ageMs: nowMs - sinceMs,
        idleMs: nowMs - Math.max(sinceMs, this.#answeredAtMs.get(broker) ?? sinceMs),
        restarts: 0,
      });
    }
    return work;
  }
}
