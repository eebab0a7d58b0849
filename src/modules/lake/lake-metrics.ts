/**
 * The export of topics into tables, under the names that operators of such pipelines know. A table is counted by the broker that
 * exports it now, so its series end on one broker and begin on another; what brokers without a lake have is nothing.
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

export const LAKE_METRICS: MetricTable<ExportedTables> = { title: 'Export into tables', register };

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
      '1 for each topic that is to be exported, on every broker: one of them has to do it',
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
      'How old the oldest record may be that is not in the table; 0 if all are',
      'above 30, or what your readers can bear',
    ),
    ({ lagMs }) => lagMs * MINUTES_PER_MS,
  );
  gauge(
    describe(
      'offload_lag_records',
      'Records that are not in the table, or not known to be while it can not be read',
      'growth over hours: records come faster than they are exported',
    ),
    ({ lagRecords }) => lagRecords,
  );
  gauge(
    describe(
      'watermark_timestamp_seconds',
      'Everything that was acknowledged before is in the table, in seconds since 1970; missing before the first commit',
      'an hour ago, or in the future: a clock that jumped',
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
      'Attempts to export what is new, by outcome: success or failed',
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
      'Attempts that failed, by the type of what was wrong',
      'growth that goes on; [the types](alerts/IcebergOffloadConsecutiveFailures.md)',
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
      'Time of an attempt, with the reading of records and the writing of files',
    ),
    'cycleSeconds',
  );
  histogram(
    describe(
      'offload_duration_seconds',
      'Time of commits to the table, failed ones included',
      'a 99th percentile near 30: the catalog or the bucket is slow',
    ),
    'commitSeconds',
  );
}

function registerRecords(registry: Registry, { exports }: ExportedTables): void {
  const counters = {
    offload_rows_total: ['Rows committed to the table', 'rows'],
    offload_bytes_total: ['Bytes of data files committed to the table', 'bytes'],
    offload_rejects_total: [
      'Records that do not fit the table and went to its table of rejects',
      'rejects',
      'growth: producers changed the form of their records',
    ],
    offload_lost_records_total: ['Records that were deleted before they were exported', 'lostRecords', 'any growth'],
    offload_duplicates_total: [
      'Records in the table more than once, as each verification found them',
      'duplicates',
      'any growth',
    ],
    offload_missing_total: ['Offsets missing in the table, as each verification found them', 'missing', 'any growth'],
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
      'Bytes that retention would have deleted and that wait for the table, of partitions led here',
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
      'How much may wait on this broker before it is deleted all the same: `iceberg.retention.hold.bytes`, or 0 while the disk is full',
    ),
    () => retainedBytesMax(),
  );
}
