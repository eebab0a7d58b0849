import type { ShareConfigs } from '../../../../broker/config/share-configs.ts';
import type { BrokerId } from '../../../../std/brands.ts';
import type { LedgerRow } from '../../../groups/share/stored-ledger.ts';

/** A limit that the group lacks is infinite. */
export interface GroupLimits {
  readonly rateMax: number;
  readonly intervalMs: number;
  readonly concurrency: number;
}

export const LIMIT_CONFIGS = { rate: 'share.rate.limit.records', concurrency: 'share.max.record.locks' } as const;
export type LimitName = keyof typeof LIMIT_CONFIGS;

/** A delivery is taken out of the window only if it is recent and the window is long, so that it is surely still there. */
export const REFUND = { ageMsMax: 10_000, intervalMsMin: 60_000 };

/** What a leader says about one partition. It replaces the partition's row, so it is safe to lose or repeat. */
export interface PartitionReport extends Omit<LedgerRow, 'sequence'> {
  /** The value of `started` in the latest report that got a response. */
  readonly confirmed: number;
  /** How many more permits the waiting fetches could use. */
  readonly wanted: number;
  /** How many of the counted starts were handed back without having started. No other report repeats them. */
  readonly refunded?: number;
}

export interface PermitRequest {
  readonly groupId: string;
  readonly broker: BrokerId;
  /** Rises with each request of the broker. */
  readonly sequence: number;
  /** The most permits that the broker could use in all these partitions, because one fetch can wait for many. */
  readonly slots: number;
  readonly reports: readonly PartitionReport[];
}

export interface Grant {
  /** The new permits for each report. */
  readonly permits: readonly number[];
  /** Present if the broker got less than it wanted. It asks again after this time, or when it is nudged. */
  readonly shortage?: { readonly limit?: LimitName; readonly retryInMs: number };
}

export function hasLimits(configs: ShareConfigs): boolean {
  return configs['share.rate.limit.records'] > 0 || configs['share.max.record.locks'] > 0;
}

export function limitsOf(configs: ShareConfigs): GroupLimits {
  return {
    rateMax: configs['share.rate.limit.records'] || Number.POSITIVE_INFINITY,
    intervalMs: configs['share.rate.limit.interval.ms'],
    concurrency: configs['share.max.record.locks'] || Number.POSITIVE_INFINITY,
  };
}
