/** The thresholds at which both the worker and doctor warn of a topic's configs. */

/** A job that starts this long before its time shows that the topic ignores delays. A smaller lead may be clock skew. */
export const EARLY_MS_MIN = 2000;
/** The share of its retention from which an unfinished job is about to be deleted. */
export const RETENTION_USED = 0.75;
