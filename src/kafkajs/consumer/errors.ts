import type { KafkajsError } from '../internals.ts';

const UNREACHABLE = [
  'KafkaJSConnectionError',
  'KafkaJSConnectionClosedError',
  'KafkaJSBrokerNotFound',
  'KafkaJSLockTimeout',
];
const STALE_MEMBERSHIP = ['ILLEGAL_GENERATION', 'REBALANCE_IN_PROGRESS', 'UNKNOWN_MEMBER_ID'];

/** Handlers can throw any value. */
export function isOneOf(error: unknown, namesOrTypes: readonly string[]): boolean {
  const { name, type }: KafkajsError = Object(error);
  return namesOrTypes.includes(type ?? name);
}

export const isUnreachable = (error: unknown): boolean => isOneOf(error, UNREACHABLE);
export const isTimeout = (error: unknown): boolean => isOneOf(error, ['KafkaJSRequestTimeoutError']);
export const needsRejoin = (error: unknown): boolean => isOneOf(error, STALE_MEMBERSHIP);

export function rootCauseOf(error: KafkajsError): KafkajsError {
  return error.cause ? rootCauseOf(error.cause as KafkajsError) : error;
}

/** When the client has run out of retries to reach a seed, the consumer still has its own. */
export function withoutClientRetries(error: unknown): KafkajsError {
  const cause = rootCauseOf(error as KafkajsError);
  return isUnreachable(cause) ? cause : (error as KafkajsError);
}
