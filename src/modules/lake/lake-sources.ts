/** What the metrics of a broker tell of its exports. */
import type { Cluster } from '../../broker/cluster/cluster.ts';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { resolveTopicSettings } from '../../broker/config/topic-config.ts';
import type { LakeSources } from '../../broker/metrics/metric-sources.ts';
import type { RetentionHold } from '../../broker/partition/retention-hold.ts';
import type { Lake } from './export/lake.ts';

interface LakeParts {
  readonly lake: Lake;
  readonly hold: RetentionHold;
  readonly cluster: Cluster;
  readonly config: BrokerConfig;
}

export function lakeSources({ lake, hold, cluster, config }: LakeParts): LakeSources {
  const tableOf = ({ topic }: { readonly topic: string }): string => `${config['iceberg.namespace']}.${topic}`;
  return {
    *enabled() {
      const { topics, brokerConfigs } = cluster.image;
      for (const { name, configs } of topics.values()) {
        if (!configs.has('iceberg.enable')) continue;
        if (resolveTopicSettings(configs, brokerConfigs, config).isExported) yield tableOf({ topic: name });
      }
    },
    *exports() {
      for (const { status, counters } of lake.exports()) yield { table: tableOf(status), status, counters };
    },
    retainedBytes() {
      const bytes = new Map<string, number>();
      for (const { status } of lake.exports()) bytes.set(tableOf(status), 0);
      for (const [partition, held] of hold.held) {
        const table = tableOf(partition);
        bytes.set(table, (bytes.get(table) ?? 0) + held);
      }
      return bytes;
    },
    retainedBytesMax: () => hold.limitBytes,
  };
}
