/**
 * The traits for which a topic may reject a batch. Reading its limits would need a permission, so they are learned from
 * the batches that it has stored.
 */
export interface Demands {
  bytes: number;
  hasKeyless: boolean;
  /** How far its timestamps are from the present. */
  pastMs: number;
  futureMs: number;
}

/** Any topic is taken to allow this difference between clocks. */
const SKEW_MS = 60_000;

export const NO_DEMANDS: Readonly<Demands> = { bytes: 0, hasKeyless: false, pastMs: SKEW_MS, futureMs: SKEW_MS };

export function isWithin({ bytes, hasKeyless, pastMs, futureMs }: Demands, met: Demands): boolean {
  return bytes <= met.bytes && (met.hasKeyless || !hasKeyless) && pastMs <= met.pastMs && futureMs <= met.futureMs;
}

export function unionOf(one: Demands, other: Demands): Demands {
  return {
    bytes: Math.max(one.bytes, other.bytes),
    hasKeyless: one.hasKeyless || other.hasKeyless,
    pastMs: Math.max(one.pastMs, other.pastMs),
    futureMs: Math.max(one.futureMs, other.futureMs),
  };
}
