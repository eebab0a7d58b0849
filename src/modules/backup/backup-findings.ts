import type { Finding } from '../../admin-api/finding.ts';
import { advise } from '../../admin-api/finding.ts';
import { longWorkFindings, type WorkKind } from '../../broker/findings/long-work-findings.ts';
import type { Backup } from './points/backup.ts';

const RECOVERY_POINT_MS_MAX = 300_000;

const BACKFILL: WorkKind = {
  doing: 'backing up the older records of',
  consequence: 'A restore lacks these records until they are uploaded',
  faster: 'Wait. The speed depends on the link to the bucket, and on remote.log.manager.copy.max.bytes.per.second',
  unstick: "Check that the broker reaches the bucket. The controller's log has the reason of failed uploads",
};

const REFRESH: WorkKind = {
  ...BACKFILL,
  doing: 'refreshing the backup of',
  consequence: 'New recovery points keep values that compaction has removed until then',
};

export function* backfillFindings(backup: Pick<Backup, 'backfills' | 'refreshes'>): Generator<Finding> {
  for (const [broker, work] of backup.backfills()) yield* longWorkFindings(broker, BACKFILL, work);
  for (const [broker, work] of backup.refreshes()) yield* longWorkFindings(broker, REFRESH, work);
}

export function* backupFindings(backup: Backup): Generator<Finding> {
  if (backup.isTakenOver) {
    yield {
      code: 'taken-over',
      severity: 'critical',
      problem: 'Another cluster has taken over from this one',
      cause: 'Its backup was restored into that cluster with --take-over',
      consequence: 'This cluster rejects writes',
      ...advise('Point clients at the other cluster. To keep using this one', 'flotilla backup reopen'),
    };
  }
  if (backup.isDamaged) {
    yield {
      code: 'backup-damaged',
      severity: 'warning',
      problem: 'The backup has missing or corrupt objects',
      cause: 'Something has deleted or changed objects in the bucket',
      consequence: 'A restore lacks their records, unless brokers still have them and upload them again',
      ...advise(
        'Restore the objects from a copy of the bucket. To list them, and to check again afterwards',
        'flotilla backup verify --deep',
      ),
    };
  }
  const ageMs = backup.recoveryPointAgeMs();
  const { firstPointWaitMs } = backup;
  if (ageMs !== undefined && (firstPointWaitMs ?? ageMs) > RECOVERY_POINT_MS_MAX) {
    yield {
      code: 'backup-old',
      severity: 'warning',
      problem: describeAge(ageMs, firstPointWaitMs === undefined),
      cause: 'The bucket is not writable, or brokers are offline',
      consequence: 'If all brokers are lost, newer records are lost too',
      ...advise('Find the cause', 'flotilla backup status'),
    };
  }
}

function describeAge(ageMs: number, hasPoint: boolean): string {
  if (!Number.isFinite(ageMs)) return 'The age of the backup is unknown';
  return hasPoint ? `The backup is ${Math.round(ageMs / 60_000)} min old` : 'The first recovery point is overdue';
}
