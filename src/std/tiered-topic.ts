/** Where the records of a tiered topic are, in the partitions that one broker leads. */
export interface TieredTopic {
  readonly topic: string;
  readonly localBytes: number;
  readonly storedBytes: number;
  /** In closed segments that are not in the object store yet. */
  readonly waitingBytes: number;
}
