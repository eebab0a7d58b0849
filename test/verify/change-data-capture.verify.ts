/** Follows the manual's recipe, then changes rows at random while brokers and Connect are killed. */
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFailed, onTestFinished, test } from 'vitest';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { PATIENTLY, PageSession } from '../support/page-session.ts';
import { ScriptCluster } from '../support/script-cluster.ts';
import { freePorts } from './free-ports.ts';
import { repeatDuring } from './repeat-during.ts';
import { startPostgres } from './start-postgres.ts';

const SLOWLY = { ...PATIENTLY, interval: 2_000 };
const HISTORY = "iceberg_scan('.flotilla-lake/kafka/shop.public.orders')";
/** Long enough for PostgreSQL to store it outside its row. */
const LONG = "(SELECT string_agg(md5(random()::text), '') FROM generate_series(1, 150))";
const TIMES = ["now() + (random() - 0.5) * interval '300 years'", 'now()', "'infinity'", "'-infinity'"];
const COLUMNS: Record<string, [postgres: string, duckdb: string, values: string[]]> = {
  total: ['numeric(10,2)', 'DECIMAL(14,2)', ['(random() - 0.5) * 1e8']],
  note: ['text', 'VARCHAR', [LONG, LONG, "''", `'Grüße, "😀"'`]],
  rate: ['numeric', 'VARCHAR', ['trim_scale(random()::numeric ^ 3)', '-1e40', '1.2345']],
  serial: ['bigint', 'BIGINT', ['9223372036854775807 - (random() * 1000)::int']],
  weight: ['float8', 'DOUBLE', ['random()', "'NaN'", "'-Infinity'"]],
  is_paid: ['boolean DEFAULT true', 'BOOLEAN', ['false', 'DEFAULT']],
  paid_at: ['timestamptz', 'TIMESTAMP WITH TIME ZONE', TIMES],
  packed_at: ['timestamp', 'TIMESTAMP', TIMES],
  sent_at: ['timestamp(3)', 'TIMESTAMP', TIMES],
  due: ['date', 'DATE', TIMES],
  token: ['uuid', 'VARCHAR', ['gen_random_uuid()']],
  details: ['jsonb', 'VARCHAR', [`jsonb_build_object('text', ${LONG})`, "'[1.5]'"]],
  scan: ['bytea', 'BLOB', [`${LONG}::bytea`, "'\\x00ff'"]],
  tags: ['text[]', 'VARCHAR[]', [`ARRAY[${LONG}]`, "'{a,b}'"]],
};
/** The view, with PostgreSQL's text for the types whose text DuckDB cannot parse. */
const COMPARABLE = `SELECT * REPLACE ('\\x' || lower(hex(scan)) AS scan, '{' || array_to_string(tags, ',') || '}' AS tags) FROM orders`;

function randomChange(random: SeededRandom): string {
  const id = random.below(300);
  const draw = (name: string) => random.pick(['NULL', ...COLUMNS[name]![2]]);
  const names = Object.keys(COLUMNS);
  if (random.chance(0.1)) return `DELETE FROM orders WHERE id = ${id}`;
  if (random.chance(0.4)) return `INSERT INTO orders VALUES (${id}, ${names.map(draw)}) ON CONFLICT DO NOTHING`;
  const changed = random.shuffle(names).slice(0, 2);
  return `UPDATE orders SET ${changed.map((name) => `${name} = ${draw(name)}`)} WHERE id = ${id}`;
}

