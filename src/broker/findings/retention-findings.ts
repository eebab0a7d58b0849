/** Reports topics whose retention has stopped at a future timestamp. */
import { advise, type Finding } from '../../admin-api/finding.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import type { MetricSources } from '../metrics/metric-sources.ts';
import type { BlockedRetention } from '../partition/future-timestamps.ts';
import { aboutPartitions } from './named.ts';

type Sources = Pick<MetricSources, 'cluster' | 'blockedRetention'>;

const TOPICS_MAX = 10;

export function* retentionFindings({ blockedRetention }: Sources): Generator<Finding> {
  const byTopic = Map.groupBy([...(blockedRetention?.() ?? [])], ({ topic }) => topic);
  for (const [topic, blocked] of [...byTopic].slice(0, TOPICS_MAX)) {
    const names = blocked.map(({ partition }) => `${topic}-${partition}`);
    yield {
      code: 'future-timestamp',
      severity: 'warning',
      ...aboutPartitions('Retention has stopped at a record with a future timestamp', names),
      cause: causeOf(blocked[0]!),
      consequence: 'retention.ms deletes neither that record nor any later one, so the topic keeps growing',
      ...advise(
        'Correct the producer. Then let retention delete the records that were written more than retention.ms ago',
        flotillaCommand('topics', 'alter', { operand: topic }, 'retention.future.timestamps=expire'),
      ),
    };
  }
}

function causeOf({ topic, partition, part }: BlockedRetention): string {
  const batch =
    part.maxTimestampOffset === undefined
      ? `A batch between offsets ${part.baseOffset} and ${part.nextOffset - 1}`
      : `The batch that ends at offset ${part.maxTimestampOffset}`;
  return `${batch} of ${topic}-${partition} has the timestamp ${part.maxTimestampMs}. Its producer may have a wrong clock, or not count in milliseconds`;
}
