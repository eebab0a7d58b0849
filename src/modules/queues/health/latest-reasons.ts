/** Why the jobs that get another attempt have failed. The replicated state omits that, so a new leader knows none. */
import { OffsetRanges } from '../../../broker/partition/shares/offset-ranges.ts';
import type { Settlement } from '../../../broker/partition/shares/settlement.ts';

/** Each has at most 256 bytes. The jobs with the lowest offsets make room. */
const REASONS_MAX = 1000;

export class LatestReasons {
  readonly #reasons = new OffsetRanges<string>();

  at(offset: number): string | undefined {
    return this.#reasons.at(offset);
  }

  note(settlement: Settlement): void {
    const { outcome, details } = settlement;
    if (outcome === 'released' && details.reason !== '') {
      this.#reasons.set(settlement, details.reason);
      while (this.#reasons.rangeCount > REASONS_MAX) this.#reasons.take(this.#reasons.first!);
    } else if (outcome !== 'returned' && this.#reasons.size > 0) this.#reasons.take(settlement);
  }
}
