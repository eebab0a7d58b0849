/** The backup settings that a seed draws. */
import type { BrokerConfig } from '../../../src/broker/config/broker-config.ts';
import type { Draw } from './draw.ts';

export interface BackupPlan {
  readonly seed: number;
  /** Broker properties. */
  readonly properties: Readonly<Record<string, string>>;
  readonly overrides: Partial<BrokerConfig>;
  /** The maximum round trip to the bucket. */
  readonly latencyMs: number;
  /** Undefined: no bucket faults. */
  readonly faultEveryMs: number | undefined;
  readonly excludedTopic: string | undefined;
}

export const BACKUP_BUCKET = 'backups';
const SHARE = 0.2;

export function drawBackup(draw: Draw): BackupPlan | undefined {
  if (!draw('backup').chance(SHARE)) return undefined;
  return {
    seed: draw('backup.seed').uint32(),
    properties: { 'remote.storage.url': `s3://${BACKUP_BUCKET}/prod` },
    // Both are longer on a real machine.
    overrides: {
      'backup.interval.ms': draw('backup.interval.ms').pick([100, 300, 1_000]),
      'backup.keep.deleted.ms': 5_000,
    },
    latencyMs: draw('backup.latencyMs').pick([2, 10, 50]),
    faultEveryMs: draw('backup.faultEveryMs').pick([undefined, 200, 600]),
    excludedTopic: draw('backup.excludedTopic').pick([undefined, undefined, 'topic-1', 'volatile']),
  };
}
