/** The run options that all scenarios share. */
export interface RunRange {
  readonly first: number;
  /** Infinity with `minutes`. */
  readonly last: number;
  readonly minutes: number | undefined;
  readonly trace: boolean;
  /** Every n-th seed runs twice to check determinism. */
  readonly repeatEvery: number;
  readonly keepGoing: boolean;
}
