/** Reports that a broker is close to its limit of producer states. */

import type { Finding } from '../../admin-api/finding.ts';
import { advise } from '../../admin-api/finding.ts';
import { LEVEL } from '../../std/feature-level.ts';
import type { MetricSources } from '../metrics/metric-sources.ts';

type Sources = Pick<MetricSources, 'cluster' | 'producerBudget'>;

export function* producerFindings({ cluster, producerBudget: budget }: Sources): Generator<Finding> {
  const crowding = budget?.crowding;
  if (budget === undefined || crowding === undefined) return;
  const isEnforced = cluster.image.featureLevel >= LEVEL.producerEviction;
  const effect = crowding.isFull
    ? 'New producers of the crowded partitions wait until others have been idle for a minute'
    : 'Idle producers are evicted early. If one of them then sends a batch with old timestamps, it gets INVALID_TIMESTAMP';
  yield {
    code: 'producer-limit',
    broker: cluster.brokerId,
    severity: isEnforced && crowding.isFull ? 'critical' : 'warning',
    problem: `Broker ${cluster.brokerId} is near max.producer.states=${budget.limit}; topic ${crowding.topic} has the most producers`,
    cause:
      'Each new idempotent producer is remembered by every partition that it writes to, for producer.id.expiration.ms',
    consequence: isEnforced ? effect : `Memory grows, as the limit needs feature level ${LEVEL.producerEviction}`,
    ...(isEnforced
      ? { remedy: 'Let applications reuse one producer, or raise max.producer.states on brokers with memory to spare' }
      : advise('Once all brokers run this version', 'flotilla cluster raise')),
  };
}
