/** A cluster exports random chains of schema versions, and three engines find every value under its field. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { SchemaType } from '../../../src/std/schema-source.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { compare, drawChain, drawRecords } from '../../schema-evolution/check-chain.ts';
import { flotillaJson, runFlotilla } from '../../support/run-flotilla.ts';
import { startCluster } from '../../support/testing-package.ts';
import { until } from '../../support/until.ts';
import { callRest } from '../call-rest.ts';

interface Table {
  readonly topic: string;
  readonly configs: readonly string[];
  readonly values: readonly (Buffer | string)[];
  check(rows: Record<string, unknown>[]): unknown;
}

const SEEDS = 15;
const COMMITS = 4;
const AMOUNTS = [20, -3, 12.5, 7];
const warehouse = mkdtempSync(join(tmpdir(), 'flotilla-evolved-'));
const tables: Table[] = [
  {
    topic: 'fractions',
    configs: ['mode=json'],
    values: AMOUNTS.map((amount) => JSON.stringify({ amount })),
    check: (rows) => expect(rows).toEqual(AMOUNTS.map((amount) => ({ amount, _kafka_rest: null }))),
  },
];

async function register(registry: string, topic: string, schemaType: SchemaType, schema: string): Promise<number> {
  const url = `${registry}/subjects/${topic}-value/versions`;
  return (await callRest<{ id: number }>(url, 'POST', { schemaType, schema })).id;
}

async function chainTable(registry: string, format: SchemaType, seed: number): Promise<Table> {
  const [topic, random] = [`${format.toLowerCase()}_${seed}`, new SeededRandom(seed)];
  const chain = drawChain(format, random);
  const ids: number[] = [];
  for (const text of chain.texts) ids.push(await register(registry, topic, format, text));
  const records = drawRecords(chain, ids, random);
  const written = records.map(({ value }) => value);
  const values = records.map(({ bytes }) => bytes);
  return { topic, configs: ['mode=schema'], values, check: (rows) => compare(chain, written, rows) };
}

/** The partition column arrives with the second version. */
async function datedTable(registry: string): Promise<Table> {
  const due = { name: 'due', type: { type: 'int', logicalType: 'date' }, default: 0 };
  const values: Buffer[] = [];
  for (const fields of [[{ name: 'id', type: 'int' }], [{ name: 'id', type: 'int' }, due]]) {
    const id = await register(registry, 'dated', 'AVRO', JSON.stringify({ type: 'record', name: 'Bill', fields }));
    values.push(Buffer.of(0, 0, 0, 0, id, ...fields.map(() => 2)));
  }
  const check = (rows: unknown) => expect(rows).toMatchObject([null, '1970-01-02'].map((due) => ({ id: 1, due })));
  return { topic: 'dated', configs: ['mode=schema', 'partition.spec=day(due)'], values, check };
}

beforeAll(async () => {
  const cluster = await startCluster({ properties: { 'iceberg.warehouse': warehouse } });
  const at = { bootstrap: cluster.brokers };
  tables.push(await datedTable(cluster.schemaRegistry));
  for (const format of ['AVRO', 'PROTOBUF', 'JSON'] as const)
    for (let seed = 1; seed <= SEEDS; seed++) tables.push(await chainTable(cluster.schemaRegistry, format, seed));
  for (const { topic, configs } of tables) {
    const flags = ['enable=true', 'commit.interval.ms=200', ...configs].map((each) => `--config=iceberg.${each}`);
    await runFlotilla(at, 'topics', 'create', topic, '--partitions', '1', ...flags);
  }
  const producer = new kafkajs.Kafka({ brokers: cluster.brokers, logLevel: 0 }).producer({ idempotent: true });
  await producer.connect();
  for (let commit = 0; commit < COMMITS; commit++) {
    for (const { topic, values } of tables) {
      const part = values.filter((_, index) => Math.floor((index * COMMITS) / values.length) === commit);
      if (part.length > 0) await producer.send({ topic, messages: part.map((value) => ({ value })) });
    }
    await until(async () => {
      const status = await flotillaJson<{ lagRecords: number }[]>(at, 'lake', 'status');
      return status.filter(({ lagRecords }) => lagRecords === 0).length === tables.length;
    });
  }
  await producer.disconnect();
  await cluster.stop();
});
afterAll(() => rmSync(warehouse, { recursive: true }));

test.each(['duckdb', 'pyiceberg', 'spark'])('%s finds every value', (engine) => {
  const words = ['-B', join(import.meta.dirname, 'engines.py'), engine, warehouse, ...tables.map(({ topic }) => topic)];
  const lines = execFileSync('iceberg-python', words, { encoding: 'utf8', cwd: warehouse, maxBuffer: 2 ** 26 }).split(
    '\n',
  );
  for (const [at, { topic, check }] of tables.entries()) {
    const rows = JSON.parse(lines[at]!, (name, cell) => (/^_kafka_(?!rest)/.test(name) ? undefined : cell));
    expect.soft(() => check(rows), topic).not.toThrow();
  }
});
