/** Metrics that are available from the very start. */
import type { Registry } from 'prom-client';
import { COMMIT, VERSION } from '../../std/version.ts';
import { registerCounter, registerGauge, registerHistogram, type Sample } from './collected-metric.ts';
import type { ProcessSources } from './metric-sources.ts';

const SECONDS_PER_MS = 0.001;

export function registerProcessMetrics(registry: Registry, sources: ProcessSources): void {
  const { process, disk, walDisk, isReady } = sources;
  registerGauge(
    registry,
    {
      name: 'ready',
      help: '1 while the broker is ready; otherwise /readyz gives the reason',
      watch: '0 long after startup, or without a restart',
    },
    () => Number(isReady()),
  );
  registerGauge(
    registry,
    {
      name: 'build_info',
      help: 'Always 1; the version of the broker is a label',
      watch: 'two versions, when no upgrade is under way',
    },
    () => [{ labels: { version: VERSION }, value: 1 }],
  );
  registerGauge(
    registry,
    {
      name: 'build_commit_info',
      help: 'Always 1; the commit of the build, or "unknown", is a label',
      watch: 'two commits, when no upgrade is under way',
    },
    () => [{ labels: { commit: COMMIT ?? 'unknown' }, value: 1 }],
  );
  registerHistogram(
    registry,
    {
      name: 'event_loop_delay_seconds',
      help: 'Delay of event loop timers',
      watch: "p99 above 0.1: the broker's CPU core is overloaded",
      scale: SECONDS_PER_MS,
    },
    () => [{ histogram: process().eventLoopDelayMs }],
  );
  registerGauge(
    registry,
    { name: 'process_resident_memory_bytes', help: 'Resident memory of the process' },
    () => process().residentBytes,
  );
  registerGauge(
    registry,
    { name: 'process_heap_used_bytes', help: 'JavaScript heap in use' },
    () => process().heapUsedBytes,
  );
  registerGauge(
    registry,
    { name: 'process_external_memory_bytes', help: 'Buffers outside of the heap' },
    () => process().externalBytes,
  );
  registerGauge(
    registry,
    {
      name: 'process_unaccounted_memory_bytes',
      help: 'Resident memory outside the heap and buffers: code, and freed memory that the C allocator retains',
      watch: 'growth over days',
    },
    () => process().unaccountedBytes,
  );
  registerCounter(
    registry,
    { name: 'process_cpu_seconds_total', help: 'CPU time of the process' },
    () => process().cpuSeconds,
  );
  registerCounter(
    registry,
    {
      name: 'log_lines_dropped_total',
      help: 'Log lines dropped because the output was blocked or full',
      watch: 'an increase: the disk or log collector cannot keep up',
    },
    () => process().logLinesDropped ?? 0,
  );
  registerGauge(
    registry,
    {
      name: 'disk_free_bytes',
      help: 'Free space on the file system of the data directory',
      watch: 'below `disk.free.min.bytes` the broker counts as full',
    },
    () => disk().freeBytes,
  );
  registerGauge(
    registry,
    { name: 'disk_total_bytes', help: 'Size of the file system of the data directory' },
    () => disk().totalBytes,
  );
  registerGauge(
    registry,
    {
      name: 'disk_refuses_produce',
      help: '1 while low disk space makes this broker reject records and hand over leaderships where it can',
      watch: '1',
    },
    () => Number(disk().refusesProduce || walDisk?.()?.refusesProduce === true),
  );
  registerGauge(
    registry,
    {
      name: 'wal_disk_free_bytes',
      help: 'Free space on the file system of the WAL',
      watch: 'little is needed once the WAL has reached `wal.max.bytes`',
    },
    () => (walDisk?.() ?? disk()).freeBytes,
  );
  registerGauge(
    registry,
    { name: 'wal_disk_total_bytes', help: 'Size of the file system of the WAL' },
    () => (walDisk?.() ?? disk()).totalBytes,
  );
  registerStandard(registry, sources);
}

/** The standard Prometheus process metrics, for generic dashboards. */
function registerStandard(registry: Registry, { process }: ProcessSources): void {
  const prefix = '';
  registerGauge(
    registry,
    {
      prefix,
      name: 'process_start_time_seconds',
      help: 'Process start time, as a Unix timestamp',
      watch: 'a change: the broker restarted',
    },
    () => ifKnown(process().startTimeSeconds),
  );
  registerGauge(
    registry,
    {
      prefix,
      name: 'process_open_fds',
      help: 'Open file descriptors, including sockets',
      watch: 'near `process_max_fds`',
    },
    () => ifKnown(process().openDescriptors?.()),
  );
  registerGauge(registry, { prefix, name: 'process_max_fds', help: 'File descriptor limit' }, () =>
    ifKnown(process().descriptorsMax),
  );
  registerGauge(
    registry,
    { prefix, name: 'process_resident_memory_bytes', help: 'Same as flotilla_process_resident_memory_bytes' },
    () => process().residentBytes,
  );
  registerCounter(
    registry,
    { prefix, name: 'process_cpu_seconds_total', help: 'Same as flotilla_process_cpu_seconds_total' },
    () => process().cpuSeconds,
  );
}

function ifKnown(value: number | undefined): Sample[] {
  return value === undefined ? [] : [{ value }];
}
