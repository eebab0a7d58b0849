import type { Registry } from 'prom-client';
import { registerCounter } from './collected-metric.ts';
import type { MetricSources } from './metric-sources.ts';

export function registerGatewayMetrics(registry: Registry, { gateway }: MetricSources): void {
  const counters = {
    gateway_forwarded_requests_total: ['Requests forwarded to leaders on other brokers', 'forwardedRequests'],
    gateway_retried_batches_total: ['Batches sent again after a leader failed or rejected them', 'retriedBatches'],
    gateway_unprotected_requests_total: [
      'Produce requests of kafkajs clients that have no gateway, because they are exempt',
      'unprotectedRequests',
    ],
  } as const;
  for (const [name, [help, field]] of Object.entries(counters)) {
    registerCounter(registry, { name, help }, () => gateway[field]);
  }
  registerCounter(
    registry,
    { name: 'gateway_closed_connections_total', help: 'Connections closed so that their clients retry, by reason' },
    () => Object.entries(gateway.closedConnections).map(([reason, value]) => ({ labels: { reason }, value })),
  );
}
