import type { ListRules } from '../../bucket/plan-lists.ts';

/** Sizes of backup objects, and the rules for merging and packing small extents. */
export interface ExtentRules extends ListRules {
  /** How many small extents of one level are merged into one of the next level. */
  readonly joined: number;
  /** Extents of at least this size are not merged. */
  readonly fullBytes: number;
  /** The target size of an object with a single extent. */
  readonly objectBytes: number;
  /** Smaller extents share a pack with others. */
  readonly singleBytes: number;
  readonly packBytes: number;
  /** Data is moved out of packs older than this many points. Otherwise an idle partition would pin its pack. */
  readonly packPoints: number;
  /** The most lists that one round writes, so that a migration does not hold up the recovery points. */
  readonly listsPerRound: number;
}

const MIB = 2 ** 20;

export const EXTENT_RULES: ExtentRules = {
  joined: 8,
  fullBytes: 32 * MIB,
  objectBytes: 64 * MIB,
  singleBytes: 4 * MIB,
  packBytes: 32 * MIB,
  // One day at the default interval.
  packPoints: 2_880,
  listRows: 256,
  listEdge: 8,
  listsPerRound: 512,
};
