/** The settings that a seed draws for the combined topic, on which all features are switched on and off. */
import type { BrokerConfig } from '../../../../src/broker/config/broker-config.ts';
import type { Draw } from '../draw.ts';

export const COMBINED = 'combined';

export interface CombinedPlan {
  readonly seed: number;
  readonly partitions: number;
  readonly hasTransactions: boolean;
  /** Producers compress their batches, about 20 to 1. */
  readonly compresses: boolean;
  readonly switchEveryMs: number;
  readonly deleteRetentionMs: number;
  readonly overrides: Partial<BrokerConfig>;
}

interface Surroundings {
  readonly hasLake: boolean;
  readonly hasBackup: boolean;
  readonly isLong: boolean;
}

export function drawCombined(draw: Draw, { hasLake, hasBackup, isLong }: Surroundings): CombinedPlan | undefined {
  const share = hasBackup ? 0.9 : hasLake ? 0.5 : 0.1;
  // It nearly doubles the cost of a run with a calm stretch.
  if (!draw('combined').chance(isLong ? share / 3 : share)) return undefined;
  return {
    seed: draw('combined.seed').below(2 ** 31),
    partitions: draw('combined.partitions').between(1, 2),
    hasTransactions: draw('combined.hasTransactions').chance(0.6),
    compresses: draw('combined.compresses').chance(0.5),
    switchEveryMs: draw('combined.switchEveryMs').pick([300, 1_000, 10_000]),
    deleteRetentionMs: draw('combined.deleteRetentionMs').pick([300, 3_000]),
    overrides: {
      'log.cleaner.backoff.ms': isLong ? 2_000 : draw('combined.log.cleaner.backoff.ms').pick([100, 300]),
      // Room for few keys, or for all.
      'log.cleaner.dedupe.buffer.size': draw('combined.log.cleaner.dedupe.buffer.size').pick([1, 100_000]),
      'log.cleaner.io.max.bytes.per.second': draw('combined.log.cleaner.io.max.bytes.per.second').pick([
        1_000_000, 10_000_000,
      ]),
    },
  };
}
