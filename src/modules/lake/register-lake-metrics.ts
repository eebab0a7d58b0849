/**
 * The export of topics into tables, under the names that operators of such pipelines know. A table is counted by the broker that
 * exports it now, so its series end on one broker and begin on another; what brokers without a lake have is nothing.
 */
import type { Registry } from 'prom-client';
import {
  registerCounter,
  registerGauge,
  registerHistogram,
  type Sample,
} from '../../broker/metrics/collected-metric.ts';
import type { LakeSources, MetricSources, TableExport } from '../../broker/metrics/metric-sources.ts';

const SECONDS_PER_MS = 0.001;
const MINUTES_PER_MS = SECONDS_PER_MS / 60;

export function registerLakeMetrics(registry: Registry, { lake }: MetricSources): void {
  if (lake === undefined) return;
  registerProgress(registry, lake);
  registerCycles(registry, lake);
  registerRecords(registry, lake);
  registerRetention(registry, lake);
}

function describe(
  name: string,
  help: string,
): { readonly prefix: string; readonly name: string; readonly help: string } {
  return { prefix: '', name, help };
}

function registerProgress(registry: Registry, { enabled, exports }: LakeSources): void {
  registerGauge(
    registry,
    describe('offload_enabled', '1 for each topic that is to be exported, on every broker: one of them has to do it'),
    function* () {
      for (const table of enabled()) yield { labels: { table }, value: 1 };
    },
  );
  const gauge = (name: string, help: string, read: (status: TableExport['status']) => number | undefined): void =>
    registerGauge(registry, describe(name, help), function* () {
      for (const { table, status } of exports()) {
        const value = read(status);
        if (value !== undefined) yield { labels: { table }, value };
      }
    });
  gauge(
    'offload_lag_minutes',
    'How old the oldest record may be that is not in the table; 0 if all are',
    ({ lagMs }) => lagMs * MINUTES_PER_MS,
  );
  gauge(
    'offload_lag_records',
    'Records that are not in the table, or not known to be while it can not be read',
    ({ lagRecords }) => lagRecords,
  );
  gauge(
    'watermark_timestamp_seconds',
    'Everything that was acknowledged before is in the table, in seconds since 1970; missing before the first commit',
    ({ completeUntilMs }) => (completeUntilMs === undefined ? undefined : completeUntilMs * SECONDS_PER_MS),
  );
}

function registerCycles(registry: Registry, { exports }: LakeSources): void {
  const histogram = (name: string, help: string, field: 'cycleSeconds' | 'commitSeconds'): void =>
    registerHistogram(registry, { ...describe(name, help), scale: 1 }, function* () {
      for (const { table, counters } of exports()) yield { labels: { table }, histogram: counters[field] };
    });
  registerCounter(
    registry,
    describe('offload_cycles_total', 'Attempts to export what is new, by outcome: success or failed'),
    function* () {
      for (const { table, counters } of exports()) {
        yield { labels: { table, status: 'success' }, value: counters.cyclesSucceeded };
        yield { labels: { table, status: 'failed' }, value: counters.cyclesFailed };
      }
    },
  );
  registerCounter(
    registry,
    describe('offload_errors_total', 'Attempts that failed, by the type of what was wrong'),
    function* () {
      for (const { table, counters } of exports()) {
        for (const [type, value] of counters.errors) yield { labels: { table, error_type: type }, value };
      }
    },
  );
  histogram(
    'offload_cycle_duration_seconds',
    'Time of an attempt, with the reading of records and the writing of files',
    'cycleSeconds',
  );
  histogram('offload_duration_seconds', 'Time of commits to the table, failed ones included', 'commitSeconds');
}

function registerRecords(registry: Registry, { exports }: LakeSources): void {
  const counters = {
    offload_rows_total: ['Rows committed to the table', 'rows'],
    offload_bytes_total: ['Bytes of data files committed to the table', 'bytes'],
    offload_rejects_total: ['Records that do not fit the table and went to its table of rejects', 'rejects'],
    offload_lost_records_total: ['Records that were deleted before they were exported', 'lostRecords'],
    offload_duplicates_total: ['Records in the table more than once, as each verification found them', 'duplicates'],
    offload_missing_total: ['Offsets missing in the table, as each verification found them', 'missing'],
  } as const;
  for (const [name, [help, field]] of Object.entries(counters)) {
    registerCounter(registry, describe(name, help), function* () {
      for (const { table, counters: values } of exports()) yield { labels: { table }, value: values[field] };
    });
  }
}

function registerRetention(registry: Registry, { retainedBytes, retainedBytesMax }: LakeSources): void {
  registerGauge(
    registry,
    describe(
      'offload_retained_bytes',
      'Bytes that retention would have deleted and that wait for the table, of partitions led here',
    ),
    function* () {
      for (const [table, value] of retainedBytes()) yield { labels: { table }, value } satisfies Sample;
    },
  );
  registerGauge(
    registry,
    describe(
      'offload_retained_limit_bytes',
      'How much may wait on this broker before it is deleted all the same: `iceberg.retention.hold.bytes`, or 0 while the disk is full',
    ),
    () => retainedBytesMax(),
  );
}
