/** The console's server on a real broker. Its pages are tested in a browser by `npm run verify -- console`. */
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { createClient, parseEndpoints } from '../../src/cli/connection-options.ts';
import { commitOffsets, committedOffsets } from '../../src/client/group-positions.ts';
import type { KafkaClient } from '../../src/client/kafka-client.ts';
import { RequestError } from '../../src/client/request-error.ts';
import { ACTIONS } from '../../src/console/actions/actions.ts';
import { STREAMS } from '../../src/console/actions/streams.ts';
import { createApp } from '../../src/console/server/create-app.ts';
import { SESSION_MS, Sessions } from '../../src/console/server/sessions.ts';
import { VIEWS } from '../../src/console/views/views.ts';
import { POLL_MS } from '../../src/console/watch/poll.ts';
import { ErrorCode } from '../../src/kafka-protocol/error-codes.ts';
import { nodeRandom } from '../../src/node/node-random.ts';
import { nodeTimers } from '../../src/node/node-time.ts';
import type { Timers } from '../../src/std/environment.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';

let cluster: InspectedCluster;
let client: KafkaClient;
beforeAll(async () => {
  cluster = await InspectedCluster.start(1);
  client = createClient({ bootstrapServer: parseEndpoints(cluster.bootstrap[0]!), timeout: 60 });
});
afterAll(async () => {
  client.close();
  await cluster.close();
});

/** The test fires the console's timers manually. */
function openConsole({ isReadOnly = false, needsLogin = false } = {}) {
  const due = new Map<() => void, number>();
  const timers: Timers = {
    ...nodeTimers,
    after(delayMs, callback) {
      due.set(callback, delayMs);
      return { cancel: () => due.delete(callback) };
    },
  };
  const refuse = () => Promise.reject(new RequestError('Login', ErrorCode.SASL_AUTHENTICATION_FAILED));
  const sessions = new Sessions({
    needsLogin,
    connect: (login) => Object.assign(client.fork(), login?.password.reveal() === 'wrong' ? { metadata: refuse } : {}),
    timers,
    random: nodeRandom,
    timeoutMs: 60_000,
    stuckAfterMs: 60_000,
  });
  onTestFinished(() => sessions.close());
  const logged: object[] = [];
  const app = createApp({
    settings: { name: 'test', bootstrapServer: 'test', isReadOnly },
    sessions,
    timers,
    urls: [new URL('https://console.example')],
    files: new Map([['index.html', '<script id="frame"></script>']]),
    log: (entry) => logged.push(entry),
  });
  const get = async (path: string, headers = {}) => app.request(path, { headers: { host: 'localhost', ...headers } });
  return {
    sessions,
    logged,
    get,
    post: async (name: string, input: object, headers = {}) =>
      app.request(`/api/${name}`, {
        method: 'POST',
        body: JSON.stringify(input),
        headers: { host: 'localhost', 'content-type': 'application/json', ...headers },
      }),
    frame: async (path: string) => JSON.parse(/>(.*?)<\/script/s.exec(await (await get(path)).text())![1]!),
    pass(ms: number): void {
      for (const [callback, delayMs] of [...due]) if (delayMs <= ms && due.delete(callback)) callback();
    },
  };
}

it('writes, finds and skips a record, and has data for every page', async () => {
  const { post, frame, logged } = openConsole();
  const [topic, value, odd] = ['orders', '{"id":9223372036854775807}', '</script>$&'];
  await post('createTopic', { topic, partitions: 1 });
  for (const group of [topic, odd]) await commitOffsets(client, group, [{ topic, partition: 0, offset: 0 }]);
  await post('writeRecord', { topic, key: '', value });
  for (const page of Object.keys(VIEWS)) expect(await frame(`/${page}?name=orders`), page).toHaveProperty('data');
  expect((await frame('/groups')).data.groups).toContainEqual(expect.objectContaining({ name: odd, lag: 1 }));
  expect((await frame('/brokers')).data.brokers).toMatchObject([{ cpuShare: expect.any(Number), leavesTooFew: true }]);

  const search = async (text: string) =>
    (await post('stream/search', { topic, text, from: 'newest', at: 0, limit: 5 })).text();
  expect(await search('ID')).toContain(JSON.stringify(value));
  expect(await search('other')).toContain('"rows":[],"problems":[],"rest":[]');
  const plan = (await (
    await post('planReset', { group: odd, target: { kind: 'offset', offset: 1 } })
  ).json()) as object;
  expect(await committedOffsets(client, odd)).toMatchObject([{ offset: 0 }]);
  await post('applyReset', { ...plan, waits: false });
  expect(await committedOffsets(client, odd)).toMatchObject([{ offset: 1 }]);
  expect(await (await post('deleteTopic', { topic, ifUnused: true })).text()).toContain('was kept: it now has records');
  expect(logged).toHaveLength(3);
});

it('rejects unknown hosts and cross-site requests', async () => {
  const { get, post } = openConsole();
  for (const host of ['other.example', 'localhost.other.example', '127.0.0.1.other.example'])
    expect((await get('/', { host })).status, host).toBe(403);
  for (const origin of ['https://other.example', 'http://localhost:81', 'null'])
    expect((await post('names', {}, { origin })).status, origin).toBe(403);
  expect((await post('names', {}, { 'content-type': 'text/plain' })).status).toBe(415);
  expect((await post('names', {}, { host: '[::1]:80', origin: 'http://[::1]:80' })).status).toBe(200);
  expect((await post('names', {}, { host: 'console.example', origin: 'https://console.example' })).status).toBe(200);
});

it('names the invalid field, and rejects every change when read-only', async () => {
  const { post } = openConsole({ isReadOnly: true });
  expect(await (await post('record', { topic: 't', partition: -1 })).text()).toBe(
    'partition: Enter a whole number, 0 or more',
  );
  expect((await post('constructor', {})).status).toBe(404);
  for (const name of [
    'createTopic',
    'deleteTopic',
    'changeSetting',
    'writeRecord',
    'applyReset',
    'deleteGroup',
    'place',
  ]) {
    expect(await (await post(name, {})).text(), name).toContain('--read-only');
  }
});

it('requires a login, isolates users, and ends streams with their session', async () => {
  const { post, frame, pass, sessions } = openConsole({ needsLogin: true });
  expect(await frame('/topics')).toBeNull();
  for (const name of [...Object.keys(ACTIONS), ...Object.keys(STREAMS).map((each) => `stream/${each}`)])
    expect((await post(name, {})).status, name).toBe(401);
  const logIn = async (user: string, password: string) =>
    (await post('login', { user, password })).headers.get('set-cookie')?.split(';')[0];
  const [first, second] = [await logIn('first', 'right'), await logIn('second', 'right')];
  expect(await logIn('first', 'wrong')).toBeUndefined();
  expect([first, second].map((cookie) => sessions.find(cookie!.split('=')[1])?.access.user)).toEqual([
    'first',
    'second',
  ]);

  const frames = await post('stream/frames', { href: '/' }, { cookie: first });
  await post('logout', {}, { cookie: first });
  await frames.text();
  expect((await post('names', {}, { cookie: first })).status).toBe(401);
  expect((await post('names', {}, { cookie: second })).status).toBe(200);
  pass(SESSION_MS);
  expect((await post('names', {}, { cookie: second })).status).toBe(401);
});

it('stops polling when no page is open', async () => {
  const { frame, pass, sessions } = openConsole();
  await frame('/');
  const { watch } = sessions.find()!.access;
  const seen = vi.spyOn(watch.journal, 'see');
  pass(POLL_MS);
  await watch.refresh();
  expect(seen).toHaveBeenCalledOnce();
});
