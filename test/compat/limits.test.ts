/** One careless program meets a limit, while other clients and doctor go on. */

import { once } from 'node:events';
import { connect } from 'node:net';
import kafkajs from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { LIMITS } from '../../scripts/limits-page.ts';
import { Connection } from '../../src/client/connection.ts';
import { apiVersionsApi } from '../../src/kafka-protocol/messages/api-versions.ts';
import { fetchApi } from '../../src/kafka-protocol/messages/fetch.ts';
import { connectSocket } from '../../src/node/net/node-network.ts';
import { nodeTimers } from '../../src/node/node-time.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

async function start(properties: Record<string, number>) {
  const cluster = await InspectedCluster.start(1, properties);
  onTestFinished(() => cluster.close());
  const flotilla = (...words: string[]) => runFlotilla(cluster, ...words);
  await flotilla('topics', 'create', 'orders', '--partitions', '1');
  const kafka = (clientId: string) =>
    new kafkajs.Kafka({
      brokers: cluster.bootstrap,
      clientId,
      logLevel: kafkajs.logLevel.NOTHING,
      retry: { retries: 0 },
    });
  const send = async (clientId: string) => {
    const producer = kafka(clientId).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
    onTestFinished(() => producer.disconnect());
    await producer.connect();
    await producer.send({ topic: 'orders', messages: [{ value: clientId }] });
    return producer;
  };
  const metric = async (name: string, limit: string) => (await cluster.metric(1, name)).get(`limit="${limit}"`);
  return { cluster, flotilla, send, metric };
}

test('idle kafkajs connections keep only half of the slots, and their producers reconnect', async () => {
  const { send, metric } = await start({ 'max.connections': 10, 'connections.max.idle.ms': 1000 });
  const producers = await Promise.all(Array.from({ length: 7 }, (_, at) => send(`web-${at}`)));
  await until(async () => (await metric('limit_used', 'connections')) === 5);
  expect(await metric('limit_evictions_total', 'idle-connections')).toBe(2);
  for (const producer of producers) await producer.send({ topic: 'orders', messages: [{ value: 'again' }] });
});

test('doctor and a light user connect while every connection is busy', async () => {
  const { cluster, flotilla, send, metric } = await start({ 'max.connections': 10 });
  await until(async () => (await metric('limit_used', 'connections')) === 0);
  for (let at = 0; at < 10; at++) {
    const connection = await openAs(cluster, `web-${at}`);
    await connection.request(apiVersionsApi, 0, {});
    const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1e6 }] }];
    connection.request(fetchApi, 4, { maxWaitMs: 60_000, minBytes: 1e6, topics }).catch(() => undefined);
  }
  await expect(send('web-10')).rejects.toThrow();
  expect((await flotilla('doctor')).output).toContain('The heaviest user is client web-* at 127.0.0.1, with 10');
  expect([await metric('limit_max', 'connections'), await metric('limit_warning', 'connections')]).toEqual([10, 1]);
  await send('billing');
});

test('idle connections do not lock the HTTP port', async () => {
  const { cluster, metric } = await start({});
  for (let at = 0; at < 260; at++) {
    const socket = connect(cluster.httpPort(1), '127.0.0.1').on('error', () => undefined);
    onTestFinished(() => void socket.destroy());
    await once(socket, 'connect');
  }
  expect(await metric('limit_evictions_total', 'http-connections')).toBeGreaterThan(0);
});

test('every limit has a meter, which counts its rejections', async () => {
  const { cluster, flotilla, metric } = await start({ 'max.partitions': 100 });
  await expect(flotilla('topics', 'create', 'large', '--partitions', '200')).rejects.toThrow('max.partitions');
  expect(await metric('limit_rejections_total', 'partitions')).toBe(1);
  expect((await flotilla('doctor')).output).toContain('the limit rejected client flotilla');
  const metered = await cluster.metric(1, 'limit_rejections_total');
  expect(LIMITS.map(({ name }) => name).filter((name) => !metered.has(`limit="${name}"`))).toEqual([]);
});

async function openAs(cluster: InspectedCluster, clientId: string): Promise<Connection> {
  const socket = await connectSocket({ host: '127.0.0.1', port: cluster.kafkaPort(1) }, 10_000);
  const connection = new Connection(socket, { timers: nodeTimers, clientId });
  onTestFinished(() => connection.close());
  return connection;
}
