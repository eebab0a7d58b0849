/** Writes docs/metrics.md from what the broker registers. Its test fails while the page is out of date: `npm run generate`. */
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

/** Those without a rule in monitoring/. */
export const ALARMS: readonly Alarm[] = [
  {
    expression: 'flotilla_ready == 0',
    lasting: '10m',
    meaning: 'A broker does not serve all that it should; /readyz says why',
  },
  {
    expression: 'max(flotilla_remote_copy_stalled_seconds) > 300',
    lasting: '5m',
    meaning:
      '[Tiered topics](tiered-storage.md) fill the disks of the brokers: the log says what is wrong with the bucket',
  },
  {
    expression: 'process_open_fds / process_max_fds > 0.8',
    lasting: '5m',
    meaning: 'Clients will soon be refused. Raise `ulimit -n`',
  },
  {
    expression: 'increase(flotilla_connections_refused_total[5m]) > 0',
    lasting: '0m',
    meaning: 'Clients were turned away: raise `max.connections`, or find out who opens so many',
  },
  {
    expression: 'max by (instance, listener) (flotilla_certificate_refused) == 1',
    lasting: '5m',
    meaning: 'A new certificate can not be used, so the old one still is: the log of the broker says why',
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

Every broker serves them in Prometheus's format at \`http.listener\` under \`/metrics\`, from the beginning of its start on; until it takes part in the cluster there are only those of the first
table. \`/readyz\` says in a sentence why a broker is not ready, \`/status\` gives version, leaders and live brokers as JSON. This page is generated from the code.

## Worth an alarm

Prometheus loads alerts for the cluster, and for the export into tables, as rules: [alerts](alerts/README.md) has them with what to do about each. Not among them:

| expression | for | what it means |
|---|---|---|
${alarms.join('\n')}

Numbers of partitions come from their leaders, so a sum over all brokers is right. While a partition has no leader, each broker that holds a replica counts it instead: nothing vanishes when a
quorum is lost, but a sum may count such a partition more than once.

Names of metrics of the export have no prefix, and their label \`table\` is NAMESPACE.TOPIC. A table is counted by the broker that exports it, so sum over brokers:
\`sum by (table) (rate(offload_rows_total[5m]))\`.

How far a broker that lost its disk is filled again, from 0 to 1:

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
