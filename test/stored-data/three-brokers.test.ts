/** A cluster of three brokers below the floor, whose third lags. make-three-brokers.ts creates the fixtures. */
import { readFileSync } from 'node:fs';
import kafkajs from 'kafkajs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { FLOOR_LEVEL } from '../../src/std/feature-level.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { flotillaJson, runFlotilla } from '../support/run-flotilla.ts';
import { unpackDirectory } from './data-archive.ts';
import { readData } from './known-data.ts';
import { readPausedTopics } from './paused-topics.ts';

const stored = (name: string): Buffer => readFileSync(new URL(`three-brokers-${name}`, import.meta.url));
const known = (name: string): unknown => JSON.parse(`${stored(`${name}.json`)}`);

async function start(ids: readonly number[]) {
  const cluster = await InspectedCluster.create(3);
  onTestFinished(() => cluster.close());
  for (const id of cluster.ids) unpackDirectory(stored(`${id}.br`), cluster.dataDirectory(id));
  await Promise.all(ids.map((id) => cluster.startBroker(id)));
  const running = { bootstrap: ids.map((id) => cluster.bootstrap[id - 1]!) };
  const kafka = new kafkajs.Kafka({ brokers: running.bootstrap, logLevel: kafkajs.logLevel.NOTHING });
  return { cluster, running, kafka };
}

test('a quorum with the lagging broker raises the level, and the broker that was away follows', async () => {
  const { cluster, running, kafka } = await start([1, 3]);
  await Promise.all([1, 3].map((id) => cluster.untilReady(id)));
  expect(await flotillaJson(running, 'cluster', 'status')).toMatchObject({ featureLevel: FLOOR_LEVEL });
  expect(await readData(kafka)).toEqual(known('late'));
  expect(cluster.lines).toContainEqual(expect.stringContaining(`raised from 16 to ${FLOOR_LEVEL}`));

  await cluster.startBroker(2);
  await cluster.untilReady(2);
  await cluster.stopBroker(1);
  await Promise.all([2, 3].map((id) => cluster.untilReady(id)));
  expect(await readData(kafka, 2)).toEqual(known('late'));
  expect(cluster.failures).toEqual([]);
});

test.each([
  [1, '2,3', 'late', ['orders', 'refunds']],
  [3, '1,2', 'early', ['orders']],
])('broker %i recovers from the loss of brokers %s, with all that it has', async (id, lost, name, topics) => {
  const { cluster, running, kafka } = await start([id]);
  const recover = () => flotillaJson(running, 'recover', '--lost', lost, '--execute');
  expect(await vi.waitFor(recover, 30_000)).toMatchObject({ raisesLevelTo: FLOOR_LEVEL });
  await cluster.untilReady(id);
  expect((await runFlotilla(running, 'cluster', 'status')).output).toContain(`Feature level ${FLOOR_LEVEL} of`);
  expect(await readData(kafka, id)).toEqual(known(name));
  expect(await readPausedTopics(cluster.kafkaPort(id))).toEqual(topics);
  expect(cluster.failures).toEqual([]);
});
