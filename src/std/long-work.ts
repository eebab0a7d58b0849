/** The progress of work that can take hours, for doctor. */
export interface LongWork {
  /** The partition, as `topic-0`. */
  readonly name: string;
  readonly doneBytes: number;
  /** Undefined if it is not known. */
  readonly totalBytes: number | undefined;
  readonly ageMs: number;
  /** How long ago it last made progress. */
  readonly idleMs: number;
  /** How often it has lost its progress. */
  readonly restarts: number;
}
