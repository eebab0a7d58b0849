/**
 * Upgrades and rolls back between the packages of the latest release and this one, with the commands of the manual.
 * Producers keep writing to two exported topics, one of which has a schema and is recompressed. Transactions,
 * tiering, the backup and the release's queue workers run throughout.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { SchemaRegistry, SchemaType } from '@kafkajs/confluent-schema-registry';
import { beforeEach, expect, onTestFailed, onTestFinished, test, vi } from 'vitest';
import type { Export } from '../../../src/admin-api/lake.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../../src/std/feature-level.ts';
import { build, ROOT } from '../../support/build.ts';
import { APPLICATION, addressOf, HOSTS, Machines, OPERATOR } from './machines.ts';
import { NumberedLoad, PARTITIONS } from './numbered-load.ts';
import { ReleasedWorkers } from './released-workers.ts';
import { TransactionalLoad } from './transactional-load.ts';

const PATIENTLY = { timeout: 240_000, interval: 3000 };
const RELEASE = '2412c208';
/** This build may still have the release's version, and so the name of its tarball. */
const RELEASED_TARBALL = 'flotilla-released.tgz';
const TIERED = ['remote.storage.enable=true', 'segment.ms=5000', 'local.retention.ms=5000'];
const EXPORTED = ['iceberg.enable=true', 'iceberg.commit.interval.ms=5000'];
/** By topic, which is named after its iceberg.mode. */
const COLUMNS: Readonly<Record<string, string[]>> = { json: ['n', 'b', 'B_2'], schema: ['n'] };

let machines: Machines;
let loads: NumberedLoad[];
let others: (TransactionalLoad | ReleasedWorkers)[];
let schemaCount: number;

beforeEach(() => {
  machines = new Machines();
  loads = [];
  others = [];
  schemaCount = 0;
});

const flotilla = (words: string): Promise<string> => machines.run(OPERATOR, `flotilla ${words}`);
const output = (program: string, ...words: string[]): string =>
  execFileSync(program, words, { cwd: ROOT, encoding: 'utf8', maxBuffer: 2 ** 28 }).trim();
const logs = (): string => HOSTS.map((host) => machines.read(host, 'broker.log')).join('');

