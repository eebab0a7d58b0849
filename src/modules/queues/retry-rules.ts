/** What happens to a record after `deliveries` failed attempts. */
import { DELIVERIES_MAX, type ShareConfigs } from '../../broker/config/share-configs.ts';

const FIRST_SUSPECT_RECORDS = 128;
/** A longer jitter would shuffle the retries of a large backlog, and each would need its own read from the disk. */
const JITTER = { share: 0.25, maxMs: 2000, steps: 101 };

export function deliveryLimit(configs: ShareConfigs): number {
  return Math.min(configs['share.delivery.count.limit'], DELIVERIES_MAX);
}

export function isExhausted(deliveries: number, configs: ShareConfigs): boolean {
  return deliveries >= deliveryLimit(configs);
}

export function backoffMs(deliveries: number, configs: ShareConfigs): number {
  const firstMs = configs['share.retry.backoff.ms'];
  if (deliveries === 0 || firstMs === 0) return 0;
  return Math.max(firstMs, Math.min(firstMs * 2 ** (deliveries - 1), configs['share.retry.backoff.max.ms']));
}

/** Spreads the retries of records that failed together. Every leader computes the same. */
export function jitterMs(delayMs: number, offset: number): number {
  return (Math.min(JITTER.share * delayMs, JITTER.maxMs) * (offset % JITTER.steps)) / JITTER.steps;
}

/**
 * The most records that a share consumer gets together with this one. It may fail them all because of one bad record,
 * so it gets fewer once half of the attempts are gone, and the last attempt is made alone.
 */
export function recordsPerFetch(deliveries: number, configs: ShareConfigs): number {
  const suspectFrom = Math.max(2, Math.ceil(configs['share.delivery.count.limit'] / 2));
  if (deliveries < suspectFrom) return Number.POSITIVE_INFINITY;
  return isExhausted(deliveries + 1, configs)
    ? 1
    : Math.ceil(FIRST_SUSPECT_RECORDS / 2 ** Math.min(deliveries - suspectFrom, 7));
}
