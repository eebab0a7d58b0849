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
