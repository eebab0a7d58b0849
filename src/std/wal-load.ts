/** What the WAL has written in its latest segments. */
export interface WalLoad {
  readonly bytesPerSecond: number;
  /** The share of the time in which a flush was running. */
  readonly busyShare: number;
  /** The share of the bytes in entries that are large enough to stay in a kept segment. */
  readonly largeShare: number;
  /** The ring has all the files that its limit allows. */
  readonly isRingWhole: boolean;
}
