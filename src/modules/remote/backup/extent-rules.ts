/** How large the objects of a backup become, and how long small things share one. */
export interface ExtentRules {
  /** Small extents of one level that are uploaded again as one of the next. */
  readonly joined: number;
  /** From this size on an extent stays as it is. */
  readonly fullBytes: number;
  /** Of what is read at a time for an object of its own. */
  readonly objectBytes: number;
  /** Smaller extents share a pack with others. */
  readonly singleBytes: number;
  readonly packBytes: number;
  /** Packs are for what is soon replaced: what is still in one after so many points leaves it, or a partition at rest would keep the data of all the others. */
  readonly packPoints: number;
}

const MIB = 2 ** 20;

export const EXTENT_RULES: ExtentRules = {
  joined: 8,
  fullBytes: 32 * MIB,
  objectBytes: 64 * MIB,
  singleBytes: 4 * MIB,
  packBytes: 32 * MIB,
  // A day, usually.
  packPoints: 2_880,
};