test("the view of change-data-capture.md has PostgreSQL's rows", async ({ annotate }) => {
  const [port, restPort] = await freePorts(2);
  const postgres = await startPostgres(port!);
  const cluster = await ScriptCluster.create();
  onTestFinished(() => cluster.close());
  const page = new PageSession('change-data-capture.md', cluster, (text) =>
    text
      .replaceAll('$ psql', `$ psql -h 127.0.0.1 -p ${port} -U postgres`)
      .replace('=5432', `=${port}`)
      .replace(':8083', `:${restPort}`)
      // Here the connector is on the class path.
      .replace(/plugin.path=.*/, 'plugin.discovery=service_load'),
  );
  const duckdb = async (sql: string): Promise<Record<string, unknown>[]> => {
    const words = ['-json', '-c', '.read current.sql', '-c', sql];
    return JSON.parse((await promisify(execFile)('duckdb', words, { cwd: page.directory })).stdout || '[]');
  };
  const count = async (from: string) => Number((await duckdb(`SELECT count(*) AS n FROM ${from}`))[0]!.n);
  const untilExported = async () => {
    const condition = `source.ts_ms > ${Date.now()}`;
    await expect.poll(() => count(`${HISTORY} WHERE ${condition}`), SLOWLY).toBeGreaterThan(0);
  };
  const expectSameRows = async () => {
    await postgres(`\\copy (SELECT * FROM orders) TO '${page.directory}/orders.csv' CSV`);
    const differences = `
      CREATE TABLE found AS ${COMPARABLE};
      CREATE TABLE expected AS FROM found LIMIT 0;
      COPY expected FROM 'orders.csv' (HEADER false, ALLOW_QUOTED_NULLS false);
      SELECT left(COLUMNS(*)::VARCHAR, 50)
      FROM ((FROM found EXCEPT ALL FROM expected) UNION ALL (FROM expected EXCEPT ALL FROM found)) ORDER BY id LIMIT 6`;
    await expect.poll(() => duckdb(differences), SLOWLY).toEqual([]);
  };

  for (const words of ['cluster.sh start', 'CREATE TABLE', 'INSERT']) await page.next(words).run();
  const worker = page.next('connect-standalone.sh');
  let connect = worker.start();
  onTestFailed(() => console.error(connect.output().slice(-4_000)));
  await expect.poll(() => count('orders'), SLOWLY).toBe(2);
  await page.next('UPDATE').run();
  const query = page.next('duckdb');
  await expect.poll(query.run, SLOWLY).toBe(query.shown);

  const added = Object.entries(COLUMNS).map(([name, [type]]) => `ADD IF NOT EXISTS ${name} ${type}`);
  await postgres(`ALTER TABLE orders ${added}; INSERT INTO orders VALUES (-1); TRUNCATE orders`);
  const random = new SeededRandom(1);
  const change = () => postgres(Array.from({ length: 10 }, () => randomChange(random)).join(';'));
  await repeatDuring(change, async () => {
    for (const id of [1, 2, 3]) {
      process.kill(cluster.lastPid(id)!, 'SIGKILL');
      await untilExported();
      await cluster.command('start');
    }
    await postgres("ALTER TABLE orders ALTER total TYPE numeric(14,2), ADD shop text DEFAULT 'web'");
    await postgres('UPDATE orders SET id = id');
    for (const id of [1, 2, 3]) process.kill(cluster.lastPid(id)!, 'SIGKILL');
    await cluster.command('start');
    await untilExported();
    await connect.kill();
    connect = worker.start();
    await untilExported();
  });
  await expectSameRows();
  await postgres('ALTER TABLE orders REPLICA IDENTITY FULL; UPDATE orders SET id = id + 1000 WHERE id % 2 = 0');
  await expectSameRows();

  // Without its position, as after a crash in its first minute, Connect takes another snapshot.
  await connect.kill();
  rmSync(join(page.directory, 'connect.offsets'), { force: true });
  await postgres('DELETE FROM orders WHERE id % 3 = 0');
  connect = worker.start();
  await expectSameRows();
  await change();
  await expectSameRows();

  const types = Object.values(COLUMNS).map(([, type]) => type);
  expect((await duckdb('DESCRIBE orders')).map((each) => each.column_type)).toEqual(['INTEGER', ...types, 'VARCHAR']);
  for (const name of ['note', 'details', 'scan', 'tags'])
    expect(await count(`${HISTORY} WHERE is_placeholder(after.${name})`), name).toBeGreaterThan(0);
  expect(await count(`${HISTORY} WHERE _kafka_rest IS NOT NULL`)).toBe(0);
  expect(await cluster.flotilla(['lake', 'verify', 'shop.public.orders'])).toMatchObject({ code: 0 });
  await annotate(`${await count('orders')} rows from ${await count(HISTORY)} records`);
});
