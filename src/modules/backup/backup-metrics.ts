/** Backup metrics. Only the backup leader, which is the controller, reports how current the backup is. */
import type { Registry } from 'prom-client';
import type { MetricTable } from '../../broker/metrics/collected-metric.ts';
import {
  registerCounter,
  registerGauge,
  registerHistogram,
  type Sample,
} from '../../broker/metrics/collected-metric.ts';
import type { Backup } from './points/backup.ts';

const SECONDS_PER_MS = 0.001;

export const BACKUP_METRICS: MetricTable<Backup> = { title: 'Backup', register };

function register(registry: Registry, backup: Backup): void {
  registerGauge(
    registry,
    {
      name: 'recovery_point_age_seconds',
      help: 'Upper bound on the age of the oldest acknowledged change not yet backed up. Reported by the backup leader',
    },
    function* (): Generator<Sample> {
      const ageMs = backup.recoveryPointAgeMs();
      if (ageMs !== undefined) yield { value: ageMs * SECONDS_PER_MS };
    },
  );
  registerGauge(
    registry,
    {
      name: 'backup_uncovered_partitions',
      help: 'Partitions with records missing from the newest recovery point: old ones not yet uploaded, or new ones that failed to upload',
    },
    () => backup.uncoveredPartitions(),
  );
  registerGauge(
    registry,
    {
      name: 'backup_damaged_objects',
      help: 'Missing or corrupt objects in the newest recovery point, until brokers upload their data again',
    },
    () => backup.damagedObjects,
  );
  registerGauge(
    registry,
    {
      name: 'backup_taken_over',
      help: '1 if another cluster has taken over, so this one rejects writes; flotilla backup status names that cluster',
    },
    () => (backup.isTakenOver ? 1 : 0),
  );
  registerCounter(
    registry,
    {
      name: 'backup_points_total',
      help: 'Recovery points created by this broker; the label `even` is true for consistent ones, false for partial ones',
    },
    () => [
      { labels: { even: 'true' }, value: backup.counters.evenPoints },
      { labels: { even: 'false' }, value: backup.counters.unevenPoints },
    ],
  );
  registerCounter(
    registry,
    {
      name: 'backup_failures_total',
      help: 'Failed backup rounds and cleanups; see the broker log',
    },
    () => backup.counters.failures,
  );
  registerCounter(
    registry,
    {
      name: 'backup_deletions_refused_total',
      help: 'Hourly cleanups of the backup that failed; expected if the credentials lack delete permission',
    },
    () => backup.counters.refusedRemovals,
  );
  registerHistogram(
    registry,
    {
      name: 'backup_round_seconds',
      help: 'Time from the start of a backup round until its recovery point is stored',
      scale: 1,
    },
    () => [{ histogram: backup.counters.roundSeconds }],
  );
  registerStore(registry, backup);
}

function registerStore(registry: Registry, { store }: Backup): void {
  registerCounter(
    registry,
    { name: 'backup_store_requests_total', help: 'Backup requests from this broker to the object store, by outcome' },
    function* () {
      for (const [name, value] of store.requests) {
        const [operation = '', status = ''] = name.split(' ');
        yield { labels: { operation, status }, value };
      }
    },
  );
  registerCounter(
    registry,
    { name: 'backup_store_bytes_total', help: 'Backup bytes uploaded to and downloaded from the object store' },
    () => [
      { labels: { direction: 'out' }, value: store.sentBytes },
      { labels: { direction: 'in' }, value: store.receivedBytes },
    ],
  );
}
