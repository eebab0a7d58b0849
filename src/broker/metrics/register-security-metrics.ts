import type { Registry } from 'prom-client';
import { registerCounter, type Sample } from './collected-metric.ts';
import type { MetricSources } from './metric-sources.ts';

export function registerSecurityMetrics(registry: Registry, { logins, denials, quotas }: MetricSources): void {
  const byMechanism = (counts: ReadonlyMap<string, number>): Sample[] =>
    Array.from(counts, ([mechanism, value]) => ({ labels: { mechanism }, value }));
  registerCounter(
    registry,
    { name: 'logins_total', help: 'Successful client authentications, including re-authentications' },
    () => byMechanism(logins.accepted),
  );
  registerCounter(
    registry,
    { name: 'logins_refused_total', help: 'Failed authentications; the audit log has the client and reason' },
    () => byMechanism(logins.refusals),
  );
  registerCounter(
    registry,
    {
      name: 'denied_requests_total',
      help: 'Operations denied by the authorizer; the audit log has the details',
    },
    () => Array.from(denials.counts, ([api, value]) => ({ labels: { api }, value })),
  );
  registerCounter(
    registry,
    {
      name: 'quota_wait_seconds_total',
      help: 'Time that clients were throttled by quotas',
    },
    () => Object.entries(quotas.waitedMs).map(([quota, ms]) => ({ labels: { quota }, value: ms / 1000 })),
  );
  registerCounter(
    registry,
    {
      name: 'sessions_expired_total',
      help: 'Connections closed for not re-authenticating within connections.max.reauth.ms, or before their token expired',
    },
    () => logins.sessionsEnded,
  );
}
