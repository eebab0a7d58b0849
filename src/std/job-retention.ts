/** The retention.unfinished.ms with which `openQueue` marks a topic as a queue. Brokers do not take it for a user's limit. */
export const QUEUE_UNFINISHED_MS = 30 * 86_400_000;
