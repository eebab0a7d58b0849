import type { Registry } from 'prom-client';
import { registerCounter, registerGauge } from './collected-metric.ts';
import type { MetricSources } from './metric-sources.ts';

export function registerFetchMetrics(registry: Registry, { fetchSessions, records }: MetricSources): void {
  registerGauge(registry, { name: 'fetch_sessions', help: 'Open fetch sessions' }, () => fetchSessions.count);
  registerGauge(
    registry,
    { name: 'fetch_session_partitions', help: 'Partitions in all fetch sessions' },
    () => fetchSessions.partitionCount,
  );
  registerCounter(
    registry,
    { name: 'fetch_incremental_requests_total', help: 'Fetch requests that continued a session' },
    () => records.incrementalFetches,
  );
  const watch = 'a steady increase: raise `max.incremental.fetch.session.cache.slots` or `fetch.session.cache.bytes`';
  registerCounter(
    registry,
    { name: 'fetch_session_evictions_total', help: 'Fetch sessions closed to make room', watch },
    () => fetchSessions.evictions,
  );
  registerCounter(
    registry,
    { name: 'fetch_session_refusals_total', help: 'Fetch sessions declined for lack of room', watch },
    () => fetchSessions.refusals,
  );
  registerCounter(
    registry,
    { name: 'fetch_redirects_total', help: "Times that a leader sent a consumer to a follower in the consumer's rack" },
    () => records.redirects,
  );
  registerCounter(
    registry,
    { name: 'fetch_follower_bytes_total', help: 'Bytes of record batches that followers on this broker served' },
    () => records.followerBytesOut,
  );
}
