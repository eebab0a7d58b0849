/** `/events` of a broker while another one stops and comes back. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { ClusterEvent } from '../../src/admin-api/cluster-event.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { flotillaJson, runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

const TOKEN = 'the-token-of-this-test-cluster-0123456789';
const headers = { authorization: `Bearer ${TOKEN}` };
let cluster: InspectedCluster;
beforeAll(async () => {
  cluster = await InspectedCluster.start(3, { 'http.token': TOKEN, 'auto.leader.rebalance.enable': false });
});
afterAll(() => cluster.close());

const listen = (id: number, init: RequestInit = {}) =>
  fetch(`http://127.0.0.1:${cluster.httpPort(id)}/events`, { headers, ...init });

test('/events is protected like the other routes, and limits its number of readers', async () => {
  expect((await cluster.http(1, '/events')).status).toBe(401);
  expect(await cluster.httpStatus(1, { path: '/events', headers: { ...headers, origin: 'http://a.test' } })).toBe(403);
  expect((await listen(1, { method: 'POST' })).status).toBe(405);
  expect((await listen(1, { method: 'HEAD' })).headers.get('content-type')).toBe('text/event-stream');
  const readers = await Promise.all(Array.from({ length: 17 }, () => listen(1)));
  expect(readers.map(({ status }) => status).sort()).toEqual([...new Array(16).fill(200), 503]);
  expect((await cluster.http(1, '/healthz')).status).toBe(200);
  await Promise.all(readers.map(({ body }) => body?.cancel()));
  // This reader stays, and must not keep its broker from stopping.
  await until(async () => (await listen(1)).status === 200);
});

test('/events reports the election, the offline broker and the catch-up', async () => {
  await runFlotilla(cluster, 'topics', 'create', 'orders', '--partitions', '1');
  await Promise.all(cluster.ids.map((id) => cluster.untilReady(id)));
  const [topic] = await flotillaJson<{ partitions: { leader: number }[] }[]>(cluster, 'topics', 'describe', 'orders');
  const broker = topic!.partitions[0]!.leader;
  const reader = (await listen((broker % 3) + 1)).body!.pipeThrough(new TextDecoderStream()).getReader();
  onTestFinished(() => reader.cancel());
  let text = '';
  const next = async (kind: ClusterEvent['kind']): Promise<ClusterEvent> => {
    for (; ; text += (await reader.read()).value) {
      const events = [...text.matchAll(/^data: (.*)\n/gm)].map(([, json]) => JSON.parse(json!) as ClusterEvent);
      const found = events.find((event) => event.kind === kind && (!('topic' in event) || event.topic === 'orders'));
      if (found !== undefined) return found;
    }
  };
  await cluster.stopBroker(broker);
  expect(await next('elected')).toMatchObject({ partition: 0, previous: broker });
  expect(await next('brokerGone')).toMatchObject({ broker });
  expect(await next('fellBehind')).toMatchObject({ partition: 0, broker });
  await cluster.startBroker(broker);
  expect(await next('brokerBack')).toMatchObject({ broker });
  expect(await next('caughtUp')).toMatchObject({ partition: 0, broker });
});
