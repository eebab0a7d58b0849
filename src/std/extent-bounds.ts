/** The offsets of an extent or a list in object storage, under the field names of its stored format. */
export interface ExtentBounds {
  readonly base: number;
  /** Exclusive. */
  readonly next: number;
}

/** The position of the range that contains `offset`, or -1. The ranges must be in order, and must not overlap. */
export function positionAt(ranges: readonly ExtentBounds[], offset: number): number {
  let low = 0;
  let high = ranges.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (ranges[middle]!.next <= offset) low = middle + 1;
    else high = middle;
  }
  return low < ranges.length && ranges[low]!.base <= offset ? low : -1;
}

export function rangeAt<Range extends ExtentBounds>(ranges: readonly Range[], offset: number): Range | undefined {
  return ranges[positionAt(ranges, offset)];
}
