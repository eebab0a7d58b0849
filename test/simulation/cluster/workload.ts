import type { Coverage } from './coverage.ts';

/** The clients of a feature that only some plans have. */
export interface Workload {
  /** The subject of a failure report. */
  readonly name: string;
  start(): void;
  /** Is called once the faults are healed, and resolves when every request has an outcome. */
  stop(): Promise<void>;
  /** Reads everything that was written, and rejects if a guarantee is broken. */
  readLast?(): Promise<void>;
  addCoverage(coverage: Coverage): void;
}
