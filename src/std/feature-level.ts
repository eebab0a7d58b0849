/** The highest feature level that this version knows. What a level adds is in docs/replication.md. */
export const HIGHEST_FEATURE_LEVEL = 10;
