/**
 * `npx tsx test/stored-data/make-three-brokers.ts BUILD` makes the fixtures for three-brokers.test.ts with the broker
 * built in the directory BUILD. They are the data directories of a cluster after kill -9, in which broker 3 has missed
 * records, commits and a topic. The two .json files are what clients read before it was killed, and at the end.
 */
import { writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import { builtFile } from '../support/build.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { packDirectory } from './data-archive.ts';
import { readData } from './known-data.ts';

/** The time in which a follower gets everything. */
const REPLICATION_MS = 1_000;
const build = process.argv[2];
if (build === undefined) throw new Error('Usage: make-three-brokers.ts BUILD');

const cluster = new ProcessCluster({
  port: Number(process.env.FLOTILLA_PORT ?? 9092),
  root: build,
  program: { command: [process.execPath, builtFile('flotilla-broker.cjs', build)], env: process.env },
  properties: () => ({
    'offsets.topic.num.partitions': 3,
    'wal.segment.bytes': 2 ** 20,
    'wal.max.bytes': 2 ** 22,
    'disk.reserve.bytes': 0,
  }),
});
process.once('exit', () => void cluster.endAll('SIGKILL'));
const kafka = new kafkajs.Kafka({
  brokers: cluster.bootstrap,
  logLevel: kafkajs.logLevel.NOTHING,
  retry: { retries: 20 },
});

function save(name: string, content: string | Uint8Array): void {
  writeFileSync(new URL(`three-brokers-${name}`, import.meta.url), content);
}

function create(topic: string): Promise<unknown> {
  return cluster.cli('topics', 'create', topic, '--partitions', '3', '--config', 'retention.ms=-1');
}

async function write(topic: string, first: number): Promise<void> {
  const partitions = [0, 1, 2];
  const producer = kafka.producer({ idempotent: true, createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  for (let number = first; number < first + 10; number++) {
    const messages = partitions.map((partition) => ({ partition, value: `${topic} ${partition} ${number}` }));
    await producer.send({ topic, messages });
  }
  await producer.disconnect();
  const admin = kafka.admin();
  await admin.connect();
  const offsets = partitions.map((partition) => ({ partition, offset: `${first + partition}` }));
  await admin.setOffsets({ groupId: 'readers', topic, partitions: offsets });
  await admin.disconnect();
}

await cluster.start();
await create('orders');
await write('orders', 0);
// The first records are then in checkpoints, and the later ones in the WAL.
await cluster.endAll('SIGTERM');
await cluster.start();
await write('orders', 10);
save('early.json', JSON.stringify(await readData(kafka)));
await setTimeout(REPLICATION_MS);
await cluster.broker(3).end('SIGKILL');
await create('refunds');
await write('orders', 20);
await write('refunds', 0);
save('late.json', JSON.stringify(await readData(kafka)));
await setTimeout(REPLICATION_MS);
await cluster.endAll('SIGKILL');
for (const id of cluster.ids) save(`${id}.br`, packDirectory(cluster.dataDirectory(id)));
await cluster.close();
