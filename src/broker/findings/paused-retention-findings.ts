import { advise, type Finding } from '../../admin-api/finding.ts';
import type { MetadataImage } from '../cluster/metadata/metadata-image.ts';
import { pausedTopics } from '../cluster/metadata/paused-retention.ts';
import { aboutPartitions, named } from './named.ts';

const COMMON = {
  cause: 'A restore or a recovery may have brought back a shorter retention or another cleanup policy',
  consequence:
    'The topics grow until the disks are full and writes are rejected. Lowering their retention frees no space',
  ...advise(
    'List their configs, correct them, and then confirm them by name or with --all',
    'flotilla topics confirm-retention',
  ),
};

/** The pause is only a notice until it costs space, so that `flotilla doctor` succeeds right after a restore. */
export function* pausedRetentionFindings(image: MetadataImage, overdue: readonly string[]): Generator<Finding> {
  const names = pausedTopics(image).map(({ name }) => name);
  if (names.length === 0) return;
  yield {
    code: 'retention-paused',
    severity: 'notice',
    problem: `Retention and compaction are paused until you confirm the configs of these topics: ${named(names)}`,
    ...COMMON,
  };
  if (overdue.length === 0) return;
  yield {
    code: 'retention-overdue',
    severity: 'warning',
    ...aboutPartitions('Unconfirmed configs would have deleted or compacted records', overdue),
    ...COMMON,
  };
}
