/** Measures how long this broker makes a write wait, through its disk or through pauses of its process. */
import type { ReplicaStorage, WalStats } from '../../../wal/replica-storage.ts';
import { SLOW_FLUSH_MS } from '../../raft-group.ts';

const SAMPLE_MS = 100;
const SAMPLES = 30;
/** One long pause says little about the next seconds, so it takes two in a row to fill most of the samples. */
const SAMPLES_PER_PAUSE_MAX = 12;
/** Shorter pauses are normal under full load. */
const PAUSE_MS_MIN = 200;
/** With a short liveness timeout, shorter pauses count too, because slightly longer ones already disrupt clients. */
const PAUSES_PER_TIMEOUT = 5;
/** A shorter delay is not worth a change of leaders. */
const SLOW_MS_MIN = 50;
const SLOWER_FACTOR = 4;
/** Delays below this compare like none at all. */
export const NEGLIGIBLE_MS = SLOW_MS_MIN / SLOWER_FACTOR;

export function isMuchSlower(delayMs: number, thanMs: number): boolean {
  return delayMs > Math.max(SLOW_MS_MIN, SLOWER_FACTOR * thanMs);
}

type Disk = Pick<ReplicaStorage, 'oldestFlushWaitMs'> & { readonly stats: Pick<WalStats, 'flushes' | 'flushMsTotal'> };

interface Timeouts {
  readonly flushWaitMaxMs: number;
  readonly livenessTimeoutMs: number;
}

interface Sample {
  readonly delayMs: number;
  readonly isPause: boolean;
}

export class DelayMeter {
  /** The delay during three quarters of the last three seconds, or that of a stalled disk. It errs on the low side. */
  sustainedMs = 0;
  /** The median delay, or the latest one if that is longer. It errs on the high side. */
  recentMs = 0;
  /** How long the disk has had nothing to flush. */
  idleMs = 0;
  /** The total time during which writes have waited for a slow flush. */
  slowDiskMs = 0;
  readonly #disk: Disk;
  readonly #stallMs: number;
  readonly #pauseMsMin: number;
  readonly #samples = new Array<Sample>(SAMPLES).fill({ delayMs: 0, isPause: false });
  #sampledMs: number;
  #lateMs = 0;
  #flushes = 0;
  #flushMsTotal = 0;
  /** The mean flush times of the last two samples that had flushes. One slow flush does not make a slow disk. */
  #flushMs: readonly [number, number] = [0, 0];

  constructor(disk: Disk, { flushWaitMaxMs, livenessTimeoutMs }: Timeouts, realMs: number) {
    this.#disk = disk;
    this.#stallMs = flushWaitMaxMs;
    this.#pauseMsMin = Math.min(PAUSE_MS_MIN, livenessTimeoutMs / PAUSES_PER_TIMEOUT);
    this.#sampledMs = realMs;
  }

  /** Whether the delay comes from pauses rather than from the disk. */
  get isStarved(): boolean {
    return 2 * this.#samples.filter(({ isPause }) => isPause).length > SAMPLES;
  }

  /** `lateMs` is how long the driver's timer is overdue. Returns true if it took a sample. */
  observe(realMs: number, lateMs: number): boolean {
    this.#lateMs = Math.max(this.#lateMs, lateMs);
    const count = Math.floor((realMs - this.#sampledMs) / SAMPLE_MS);
    if (count < 1) return false;
    this.#sampledMs += count * SAMPLE_MS;
    const waitMs = this.#withoutLateness(this.#disk.oldestFlushWaitMs());
    const stalledMs = waitMs > this.#stallMs ? waitMs : 0;
    const hasFlushed = this.#takeFlushes();
    // While flushes complete, a long wait shows a backlog rather than a slow disk.
    const diskMs = Math.max(Math.min(...this.#flushMs), hasFlushed ? stalledMs : waitMs);
    const isPause = this.#lateMs > Math.max(this.#pauseMsMin, diskMs);
    const delayMs = isPause ? this.#lateMs : diskMs;
    for (let left = Math.min(count, SAMPLES_PER_PAUSE_MAX); left > 0; left--) {
      this.#samples.shift();
      this.#samples.push({ delayMs, isPause });
    }
    const sorted = this.#samples.map((sample) => sample.delayMs).sort((a, b) => a - b);
    this.sustainedMs = Math.max(sorted[Math.floor(SAMPLES / 4)]!, stalledMs);
    this.recentMs = Math.max(sorted[SAMPLES / 2]!, delayMs, this.#flushMs[1]);
    this.idleMs = hasFlushed || waitMs > 0 ? 0 : this.idleMs + count * SAMPLE_MS;
    if (this.idleMs === 0 && diskMs > SLOW_FLUSH_MS) this.slowDiskMs += SAMPLE_MS;
    this.#lateMs = 0;
    return true;
  }

  #takeFlushes(): boolean {
    const { flushes, flushMsTotal } = this.#disk.stats;
    if (flushes === this.#flushes) return false;
    const meanMs = (flushMsTotal - this.#flushMsTotal) / (flushes - this.#flushes);
    this.#flushMs = [this.#flushMs[1], this.#withoutLateness(meanMs)];
    this.#flushes = flushes;
    this.#flushMsTotal = flushMsTotal;
    return true;
  }

  /** The write and the sync each wait for a turn of the event loop, which is not the disk's fault. */
  #withoutLateness(flushMs: number): number {
    return Math.max(0, flushMs - 2 * this.#lateMs);
  }
}
