/** What happens to a record after `deliveries` failed attempts. */
import { DELIVERIES_MAX, type ShareConfigs } from '../../broker/config/share-configs.ts';

const FIRST_SUSPECT_LOT = 128;

export function isExhausted(deliveries: number, configs: ShareConfigs): boolean {
  return deliveries >= Math.min(configs['share.delivery.count.limit'], DELIVERIES_MAX);
}

export function backoffMs(deliveries: number, configs: ShareConfigs): number {
  const firstMs = configs['share.retry.backoff.ms'];
  if (deliveries === 0 || firstMs === 0) return 0;
  return Math.max(firstMs, Math.min(firstMs * 2 ** (deliveries - 1), configs['share.retry.backoff.max.ms']));
}

/**
 * The most records that a fetch with this one may have. A record that crashes its member uses up an attempt of all the
 * others, so the lots shrink once half of the attempts are gone, and the last attempt is made alone.
 */
export function lotSize(deliveries: number, configs: ShareConfigs): number {
  const suspectFrom = Math.max(2, Math.ceil(configs['share.delivery.count.limit'] / 2));
  if (deliveries < suspectFrom) return Number.POSITIVE_INFINITY;
  return isExhausted(deliveries + 1, configs)
    ? 1
    : Math.ceil(FIRST_SUSPECT_LOT / 2 ** Math.min(deliveries - suspectFrom, 7));
}
