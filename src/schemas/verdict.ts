/** The result of asking whether one schema can read the data of another. */

/** What the messages call the two schemas, such as "the new schema" and "version 3". */
export interface Sides {
  readonly reader: string;
  readonly writer: string;
  /** Only the new schema can be changed, so this decides which fix a message suggests. */
  readonly isReaderNew: boolean;
}

export interface Verdict {
  /** Empty if the schemas are compatible. */
  readonly problems: readonly string[];
  /** Changes that pass the check, but alter the meaning of the data. */
  readonly warnings: readonly string[];
}
