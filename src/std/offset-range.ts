/** The offsets from `from` up to, but not including, `to`. */
export interface OffsetRange {
  readonly from: number;
  readonly to: number;
}

export function contains({ from, to }: OffsetRange, offset: number): boolean {
  return from <= offset && offset < to;
}
