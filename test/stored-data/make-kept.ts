/**
 * `npx tsx test/stored-data/make-kept.ts` makes the fixture of kept-segments.test.ts with this build: a data directory
 * after kill -9 under heavy load, with open and filled holes, and the offsets that were acknowledged.
 */
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { HIGHEST_FEATURE_LEVEL } from '../../src/std/feature-level.ts';
import { BUILT, withFewThreads } from '../support/broker-process.ts';
import { writeWhile } from '../support/clients/large-batches.ts';
import { createTopic, deleteTopic } from '../support/clients/raw-client.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { until } from '../support/until.ts';
import { packDirectory } from './data-archive.ts';

const properties = {
  'wal.segment.bytes': 2 ** 20,
  'wal.max.bytes': 2 ** 22,
  'disk.reserve.bytes': 0,
  'log.retention.ms': -1,
  'log.retention.check.interval.ms': 100,
};
const cluster = await ProcessCluster.create({ nodes: 1, program: withFewThreads(BUILT), properties: () => properties });
await cluster.start();
const { endpoints } = cluster;
const [kept, passing] = ['kept', 'passing'].map((topic) => ({ endpoints, topic, partition: 0 }));
for (const { topic } of [kept!, passing!])
  await createTopic(endpoints[0]!, { name: topic, partitions: 1, replicationFactor: 1 });
const metric = async (name: string): Promise<number> => {
  const text = await (await fetch(`http://${cluster.address(1, 'http')}/metrics`)).text();
  return Number(new RegExp(`^flotilla_${name} (.+)$`, 'm').exec(text)![1]);
};

await writeWhile(passing!, (count) => count < 200);
const [first] = await Promise.all([kept!, passing!].map((target) => writeWhile(target, (count) => count < 100)));
await deleteTopic(endpoints[0]!, 'passing');
await until(async () => (await metric('kept_filled_bytes_total')) > 0);
const before = await metric('kept_batch_bytes_total');
const last = await writeWhile(kept!, (count) => count < 250);
if ((await metric('kept_batch_bytes_total')) < before + 6e6) throw new Error('The load was not heavy enough');
await cluster.broker(1).end('SIGKILL');

const name = fileURLToPath(new URL(`kept-${HIGHEST_FEATURE_LEVEL}`, import.meta.url));
writeFileSync(`${name}.br`, packDirectory(cluster.dataDirectory(1)));
writeFileSync(`${name}.json`, `${JSON.stringify([...first!, ...last])}\n`);
await cluster.close();
