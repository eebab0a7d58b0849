/**
 * Iceberg export metrics, with the names common in offload pipelines. A table is reported by the broker that exports
 * it, so its series move between brokers. Brokers without an export configuration report none.
 */
import type { Registry } from 'prom-client';
import type { Description, MetricTable } from '../../broker/metrics/collected-metric.ts';
import {
  registerCounter,
  registerGauge,
  registerHistogram,
  type Sample,
} from '../../broker/metrics/collected-metric.ts';
import type { ExportedTables, TableExport } from './exported-tables.ts';

const SECONDS_PER_MS = 0.001;
const MINUTES_PER_MS = SECONDS_PER_MS / 60;

export const LAKE_METRICS: MetricTable<ExportedTables> = { title: 'Iceberg export', register };

function register(registry: Registry, lake: ExportedTables): void {
  registerProgress(registry, lake);
  registerCycles(registry, lake);
  registerRecords(registry, lake);
  registerRetention(registry, lake);
}

function describe(name: string, help: string, watch?: string): Description {
  return { prefix: '', name, help, watch };
}

function registerProgress(registry: Registry, { enabled, exports }: ExportedTables): void {
  registerGauge(
    registry,
    describe(
      'offload_enabled',
      '1 for each topic with export enabled. Every broker reports it, but only one exports the topic',
      'tables without any other series: no broker exports them',
    ),
    function* () {
      for (const table of enabled()) yield { labels: { table }, value: 1 };
    },
  );
  const gauge = (description: Description, read: (status: TableExport['status']) => number | undefined): void =>
    registerGauge(registry, description, function* () {
      for (const { table, status } of exports()) {
        const value = read(status);
        if (value !== undefined) yield { labels: { table }, value };
      }
    });
  gauge(
    describe(
      'offload_lag_minutes',
      'Upper bound on the age of the oldest unexported record; 0 if all are exported',
      'above 30, or your freshness target',
    ),
    ({ lagMs }) => lagMs * MINUTES_PER_MS,
  );
  gauge(
    describe(
      'offload_lag_records',
      'Records not yet exported; while the table is unreadable, records not known to be exported',
      'rising for hours: the export cannot keep up with producers',
    ),
    ({ lagRecords }) => lagRecords,
  );
  gauge(
    describe(
      'watermark_timestamp_seconds',
      'Unix time before which all acknowledged records are in the table; absent until the first commit',
      'an hour old, or in the future (a clock jump)',
    ),
    ({ completeUntilMs }) => (completeUntilMs === undefined ? undefined : completeUntilMs * SECONDS_PER_MS),
  );
}

function registerCycles(registry: Registry, { exports }: ExportedTables): void {
  const histogram = (description: Description, field: 'cycleSeconds' | 'commitSeconds'): void =>
    registerHistogram(registry, { ...description, scale: 1 }, function* () {
      for (const { table, counters } of exports()) yield { labels: { table }, histogram: counters[field] };
    });
  registerCounter(
    registry,
    describe(
      'offload_cycles_total',
      'Export cycles, by status: success or failed',
      '`status="failed"` grows and `status="success"` does not',
    ),
    function* () {
      for (const { table, counters } of exports()) {
        yield { labels: { table, status: 'success' }, value: counters.cyclesSucceeded };
        yield { labels: { table, status: 'failed' }, value: counters.cyclesFailed };
      }
    },
  );
  registerCounter(
    registry,
    describe(
      'offload_errors_total',
      'Failed export cycles, by error type',
      'a sustained increase; see the [error types](alerts/IcebergOffloadConsecutiveFailures.md)',
    ),
    function* () {
      for (const { table, counters } of exports()) {
        for (const [type, value] of counters.errors) yield { labels: { table, error_type: type }, value };
      }
    },
  );
  histogram(
    describe(
      'offload_cycle_duration_seconds',
      'Duration of an export cycle, including reading records and writing files',
    ),
    'cycleSeconds',
  );
  histogram(
    describe(
      'offload_duration_seconds',
      'Duration of table commits, including failed ones',
      'p99 near 30: the catalog or the bucket is slow',
    ),
    'commitSeconds',
  );
}

function registerRecords(registry: Registry, { exports }: ExportedTables): void {
  const counters = {
    offload_rows_total: ['Rows committed to the table', 'rows'],
    offload_bytes_total: ['Bytes of data files committed to the table', 'bytes'],
    offload_rejects_total: [
      'Records that did not fit the table and were written to its dead-letter table',
      'rejects',
      'an increase: producers changed their record format',
    ],
    offload_lost_records_total: ['Records that were deleted before they were exported', 'lostRecords', 'any increase'],
    offload_duplicates_total: [
      'Duplicate records in the table, summed over verification runs',
      'duplicates',
      'any increase',
    ],
    offload_missing_total: ['Offsets missing from the table, summed over verification runs', 'missing', 'any increase'],
  } as const;
  for (const [name, [help, field, watch]] of Object.entries(counters)) {
    registerCounter(registry, describe(name, help, watch), function* () {
      for (const { table, counters: values } of exports()) yield { labels: { table }, value: values[field] };
    });
  }
}

function registerRetention(registry: Registry, { retainedBytes, retainedBytesMax }: ExportedTables): void {
  registerGauge(
    registry,
    describe(
      'offload_retained_bytes',
      'Bytes kept past retention while awaiting export, for partitions led here',
      'near `offload_retained_limit_bytes`, for all tables of a broker together',
    ),
    function* () {
      for (const [table, value] of retainedBytes()) yield { labels: { table }, value } satisfies Sample;
    },
  );
  registerGauge(
    registry,
    describe(
      'offload_retained_limit_bytes',
      'Maximum bytes that this broker keeps past retention: `iceberg.retention.hold.bytes`, or 0 while the disk is full',
    ),
    () => retainedBytesMax(),
  );
}
