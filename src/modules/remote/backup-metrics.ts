/** The backup of the cluster. The broker that leads the metadata keeps it, and is the only one that knows how far it is. */
import type { Registry } from 'prom-client';
import type { MetricTable } from '../../broker/metrics/collected-metric.ts';
import {
  registerCounter,
  registerGauge,
  registerHistogram,
  type Sample,
} from '../../broker/metrics/collected-metric.ts';
import type { Backup } from './backup/backup.ts';

const SECONDS_PER_MS = 0.001;

export const BACKUP_METRICS: MetricTable<Backup> = { title: 'Backup', register };

function register(registry: Registry, backup: Backup): void {
  registerGauge(
    registry,
    {
      name: 'recovery_point_age_seconds',
      help: 'How old the oldest acknowledged change may be that is not in the backup. Served by the broker that keeps the backup',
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
      help: 'Partitions of which the newest point lacks records: old ones that are not uploaded yet, or new ones that could not be',
    },
    () => backup.uncoveredPartitions(),
  );
  registerGauge(
    registry,
    {
      name: 'backup_damaged_objects',
      help: 'Objects that the newest point names and that are missing or damaged, until brokers have uploaded again what was in them',
    },
    () => backup.damagedObjects,
  );
  registerGauge(
    registry,
    {
      name: 'backup_taken_over',
      help: '1 if another cluster took over from this one, which takes no records since: flotilla backup status says which',
    },
    () => (backup.isTakenOver ? 1 : 0),
  );
  registerCounter(
    registry,
    { name: 'backup_points_total', help: 'Points that this broker made; even ones have every partition as it was' },
    () => [
      { labels: { even: 'true' }, value: backup.counters.evenPoints },
      { labels: { even: 'false' }, value: backup.counters.unevenPoints },
    ],
  );
  registerCounter(
    registry,
    {
      name: 'backup_failures_total',
      help: 'Rounds that brought no point because something was wrong; the log says what',
    },
    () => backup.counters.failures,
  );
  registerCounter(
    registry,
    {
      name: 'backup_deletions_refused_total',
      help: 'Times that the store let nothing of the backup be deleted, as it should if its credentials may not',
    },
    () => backup.counters.refusedRemovals,
  );
  registerHistogram(
    registry,
    { name: 'backup_round_seconds', help: 'Time from the begin of a round until its point was there', scale: 1 },
    () => [{ histogram: backup.counters.roundSeconds }],
  );
  registerStore(registry, backup);
}

function registerStore(registry: Registry, { store }: Backup): void {
  registerCounter(
    registry,
    { name: 'backup_store_requests_total', help: 'What this broker asked of the store of the backup, by outcome' },
    function* () {
      for (const [name, value] of store.requests) {
        const [operation = '', status = ''] = name.split(' ');
        yield { labels: { operation, status }, value };
      }
    },
  );
  registerCounter(
    registry,
    { name: 'backup_store_bytes_total', help: 'Bytes of objects that went to the store and came from it' },
    () => [
      { labels: { direction: 'out' }, value: store.sentBytes },
      { labels: { direction: 'in' }, value: store.receivedBytes },
    ],
  );
}
