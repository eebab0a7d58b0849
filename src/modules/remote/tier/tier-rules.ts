/** How large the objects of tiered topics become, and how they are read. */
export interface TierRules {
  /** Of the batches in an object; what is read at a time may come on top, and so may one large batch. */
  readonly objectBytes: number;
  /** From one entry of an object's index to the next. */
  readonly indexIntervalBytes: number;
  /** Of an object, fetched at a time for consumers. */
  readonly chunkBytes: number;
  /** Between the two looks that a topic has to be missing in before its objects go. */
  readonly deletedTopicsMs: number;
  /** Between two checks that the bucket has all objects of a partition. */
  readonly auditMs: number;
  /** Between two looks at what the backup still needs of what partitions dropped. */
  readonly droppedMs: number;
  /** After so long nothing of a failed upload is under way any more, and what it left can be removed. */
  readonly failedUploadsMs: number;
}

const MIB = 2 ** 20;

export const TIER_RULES: TierRules = {
  // With its index and the last read such an object still goes up in one request.
  objectBytes: 62 * MIB,
  indexIntervalBytes: 128 * 1024,
  chunkBytes: 4 * MIB,
  deletedTopicsMs: 3_600_000,
  auditMs: 3_600_000,
  droppedMs: 3_600_000,
  failedUploadsMs: 600_000,
};
