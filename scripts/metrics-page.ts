/** `npm run generate` writes docs/metrics.md from the metrics that a broker registers. */
import { readdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Registry } from 'prom-client';
import { METRIC_GROUPS } from '../src/broker/metrics/broker-metrics.ts';
import type { CollectedMetric, MetricTable } from '../src/broker/metrics/collected-metric.ts';

export const METRICS_PAGE = fileURLToPath(new URL('../docs/metrics.md', import.meta.url));

interface Alarm {
  readonly expression: string;
  readonly lasting: string;
  readonly meaning: string;
}

/** Suggested alerts that have no rule in monitoring/. */
export const ALARMS: readonly Alarm[] = [
  {
    expression: 'flotilla_ready == 0',
    lasting: '10m',
    meaning: 'A broker is not ready; /readyz gives the reason',
  },
  {
    expression: 'max(flotilla_remote_copy_stalled_seconds) > 300',
    lasting: '5m',
    meaning:
      '[Tiered topics](tiered-storage.md) cannot upload and are filling local disks; the broker log gives the reason',
  },
  {
    expression: 'process_open_fds / process_max_fds > 0.8',
    lasting: '5m',
    meaning: 'New connections will soon be rejected. Raise `ulimit -n`',
  },
  {
    expression: 'increase(flotilla_connections_refused_total[5m]) > 0',
    lasting: '0m',
    meaning: 'Connections were rejected. `flotilla doctor` names the limit and its heaviest user',
  },
  {
    expression: 'max by (instance, listener) (flotilla_certificate_refused) == 1',
    lasting: '5m',
    meaning: 'A new certificate was rejected and the old one is still in use; the broker log gives the reason',
  },
];

const MODULES = new URL('../src/modules/', import.meta.url);
/** Stands in for the sources, whose values only a scrape reads. */
const ANYTHING = new Proxy({}, { get: (_, __, self: unknown) => self }) as never;

/** All metrics by the title of their table: the core's, then those of the modules. */
export const METRICS: ReadonlyMap<string, readonly CollectedMetric[]> = await listMetrics();

async function listMetrics(): Promise<Map<string, readonly CollectedMetric[]>> {
  const tables: MetricTable<never>[] = Object.entries(METRIC_GROUPS).map(([title, register]) => ({ title, register }));
  for (const file of readdirSync(MODULES, { recursive: true, encoding: 'utf8' }).sort()) {
    if (file.endsWith('-metrics.ts'))
      tables.push(...Object.values<MetricTable<never>>(await import(new URL(file, MODULES).href)));
  }
  return new Map(
    tables.map(({ title, register }) => {
      const registry = new Registry();
      register(registry, ANYTHING);
      return [title, registry.getMetricsAsArray() as unknown as CollectedMetric[]];
    }),
  );
}

export function metricsPage(): string {
  const alarms = ALARMS.map(({ expression, lasting, meaning }) => row([`\`${expression}\``, lasting, meaning]));
  const groups = Array.from(METRICS, ([group, metrics]) => {
    const rows = metrics.map(({ name, type, help, watch = '' }) => row([`\`${name}\``, type, help, watch]));
    return `## ${group}\n\n| metric | type | meaning | what to watch |\n|---|---|---|---|\n${rows.join('\n')}\n`;
  });
  return `# Metrics

Every broker serves Prometheus metrics at \`/metrics\` on \`http.listener\`, even during startup. Until it has joined the
cluster, it serves only the [broker and process](#broker-and-process) metrics. \`/readyz\` explains why a broker is not
ready. \`/status\` returns the version, leaders and live brokers as JSON.

This page is generated from the code.

## Additional alerts

Flotilla ships Prometheus [alert rules with runbooks](alerts/README.md) for the cluster and the Iceberg export. Consider
adding these:

| expression | for | what it means |
|---|---|---|
${alarms.join('\n')}

## Aggregating across brokers

In the tables below, "here" means on the broker that reports the metric.

Partition metrics are reported by the leader, so you can sum them across brokers. A leaderless partition is reported by
every broker with a replica. It stays visible when its quorum is lost, but a sum may count it more than once.

Iceberg export metrics have no \`flotilla_\` prefix, and their \`table\` label is NAMESPACE.NAME. Each table is reported by
the broker that exports it, so sum across brokers:
\`sum by (table) (rate(offload_rows_total[5m]))\`.

This query shows re-replication progress, from 0 to 1, for a broker that lost its disk:

\`\`\`
sum(flotilla_replica_size_bytes{instance="broker-3:9292"})
  / sum(flotilla_partition_size_bytes and on (topic, partition) flotilla_replica_size_bytes{instance="broker-3:9292"})
\`\`\`

${groups.join('\n')}`;
}

function row(cells: readonly string[]): string {
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) writeFileSync(METRICS_PAGE, metricsPage());
