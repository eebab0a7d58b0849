import type { Random } from './environment.ts';

export function backoffMs(firstMs: number, doublings: number, maxMs = Number.POSITIVE_INFINITY): number {
  return Math.min(firstMs * 2 ** doublings, maxMs);
}

/** Between half of `ms` and all of it, so that callers who have failed together do not retry together. */
export function withJitter(ms: number, random: Random): number {
  return ms * (0.5 + random.next() / 2);
}
