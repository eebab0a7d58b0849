/**
 * Chooses files or manifests to merge. An item is included only if it is no larger than all smaller ones together, so
 * each byte is rewritten a logarithmic number of times.
 */
export interface MergeLimits {
  /** Items up to this size always qualify. */
  readonly smallMax: number;
  /** The largest size of the result. */
  readonly sumMax: number;
  readonly countMin: number;
}

export function chooseToMerge<T>(items: readonly T[], sizeOf: (item: T) => number, limits: MergeLimits): T[] {
  const chosen: T[] = [];
  let sum = 0;
  for (const item of [...items].sort((a, b) => sizeOf(a) - sizeOf(b))) {
    const size = sizeOf(item);
    if (size > Math.max(sum, limits.smallMax) || sum + size > limits.sumMax) break;
    chosen.push(item);
    sum += size;
  }
  return chosen.length >= limits.countMin ? chosen : [];
}
