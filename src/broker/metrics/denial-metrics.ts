import type { Denial } from '../security/denial.ts';

/** Counts authorization failures. The audit log has the details. */
export class DenialMetrics {
  /** By API. */
  readonly counts = new Map<string, number>();

  denied({ api }: Denial): void {
    this.counts.set(api, (this.counts.get(api) ?? 0) + 1);
  }
}
