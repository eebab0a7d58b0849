import type { Limit } from '../../broker/limits/limit.ts';

export const TRANSACTIONAL_IDS_MAX = 20_000;
/** Room above the limit, for the clients that did not fill it. */
export const TRANSACTIONAL_IDS_RESERVE = 2_000;

export const TRANSACTIONAL_IDS: Limit = {
  name: 'transactional-ids',
  code: 'transactional-id-limit',
  unit: 'transactional ids',
  per: 'coordinator partition',
  setBy: TRANSACTIONAL_IDS_MAX,
  cause:
    'An application uses a new transactional id for each producer, and each is kept for transactional.id.expiration.ms',
  consequence:
    'Ids that have been idle for an hour are evicted. Until then, new ids of heavy clients get COORDINATOR_NOT_AVAILABLE, and from 110% all new ids do',
  remedy: 'Give each instance of the application a stable transactional id, or lower transactional.id.expiration.ms',
};
