/**
 * A recovery that may have lost entries starts its group in a new era of terms. Two terms, or leader epochs, of
 * different eras therefore warn that offsets may have been given out twice between them. Elections alone cross into
 * another era very rarely.
 */
const ERA_TERMS = 2 ** 16;

export function eraOf(term: number): number {
  return Math.floor(term / ERA_TERMS);
}

export function firstTermOf(era: number): number {
  return era * ERA_TERMS;
}

/** A restore skips more terms than the old cluster can have added since its recovery point. */
export const TERMS_SKIPPED = 100_000;
/** The first batch after a recovery has a term that is closer than this to the start of its era. */
const EARLY_TERMS = 1_000;

/** Whether a log's step from one term to the next is that of a restore. A recovery can skip as many terms. */
export function isRestoredBetween(term: number, next: number): boolean {
  return next - term >= TERMS_SKIPPED && next % ERA_TERMS >= EARLY_TERMS;
}
