/**
 * Which of many things of different sizes are worth making one. Each is taken only while it is no larger than all smaller ones
 * together, so that over time nothing is rewritten more often than the logarithm of the whole.
 */
export interface MergeLimits {
  /** So much is small whatever the others are. */
  readonly smallMax: number;
  /** Of the result. */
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
