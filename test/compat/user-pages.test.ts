/** Runs the terminal sessions in the manual's user pages as written. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { Kafka, logLevel } from 'kafkajs';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { parseEndpoints, withClient } from '../../src/cli/connection-options.ts';
import { commitOffsets } from '../../src/client/admin/group-positions.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

/** They need a second cluster or a login: restore.test.ts, take-over.test.ts and sasl.test.ts run them. */
const RUN_ELSEWHERE = /^(restore --from|users) ?/;

let folder: string;
let cluster: InspectedCluster;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'flotilla-pages-'));
  cluster = await InspectedCluster.start(3, {
    'remote.storage.url': `file://${folder}/bucket`,
    'iceberg.warehouse': `${folder}/lake`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  });
});
afterAll(async () => {
  await cluster.close();
  rmSync(folder, { recursive: true });
  expect(cluster.failures).toEqual([]);
});

async function flotilla(command: string, input = ''): Promise<string> {
  const stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(Readable.from([Buffer.from(`${input}\n`)]) as never);
  try {
    const words = [...command.matchAll(/'([^']*)'|\S+/g)].map(
      ([word, quoted]) => quoted ?? (word.endsWith('.csv') ? join(folder, word) : word),
    );
    return (await runFlotilla(cluster, ...words)).output;
  } finally {
    stdin.mockRestore();
  }
}

/** Returns a function that runs the page's next command. The test fails unless it runs them all. */
function sessionOf(page: string): () => Promise<string> {
  const text = readFileSync(new URL(`../../docs/${page}`, import.meta.url), 'utf8');
  const left = [...text.matchAll(/^\$ (?:echo '(.*)' \| )?flotilla (.*?)(?: +#.*)?$/gm)]
    .map(([, input, command]) => ({ input, command: command! }))
    .filter(({ command }) => !RUN_ELSEWHERE.test(command));
  onTestFinished(() => expect(left).toEqual([]));
  return () => {
    const { command, input } = left.shift()!;
    return flotilla(command, input);
  };
}

function commit(topic: string, offset: number): Promise<unknown> {
  return withClient({ bootstrapServer: parseEndpoints(cluster.bootstrap.join()), timeout: 30 }, (client) =>
    commitOffsets(client, 'billing', [{ topic, partition: 0, offset }]),
  );
}

test('command-line.md', async () => {
  const next = sessionOf('command-line.md');
  expect(await next()).toBe('Created orders: 6 partitions, 3 replicas each\n');
  await flotilla('produce orders --partition 0', Array(15).fill('order').join('\n'));
  await commit('orders', 12);
  expect(await next()).toMatch(/^orders +0 +12 +15 +3$/m);
  expect(await next()).toBe('Wrote 1 record to orders: partition 5, offset 0\n');
  await flotilla('topics create customers');
  writeFileSync(join(folder, 'customers.csv'), 'id;name\n007;Ada\n');
  expect(await next()).toBe('Wrote 1 record to customers: partition 0, offset 0\n');
  expect(await next()).toBe('007:{"id":"007","name":"Ada"}\n');
  expect(await next()).toContain('{"id":9223372036854775807}');
  expect(await next()).toContain('"key":"ada","value":{"id":9223372036854775807},"headers":[]}');
  expect((await next()).trim().split('\n')).toHaveLength(17);
  expect(await next()).toMatch(/^audit +Empty +classic +consumer +0\nbilling +Empty +classic +- +3$/m);
  expect(await next()).toMatch(/orders +0 +12 +13 +2 +skips 1\n\nDry run: billing would skip 1 record/);
  expect(await next()).toMatch(/0 +0 +10 +10 +5\n\nDry run: 10 records of orders would be deleted/);
  await flotilla('topics delete orders customers');
});

test('compaction.md', async () => {
  expect(await sessionOf('compaction.md')()).toContain('Created profiles');
});

test('iceberg.md', async () => {
  const next = sessionOf('iceberg.md');
  expect(await next()).toContain('Created orders: 4 partitions');
  // The first attempt may come before every partition has a leader.
  await until(async () => / running .*\/lake\/kafka\/orders/.test(await flotilla('lake status')));
  expect(await next()).toMatch(/^orders +running +0 .*\/lake\/kafka\/orders$/m);
  expect(await next()).toBe('Changed orders\n');
});

test('tiered-storage.md', async () => {
  const next = sessionOf('tiered-storage.md');
  expect(await next()).toBe('Created events: 6 partitions, 3 replicas each\n');
  expect(await next()).toContain('events');
  await flotilla('topics alter events remote.storage.enable=true');
  expect(await next()).toContain('events');
  expect(await flotilla('topics describe events')).toMatch(/remote.log.copy.disable\W+true/);
});

test('security.md', async () => {
  const next = sessionOf('security.md');
  expect(await next()).toMatch(/^alice +WRITE +TOPIC +orders +\*$/m);
  expect(await next()).toMatch(/^billing +READ +GROUP +billing-/m);
  await next();
  expect(await flotilla('acls list')).not.toContain('alice');
});

test('transactions.md', async () => {
  const next = sessionOf('transactions.md');
  await flotilla('topics create bills');
  const kafka = new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ transactionalId: 'billing-1', idempotent: true, maxInFlightRequests: 1 });
  onTestFinished(() => producer.disconnect());
  await producer.connect();
  const transaction = await producer.transaction();
  await transaction.send({ topic: 'bills', messages: [{ value: 'bill' }] });
  expect(await next()).toMatch(/^billing-1 +Ongoing/m);
  expect(await next()).toContain('--execute');
  expect(await next()).toContain('billing-1');
  await expect(transaction.commit()).rejects.toThrow(/epoch|fenced/i);
});

test('backup.md', async () => {
  const next = sessionOf('backup.md');
  await flotilla('topics create payments');
  await flotilla('produce payments --partition 0', 'paid');
  await commit('payments', 1);
  expect(await next()).toMatch(/^Recovery point \d+ has everything acknowledged before/);
  expect(await next()).toMatch(/^Recovery point age: /);
  expect(await next()).toMatch(/present with the expected sizes/);
  expect(await next()).toContain('payments');
  await flotilla('backup now');
  expect(await next()).toMatch(/^payments .* flotilla restore --topic payments --as-of/m);
  expect(await next()).toMatch(/Offsets of 1 group.*\nRestored payments/);
  expect(await next()).toMatch(/^payments +delete +604800000 +-1$/m);
  await next();
  expect(await next()).toMatch(/^payments +delete +-1 .*have resumed for 1 topic/ms);
  expect(await flotilla('consume payments')).toContain('paid');
});
