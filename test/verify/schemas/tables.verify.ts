/** Python's serializers write three formats, the schemas evolve, and three engines compare every value. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { flotillaJson, runFlotilla } from '../../support/run-flotilla.ts';
import { startCluster } from '../../support/testing-package.ts';
import { until } from '../../support/until.ts';

const TOPICS = ['avro', 'json', 'protobuf'];
const warehouse = mkdtempSync(join(tmpdir(), 'flotilla-typed-'));
const python = (command: string, file: string, ...words: string[]) =>
  execFileSync(command, ['-B', join(import.meta.dirname, file), ...words], { encoding: 'utf8', cwd: warehouse });

beforeAll(async () => {
  const cluster = await startCluster({ properties: { 'iceberg.warehouse': warehouse } });
  const at = { bootstrap: cluster.brokers };
  const configs = ['enable=true', 'mode=schema', 'commit.interval.ms=200'].flatMap((each) => [
    '--config',
    `iceberg.${each}`,
  ]);
  for (const topic of TOPICS) await runFlotilla(at, 'topics', 'create', topic, '--partitions', '1', ...configs);
  for (const half of ['old', 'new']) {
    python('schemas-python', 'write_typed.py', cluster.brokers.join(), cluster.schemaRegistry, half);
    await until(async () => {
      const tables = await flotillaJson<{ lagRecords: number }[]>(at, 'lake', 'status');
      return tables.filter(({ lagRecords }) => lagRecords === 0).length === TOPICS.length;
    });
  }
  await cluster.stop();
});
afterAll(() => rmSync(warehouse, { recursive: true }));

test.each(['duckdb', 'pyiceberg', 'spark'])('%s reads what was produced', (engine) => {
  const expected = TOPICS.map((topic) => `${topic} 600\n`).join('');
  expect(python('iceberg-python', 'compare_typed.py', engine, warehouse)).toContain(expected);
});
