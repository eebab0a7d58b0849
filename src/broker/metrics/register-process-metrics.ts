/** The process, its machine, and whether it serves: what a broker can tell from its first moment on. */
import type { Registry } from 'prom-client';
import { VERSION } from '../../std/version.ts';
import { registerCounter, registerGauge, registerHistogram, type Sample } from './collected-metric.ts';
import type { ProcessSources } from './metric-sources.ts';

const SECONDS_PER_MS = 0.001;

export function registerProcessMetrics(registry: Registry, sources: ProcessSources): void {
  const { process, disk, isReady } = sources;
  registerGauge(
    registry,
    {
      name: 'ready',
      help: '1 while the broker serves everything that it should, as /readyz says with the reason',
      watch: '0 for long after a start, or without one',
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
  registerHistogram(
    registry,
    {
      name: 'event_loop_delay_seconds',
      help: 'How late timers of the event loop were',
      watch: 'a 99th percentile above 0.1: the broker has more to do than its core can',
      scale: SECONDS_PER_MS,
    },
    () => [{ histogram: process().eventLoopDelayMs }],
  );
  registerGauge(
    registry,
    { name: 'process_resident_memory_bytes', help: 'Memory of the process' },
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
      help: 'Memory of the process that is neither heap nor buffers: the program, and what the C library keeps of what was freed',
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
      help: 'Lines of the log that found no reader or no space',
      watch: 'growth: the disk or the reader of the log does not keep up',
    },
    () => process().logLinesDropped ?? 0,
  );
  registerGauge(
    registry,
    {
      name: 'disk_free_bytes',
      help: 'Free space where the data directory is',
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
      help: '1 while this broker leads nothing that another one can lead, and takes no records, because space is short',
      watch: '1',
    },
    () => Number(disk().refusesProduce),
  );
  registerStandard(registry, sources);
}

/** Names that Prometheus gives every process, for dashboards that know nothing of Flotilla. */
function registerStandard(registry: Registry, { process }: ProcessSources): void {
  const prefix = '';
  registerGauge(
    registry,
    {
      prefix,
      name: 'process_start_time_seconds',
      help: 'When the process started, in seconds since 1970',
      watch: 'changes: the broker started again',
    },
    () => ifKnown(process().startTimeSeconds),
  );
  registerGauge(
    registry,
    { prefix, name: 'process_open_fds', help: 'Open files and connections', watch: 'near `process_max_fds`' },
    () => ifKnown(process().openDescriptors?.()),
  );
  registerGauge(registry, { prefix, name: 'process_max_fds', help: 'Files and connections that may be open' }, () =>
    ifKnown(process().descriptorsMax),
  );
  registerGauge(
    registry,
    { prefix, name: 'process_resident_memory_bytes', help: 'As flotilla_process_resident_memory_bytes' },
    () => process().residentBytes,
  );
  registerCounter(
    registry,
    { prefix, name: 'process_cpu_seconds_total', help: 'As flotilla_process_cpu_seconds_total' },
    () => process().cpuSeconds,
  );
}

function ifKnown(value: number | undefined): Sample[] {
  return value === undefined ? [] : [{ value }];
}
