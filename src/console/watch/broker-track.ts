import type { BrokerLoad } from '../../admin-api/doctor.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../format.ts';
import { sum } from '../sum.ts';
import { UNWATCHED_MS } from './poll.ts';
import { Series } from './series.ts';
import { type Disk, STORAGE_MS } from './storage.ts';

/** The longest window with data is used. */
const TREND_WINDOWS_MS = [6 * HOUR_MS, HOUR_MS, 10 * MINUTE_MS];

/** One broker's load and disk over time. */
export class BrokerTrack {
  readonly usedBytes = new Series(STORAGE_MS, DAY_MS);
  disk: Disk | undefined;
  /** Bytes per hour. Undefined until there is enough history. */
  growth: number | undefined;
  #loads: { readonly atMs: number; readonly load: BrokerLoad }[] = [];

  seeLoad(atMs: number, load: BrokerLoad | undefined): void {
    this.#loads = this.#loads.filter(
      (each) => each.load.startedAtMs === load?.startedAtMs && each.atMs < atMs && atMs - each.atMs < UNWATCHED_MS,
    );
    if (load !== undefined) this.#loads.push({ atMs, load });
  }

  seeDisk(atMs: number, disk: Disk | undefined): void {
    this.disk = disk;
    this.growth = undefined;
    if (disk === undefined) return;
    this.usedBytes.add(atMs, disk.totalBytes - disk.freeBytes);
    for (const windowMs of TREND_WINDOWS_MS) {
      const [early, middle, now] = [windowMs, windowMs / 2, 0].map((agoMs) => this.usedBytes.at(atMs - agoMs));
      // Use the slower half of the window, so that a single burst does not count as a trend.
      if (early && middle && now)
        this.growth ??= (Math.max(0, Math.min(middle - early, now - middle)) * HOUR_MS) / (windowMs / 2);
    }
  }

  /** The disk usage at which the broker rejects writes. */
  get limitBytes(): number | undefined {
    return this.disk && this.disk.totalBytes - (this.#loads.at(-1)?.load.freeBytesMin ?? 0);
  }

  get fullInMs(): number | undefined {
    if (this.disk === undefined || !this.growth) return undefined;
    return (Math.max(0, this.limitBytes! - (this.disk.totalBytes - this.disk.freeBytes)) * HOUR_MS) / this.growth;
  }

  /** As a fraction of one core, over the last minute. */
  get cpuShare(): number | undefined {
    const first = this.#loads[0];
    const last = this.#loads.at(-1);
    return first === last ? undefined : (last!.load.cpuMs - first!.load.cpuMs) / (last!.atMs - first!.atMs);
  }

  /** The p99 flush time of the last minute, as the upper bound of its histogram bucket. */
  get flushMs(): number | undefined {
    const first = this.#loads[0]?.load.flushes;
    const last = this.#loads.at(-1)?.load.flushes;
    if (first === undefined || last === undefined) return undefined;
    const counts = last.counts.map((count, i) => count - first.counts[i]!);
    let left = 0.99 * sum(counts, (count) => count);
    if (left === 0) return undefined;
    for (const [i, boundMs] of last.boundsMs.entries()) {
      left -= counts[i]!;
      if (left <= 0) return boundMs;
    }
    return last.boundsMs.at(-1);
  }
}
