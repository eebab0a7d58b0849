/** When large batches stay in the WAL's segments, and for how long. The simulation draws other values. */
import { DAY_MS } from '../../../std/parse-time.ts';
import type { WalLoad } from '../../../std/wal-load.ts';

export const KEPT_SETTINGS = {
  /** A cold read needs one operation of the disk for each entry, so smaller ones are always written again. */
  entryBytesMin: 12 * 1024,
  /** For smaller batches, the rows of the map would cost too much. */
  batchBytesMin: 2 * 1024,
  isHeavy: ({ bytesPerSecond, busyShare, largeShare, isRingWhole }: WalLoad): boolean =>
    isRingWhole && bytesPerSecond >= 8e6 && busyShare >= 0.25 && largeShare >= 0.75,
  /** How often the WAL checks whether the load is still heavy, and the collector whether it has work. */
  checkMs: 2_000,
  /** The WAL reuses each file within this time and zeroes it once in it, so its copies last at most twice as long. */
  lapMs: 4 * DAY_MS,
  /** The broker is idle if it has kept no new segment for this long. */
  idleMs: 60_000,
  /** From this age, an idle broker collects a kept file whatever it contains. */
  idleAgeMs: 8 * DAY_MS,
  /** The same for a busy one. It leaves a day until the ten that the manual promises. */
  ageMsMax: 9 * DAY_MS,
  /** Dead bytes are collected at full speed above this share of the partitions' size. */
  deadShareMax: 1 / 5,
  /** Each leader runs retention at its own time, so the rest of a file often dies this soon after its first part. */
  settleMs: 300_000,
  /** The pause after an attempt to collect a file has failed. */
  retryMs: 10_000,
  /** The rows of a map are read and cached in blocks of this many. */
  blockRows: 128,
};

export type KeptSettings = Readonly<typeof KEPT_SETTINGS>;
