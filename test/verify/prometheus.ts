/** Runs Prometheus on a loopback port, with alert rules, for brokers of this machine. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startServer } from './server-process.ts';

export interface Alert {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
}

export interface Prometheus {
  firing(): Promise<readonly Alert[]>;
  /** Values of an instant query, by their labels. */
  query(expression: string): Promise<readonly { readonly metric: Record<string, string>; readonly value: number }[]>;
  stop(): Promise<void>;
}

export async function startPrometheus(options: {
  readonly port: number;
  /** Targets by job. */
  readonly jobs: Readonly<Record<string, readonly string[]>>;
  readonly rules: string;
}): Promise<Prometheus> {
  const { port, jobs, rules } = options;
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-prometheus-'));
  writeFileSync(join(folder, 'rules.yml'), rules);
  const config = {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: ['rules.yml'],
    scrape_configs: Object.entries(jobs).map(([job_name, targets]) => ({ job_name, static_configs: [{ targets }] })),
  };
  // JSON is YAML.
  writeFileSync(join(folder, 'prometheus.yml'), JSON.stringify(config));
  const command = [
    'prometheus',
    `--config.file=${join(folder, 'prometheus.yml')}`,
    `--storage.tsdb.path=${join(folder, 'data')}`,
    `--web.listen-address=127.0.0.1:${port}`,
    '--log.level=warn',
  ];
  const ask = async (path: string): Promise<unknown> => {
    const response = await fetch(`http://127.0.0.1:${port}/api/v1/${path}`);
    const { data, error } = (await response.json()) as { data: unknown; error?: string };
    if (error !== undefined) throw new Error(`${path}: ${error}`);
    return data;
  };
  const server = await startServer(command, () => ask('status/runtimeinfo').then(Boolean, () => false));
  return {
    async firing() {
      const { alerts } = (await ask('alerts')) as { alerts: { state: string; labels: Record<string, string> }[] };
      return alerts
        .filter(({ state }) => state === 'firing')
        .map(({ labels: { alertname, ...labels } }) => ({ name: alertname!, labels }));
    },
    async query(expression) {
      const { result } = (await ask(`query?query=${encodeURIComponent(expression)}`)) as {
        result: { metric: Record<string, string>; value: [number, string] }[];
      };
      return result.map(({ metric, value }) => ({ metric, value: Number(value[1]) }));
    },
    async stop() {
      await server.stop();
      rmSync(folder, { recursive: true });
    },
  };
}
