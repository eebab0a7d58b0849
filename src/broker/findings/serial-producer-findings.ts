import type { Finding } from '../../admin-api/finding.ts';
import { printable } from '../../std/printable.ts';
import type { MetricSources } from '../metrics/metric-sources.ts';
import { named } from './named.ts';

export function* serialProducerFindings({ gateway }: Partial<Pick<MetricSources, 'gateway'>>): Generator<Finding> {
  const clientIds = (gateway?.serialProducers.recent ?? []).map((clientId) => `"${printable(clientId)}"`);
  if (clientIds.length === 0) return;
  yield {
    code: 'kafkajs-serial-sends',
    severity: 'notice',
    problem: `Idempotent kafkajs producers are limited by sending one request at a time: ${named(clientIds.sort())}`,
    cause:
      'They sent small requests back to back for 30 s. Either concurrent sends queue up inside kafkajs, or one loop awaits each send. A broker cannot tell which',
    consequence: 'These producers cannot send much faster, and concurrent sends wait for each other',
    remedy:
      'If the sends are concurrent, start the application with node --import flotilla/kafkajs/register, which merges them (docs/kafkajs.md). In a loop, pass more records to each send',
  };
}
