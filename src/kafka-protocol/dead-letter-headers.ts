export const DEAD_LETTER_PREFIX = '__dlq.errors.';

/** The headers that say where a dead letter came from (KIP-1191). Their values are text. */
export const DEAD_LETTER_HEADER = {
  topic: `${DEAD_LETTER_PREFIX}topic`,
  partition: `${DEAD_LETTER_PREFIX}partition`,
  offset: `${DEAD_LETTER_PREFIX}offset`,
  group: `${DEAD_LETTER_PREFIX}group`,
  deliveryCount: `${DEAD_LETTER_PREFIX}delivery.count`,
  message: `${DEAD_LETTER_PREFIX}message`,
} as const;
