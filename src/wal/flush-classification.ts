/**
 * Decides whether an invalid flush is torn (never acknowledged, so it may be discarded) or damaged (corrupt and
 * possibly acknowledged, so it must never be discarded silently). Torn must be proved from three facts: only one flush
 * is in flight, a flush is acknowledged only after its sync, and a synced sector never becomes unwritten again.
 */

export interface FlushEvidence {
  /** The first sector. `broken`: it has this flush's stamp but a bad checksum. `damaged`: its stamp is corrupt. */
  readonly header: 'valid' | 'broken' | 'unwritten' | 'damaged';
  /** Whether any sector after the header is in each of these states. */
  readonly fresh: boolean;
  readonly unwritten: boolean;
  readonly damaged: boolean;
  /** Whether there is a later write, in this segment or a later one. That proves that this flush was synced. */
  readonly followed: 'no' | 'here' | 'later';
}

export type FlushVerdict = 'nothing' | 'torn' | 'damage';

/** Without a valid header, `unwritten` and `damaged` cover only the sectors up to the last fresh one. */
export function classifyUnfinished(evidence: FlushEvidence): FlushVerdict {
  const { header, fresh, unwritten, damaged, followed } = evidence;
  // The normal end of a segment. A synced flush that lost every sector looks the same, but leaves a gap in the LSNs.
  if ((header === 'unwritten' || header === 'damaged') && !fresh) return followed === 'here' ? 'damage' : 'nothing';
  if (followed !== 'no') return 'damage';
  if (header === 'broken' || header === 'damaged' || damaged) return 'damage';
  if (header === 'unwritten') return 'torn';
  return unwritten ? 'torn' : 'damage';
}
