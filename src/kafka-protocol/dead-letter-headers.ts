export const DEAD_LETTER_PREFIX = '__dlq.errors.';

/** The headers that say where a dead letter came from (KIP-1191). Their values are text. */
export const DEAD_LETTER_HEADER = {
  topic: `${DEAD_LETTER_PREFIX}topic`,
  partition: `${DEAD_LETTER_PREFIX}partition`,
  offset: `${DEAD_LETTER_PREFIX}offset`,
  group: `${DEAD_LETTER_PREFIX}group`,
  deliveryCount: `${DEAD_LETTER_PREFIX}delivery.count`,
  message: `${DEAD_LETTER_PREFIX}message`,
  /** Flotilla's own: why the last attempt failed. It is absent if the member has not said so. */
  reason: `${DEAD_LETTER_PREFIX}reason`,
} as const;

const REASON_BYTES_MAX = 256;
const ELLIPSIS = '…';

/** Cuts a reason to its limit, between two characters. */
export function limitedReason(reason: string): string {
  if (Buffer.byteLength(reason) <= REASON_BYTES_MAX) return reason;
  const room = Buffer.alloc(REASON_BYTES_MAX - Buffer.byteLength(ELLIPSIS));
  return `${room.toString('utf8', 0, room.write(reason))}${ELLIPSIS}`;
}
