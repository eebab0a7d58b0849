import type { Clock } from '../../std/environment.ts';
import { heaviestOf, namePattern } from '../limits/holders.ts';
import type { Limit } from '../limits/limit.ts';
import { LimitMeter } from '../limits/limit-meter.ts';
import { type ClientQuotas, USAGES_MAX } from '../security/client-quotas.ts';

export const QUOTA_RATES: Limit = {
  name: 'quota-rates',
  code: 'quota-limit',
  unit: 'rates tracked for quotas',
  per: 'broker',
  setBy: USAGES_MAX,
  cause: 'A default quota applies to each client id or address, and clients keep using new ones',
  consequence: 'Idle rates make room. If none is idle, further clients share one quota',
  remedy: 'Let that program reuse its client id, or set the quota for users instead',
};

export function quotaRatesMeter(quotas: ClientQuotas, clock: Clock): LimitMeter {
  const nameOf = (key: string): string => namePattern(key.replace(/\0+/g, ' ').trim());
  const meter = new LimitMeter(QUOTA_RATES, clock, () => {
    const keys = quotas.activeKeys();
    return { used: keys.length, max: USAGES_MAX, heaviest: () => heaviestOf(keys, nameOf) };
  });
  quotas.onOverflow = () => meter.rejected();
  return meter;
}
