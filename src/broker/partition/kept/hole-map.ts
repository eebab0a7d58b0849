/** What a broker has in memory of one segment's holes. The rows are in its `.map` file, in order of position and id. */
import type { Hole } from './hole.ts';

export const MAP_SUFFIX = '.map';

/** The kept files that a map may refer to. */
export interface KeptRange {
  readonly firstId: number;
  readonly lastId: number;
}

/** A map as a checkpoint stores it. */
export interface MapDescription extends KeptRange {
  readonly rows: number;
}

export function covers({ firstId, lastId }: KeptRange, keptId: number): boolean {
  return firstId <= keptId && keptId <= lastId;
}

export class HoleMap implements KeptRange {
  readonly path: string;
  readonly firstId: number;
  lastId: number;
  /** The rows in the file. */
  writtenRows: number;
  /** The holes after those. */
  readonly unwritten: Hole[] = [];
  /** How many of them the writes to the `.log` file have passed. */
  passedRows = 0;
  /** Set while the last of those writes was a hole, so that the `.log` file is shorter than this. */
  logEnd: number | undefined;
  /** The first rows, which an earlier process wrote, are not in any count of live bytes yet. */
  uncountedRows: number;
  /** The counted bytes of holes that are not filled. It guides the collector, but never decides what is safe. */
  liveBytes = 0;
  /** A read has met rows that are corrupt, unreadable or missing. */
  hasLostRows = false;
  /** Its file was not found when last needed. Such a map gets no new holes. */
  isMissing = false;
  /** So many rows were lost when a repair last found all batches of the segment. */
  repairedRows = 0;
  /** Its file may be gone, or belong to another segment. */
  isClosed = false;
  /** Names its blocks in the cache. It is replaced when rows change. */
  cacheKey: number | undefined;

  /** `segmentPath` has no suffix. */
  constructor(segmentPath: string, { rows, firstId, lastId }: MapDescription) {
    this.path = segmentPath + MAP_SUFFIX;
    this.firstId = firstId;
    this.lastId = lastId;
    this.writtenRows = rows;
    this.uncountedRows = rows;
  }

  get rows(): number {
    return this.writtenRows + this.unwritten.length;
  }

  describe(): MapDescription {
    return { rows: this.rows, firstId: this.firstId, lastId: this.lastId };
  }
}
