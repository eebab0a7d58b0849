import type { ListRules } from '../bucket/plan-lists.ts';

/** Sizes and intervals of tiered storage. */
export interface TierRules extends ListRules {
  /** The target size of an object's batches. The last read, or one large batch, may exceed it. */
  readonly objectBytes: number;
  readonly indexIntervalBytes: number;
  /** The unit in which objects are fetched for consumers. */
  readonly chunkBytes: number;
  /** The interval between the two checks in which a topic must be missing before its objects are deleted. */
  readonly deletedTopicsMs: number;
  /** How often to check that the bucket has all objects of a partition. */
  readonly auditMs: number;
  /** The objects in lists are spread over this many checks. */
  readonly auditTurns: number;
  /** How often to check which dropped objects the backup still needs. */
  readonly droppedMs: number;
  /** After this time a failed upload is no longer in flight, and its object can be deleted. */
  readonly failedUploadsMs: number;
}

const MIB = 2 ** 20;

export const TIER_RULES: TierRules = {
  // Leaves room for the index and the last read within a single upload request.
  objectBytes: 62 * MIB,
  indexIntervalBytes: 128 * 1024,
  chunkBytes: 4 * MIB,
  deletedTopicsMs: 3_600_000,
  auditMs: 3_600_000,
  auditTurns: 24,
  listRows: 1_024,
  listEdge: 16,
  droppedMs: 3_600_000,
  failedUploadsMs: 600_000,
};