/** Runs the `$` lines of a section, and resolves to the output of the last. */
async function follow(page: string, heading: string): Promise<string> {
  const section = page.split(/^## /m).find((each) => each.startsWith(`${heading}\n`));
  const commands = section?.match(/(?<=^\$ ).*/gm) ?? [];
  expect(commands, heading).not.toEqual([]);
  let said = '';
  for (const command of commands) said = await machines.run(OPERATOR, command);
  return said;
}

async function install(tarball: string, names: readonly string[]): Promise<void> {
  await Promise.all(names.map((name) => machines.run(name, `npm install --global ./${basename(tarball)}`)));
}

/** Packs without the package's scripts, which would build again under other running checks. */
function packThisVersion(): string {
  build();
  const folder = join(machines.directory, 'package');
  const { scripts: _, ...manifest } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  cpSync(join(ROOT, 'dist'), join(folder, 'dist'), { recursive: true, filter: (path) => !path.endsWith('.map') });
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  return join(folder, output('npm', 'pack', folder, '--loglevel=error', '--pack-destination', folder));
}

async function createTopic(name: string, configs: readonly string[]): Promise<void> {
  const flags = configs.map((config) => `--config ${config}`);
  await flotilla(`topics create ${name} --partitions ${PARTITIONS} ${flags.join(' ')}`);
}

/** Resolves to an encoder for the new schema. */
async function registerSchema(host: string): Promise<(n: number) => Promise<Buffer>> {
  const registry = new SchemaRegistry({ host: `http://${addressOf(host, 'registry')}` });
  const fields = [{ name: 'n', type: 'long', default: schemaCount++ }];
  const schema = JSON.stringify({ type: 'record', name: 'Numbered', fields });
  const register = () => registry.register({ type: SchemaType.AVRO, schema }, { subject: 'schema-value' });
  const { id } = await register().catch((error: Error) => {
    // On a busy machine, older releases blame the schema for a starved thread.
    if (!/too complex to check|too busy/.test(error.message)) throw error;
    return vi.waitFor(register, PATIENTLY);
  });
  return (n) => registry.encode(id, { n });
}

async function expectReady(tarball: string): Promise<void> {
  for (const host of HOSTS) {
    const status = async (): Promise<unknown> => {
      const response = await fetch(`http://${addressOf(host, 'http')}/status`);
      const { ready, commit } = (await response.json()) as { ready: boolean; commit?: string };
      // The release is packed from an archive, which has no commit.
      return { ready, isRelease: commit === undefined };
    };
    await expect.poll(status, PATIENTLY).toEqual({ ready: true, isRelease: basename(tarball) === RELEASED_TARBALL });
  }
}

async function expectServing(tarball: string): Promise<void> {
  await expectReady(tarball);
  for (const host of HOSTS) await registerSchema(host);
  for (const load of [...loads, ...others])
    await expect.poll(() => load.acknowledged, PATIENTLY).toBeGreaterThan(load.acknowledged);
  await expectTiering();
}

/** The counter starts at 0 with each broker. */
async function expectTiering(): Promise<void> {
  await expect.poll(metrics, PATIENTLY).toMatch(/^flotilla_remote_copy_bytes_total\S* [1-9]/m);
}

async function expectExported(): Promise<Export[]> {
  const wanted = loads.map(({ topic, acknowledged }) => ({ topic, acknowledged }));
  let tables: Export[] = [];
  const behind = async (): Promise<unknown[]> => {
    tables = JSON.parse(await flotilla('lake status --json'));
    return wanted
      .map((load) => ({ ...load, table: tables.find(({ topic }) => topic === load.topic) }))
      .filter(
        ({ table, acknowledged }) =>
          Object.values(table?.next ?? {}).reduce((sum, next) => sum + next, 0) < acknowledged,
      );
  };
  await expect.poll(behind, PATIENTLY).toEqual([]);
  return tables;
}

async function numbersIn(topic: string, partition: number): Promise<number[]> {
  const lines = (await flotilla(`consume ${topic} --partition ${partition} --decode`)).trim().split('\n');
  return lines.map((line) => JSON.parse(line).n);
}

async function expectAtomic({ topic, committed, unknown }: TransactionalLoad): Promise<void> {
  const first = await numbersIn(topic, 0);
  expect(first.filter((n) => !unknown.includes(n))).toEqual(committed);
  for (let partition = 1; partition < PARTITIONS; partition++) expect(await numbersIn(topic, partition)).toEqual(first);
  console.log(`${topic}: ${committed.length} committed transactions, and ${unknown.length} with an unknown outcome`);
}

async function metrics(): Promise<string> {
  const pages = HOSTS.map(async (host) => (await fetch(`http://${addressOf(host, 'http')}/metrics`)).text());
  return (await Promise.all(pages)).join('');
}

async function expectEachOnce({ topic, acknowledged }: NumberedLoad, location: string): Promise<void> {
  const numbers = Array.from({ length: acknowledged }, (_, n) => n);
  for (let partition = 0; partition < PARTITIONS; partition++) {
    expect(await numbersIn(topic, partition)).toEqual(numbers.filter((n) => n % PARTITIONS === partition));
  }
  const table = JSON.parse(output('duckdb-python', join(import.meta.dirname, 'read_table.py'), location));
  expect(table).toEqual({ columns: COLUMNS[topic], numbers });
  expect(JSON.parse(await flotilla(`lake verify ${topic} --json`))).toMatchObject(
    Array(PARTITIONS).fill({ rejects: 0, duplicates: 0, missing: 0 }),
  );
  console.log(`${topic}: ${acknowledged} acknowledged records, each once in the topic and once in its table`);
}

test('an upgrade from the latest release and a rollback lose nothing', { timeout: 2_400_000 }, async () => {
  let errors: string[] = [];
  onTestFailed(() => console.error(errors.slice(-20).join('\n')));
  onTestFinished(async () => {
    try {
      await Promise.all([...loads, ...others].map((load) => load.stop()));
      errors = logs().match(/^(?!\{"level":[1-4]0).+/gm) ?? [];
    } finally {
      await machines.close();
    }
  }, PATIENTLY.timeout);
  const older = join(machines.directory, RELEASED_TARBALL);
  cpSync(output(`release-${RELEASE}`), older);
  const newer = packThisVersion();
  for (const tarball of [older, newer]) machines.copyToAll(tarball);
  await Promise.all([install(older, [...HOSTS, APPLICATION]), install(newer, [OPERATOR])]);
  const page = readFileSync(join(ROOT, 'docs/upgrades.md'), 'utf8');
  await machines.runOnBrokers('systemctl start flotilla');
  await expectReady(older);
  await createTopic('json', [...TIERED, ...EXPORTED, 'iceberg.mode=json']);
  await createTopic('schema', [...EXPORTED, 'iceberg.mode=schema', 'compression.type=zstd']);
  await createTopic('ledger', TIERED);

  const transactions = new TransactionalLoad('ledger');
  const workers = new ReleasedWorkers();
  others.push(transactions, workers);
  await workers.start(join(machines.directory, APPLICATION, 'lib/node_modules/flotilla/package.json'), 'json');
  loads.push(new NumberedLoad('json', (n) => JSON.stringify({ n, b: 1, B: 2 })));
  await expect.poll(() => loads[0]!.acknowledged, PATIENTLY).toBeGreaterThan(0);
  await expectExported();
  await expectTiering();

  loads.push(new NumberedLoad('schema', await registerSchema(HOSTS[0]!)));
  await expectServing(older);
  await expectExported();
  await follow(page, 'Restart the brokers');
  await expectServing(newer);
  await expectExported();

  await follow(page.replace('flotilla-PREVIOUS.tgz', basename(older)), 'Roll back');
  await expectServing(older);
  await expectExported();

  await follow(page, 'Restart the brokers');
  expect(await follow(page, 'Raise the feature level')).toContain(`${HIGHEST_FEATURE_LEVEL}`);
  await expectServing(newer);

  await Promise.all(loads.map((load) => load.stop()));
  await transactions.stop();
  const tables = await expectExported();
  await expectAtomic(transactions);
  await expect.poll(() => workers.acknowledged, PATIENTLY).toBe(loads[0]!.acknowledged);
  for (const load of loads) await expectEachOnce(load, tables.find(({ topic }) => topic === load.topic)!.location!);
  const versions = await fetch(`http://${addressOf(HOSTS[0]!, 'registry')}/subjects/schema-value/versions`);
  expect(await versions.json()).toHaveLength(schemaCount);
  expect(await metrics()).toMatch(/^flotilla_recompression_batches_total\S* [1-9]/m);
  expect(await metrics()).toMatch(/^flotilla_remote_fetch_bytes_total\S* [1-9]/m);
  await flotilla('backup now');
  await flotilla('backup verify --deep');
});
