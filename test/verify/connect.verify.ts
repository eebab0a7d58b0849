/** Kafka Connect, distributed and with exactly-once sources, while a broker and the worker of the source are killed. */
import { readFileSync, writeFileSync } from 'node:fs';
import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { pairsOf } from '../support/cluster-layout.ts';
import { callRest } from './call-rest.ts';
import { freePorts } from './free-ports.ts';
import { KillableCluster, PATIENTLY } from './killable-cluster.ts';
import { repeatDuring } from './repeat-during.ts';
import { RunningProgram } from './running-program.ts';
import { startPostgres } from './start-postgres.ts';

const cluster = new KillableCluster();

function startWorker(group: string, address: string): RunningProgram {
  const settings = {
    'bootstrap.servers': cluster.bootstrap,
    listeners: `http://${address}`,
    'group.id': group,
    'config.storage.topic': `${group}-configs`,
    'offset.storage.topic': `${group}-offsets`,
    'status.storage.topic': `${group}-status`,
    'key.converter': 'org.apache.kafka.connect.storage.StringConverter',
    'value.converter': 'org.apache.kafka.connect.storage.StringConverter',
    'exactly.once.source.support': 'enabled',
    'consumer.isolation.level': 'read_committed',
    'consumer.session.timeout.ms': 10_000,
    'offset.flush.interval.ms': 1_000,
    'scheduled.rebalance.max.delay.ms': 0,
    'plugin.discovery': 'service_load',
  };
  const file = join(cluster.directory, `worker-${address}.properties`);
  writeFileSync(file, pairsOf(settings).join('\n'));
  return new RunningProgram('connect-worker', [file]);
}

/** Two workers. */
async function startConnect(group: string) {
  const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const workers = new Map(addresses.map((address) => [address, startWorker(group, address)]));
  for (const address of addresses) await callRest(`http://${address}/health`);
  const connectors = `http://${addresses[0]}/connectors`;
  return {
    create: (name: string, config: Record<string, string>) => callRest(`${connectors}/${name}/config`, 'PUT', config),
    /** Each fault lasts until the source writes to its topic again. */
    async harm(source: string, topic: string): Promise<void> {
      await cluster.untilGrown(topic);
      await cluster.crash([1], () => cluster.untilGrown(topic));
      const task = await callRest<{ worker_id: string }>(`${connectors}/${source}/tasks/0/status`);
      await workers.get(task.worker_id)!.kill();
      await cluster.untilGrown(topic);
    },
  };
}

test('a file gets into a topic exactly once, and from there into another file', async ({ annotate }) => {
  const [input, output] = [join(cluster.directory, 'input'), join(cluster.directory, 'output')];
  writeFileSync(input, '');
  await cluster.createTopics(1, 'lines');
  const connect = await startConnect('files');
  const source = { 'connector.class': 'FileStreamSource', 'exactly.once.support': 'required' };
  await connect.create('source', { ...source, file: input, topic: 'lines' });
  await connect.create('sink', { 'connector.class': 'FileStreamSink', file: output, topics: 'lines' });
  const lines: string[] = [];
  const feed = (): Promise<void> => {
    const more = Array.from({ length: 20 }, (_, index) => `line ${lines.length + index}`);
    lines.push(...more);
    return appendFile(input, `${more.join('\n')}\n`);
  };
  await repeatDuring(feed, () => connect.harm('source', 'lines'));
  await expect.poll(() => cluster.values('lines'), PATIENTLY).toEqual(lines);
  // This sink promises each line at least once.
  await expect.poll(() => [...new Set(readFileSync(output, 'utf8').trim().split('\n'))], PATIENTLY).toEqual(lines);
  await annotate(`${lines.length} lines`);
});

test('Debezium captures each new PostgreSQL row exactly once', async ({ annotate }) => {
  const [port] = await freePorts(1);
  const sql = await startPostgres(port!);
  await sql('create table orders (id serial primary key)');
  const topic = 'shop.public.orders';
  await cluster.createTopics(1, topic);
  const connect = await startConnect('debezium');
  await connect.create('shop', {
    'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
    'exactly.once.support': 'required',
    'database.hostname': '127.0.0.1',
    'database.port': `${port}`,
    'database.user': 'postgres',
    'database.dbname': 'postgres',
    'plugin.name': 'pgoutput',
    'topic.prefix': 'shop',
  });
  const keys: string[] = [];
  const feed = (): Promise<unknown> => {
    keys.push(`Struct{id=${keys.length + 1}}`);
    return sql('insert into orders default values');
  };
  // Debezium's initial snapshot is not exactly-once.
  await feed();
  await expect.poll(() => cluster.read(topic), PATIENTLY).toHaveLength(1);
  await repeatDuring(feed, () => connect.harm('shop', topic));
  await expect.poll(async () => (await cluster.read(topic)).map(([, key]) => key), PATIENTLY).toEqual(keys);
  await annotate(`${keys.length} rows`);
});
