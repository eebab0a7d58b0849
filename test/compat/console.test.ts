/** The console's server on a real broker. Its pages are tested in a browser by `npm run verify -- console`. */
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { createClient, parseEndpoints } from '../../src/cli/connection-options.ts';
import { recordFromJson } from '../../src/cli/data/record-json.ts';
import { commitOffsets, committedOffsets } from '../../src/client/admin/group-positions.ts';
import { alterConfigs } from '../../src/client/configs.ts';
import { readPartitions } from '../../src/client/consumer/read-partitions.ts';
import type { KafkaClient } from '../../src/client/kafka-client.ts';
import { requireOffsets } from '../../src/client/list-offsets.ts';
import type { OutgoingRecord } from '../../src/client/outgoing-record.ts';
import { Producer } from '../../src/client/producer.ts';
import { RequestError } from '../../src/client/request-error.ts';
import { createTopic, deleteRecords, deleteTopic } from '../../src/client/topics.ts';
import { ACTIONS } from '../../src/console/actions/actions.ts';
import { STREAMS } from '../../src/console/actions/streams.ts';
import { DAY_MS } from '../../src/console/format.ts';
import { createApp } from '../../src/console/server/create-app.ts';
import { type LoginMethod, SESSION_MS, Sessions } from '../../src/console/server/sessions.ts';
import { VIEWS } from '../../src/console/views/views.ts';
import { BACKGROUND_POLL_MS, POLL_MS } from '../../src/console/watch/poll.ts';
import { ErrorCode } from '../../src/kafka-protocol/error-codes.ts';
import { nodeRandom } from '../../src/node/node-random.ts';
import { nodeTimers } from '../../src/node/node-time.ts';
import type { Timers } from '../../src/std/environment.ts';
import { beginTransaction } from '../support/begin-transaction.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { registryHttp } from '../support/registry-http.ts';
import { avroRecord } from '../support/schema-helpers.ts';

const WAIT = { timeout: 60_000, interval: 10 };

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

const registry = () => registryHttp(cluster.registryUrls()[0]!);

/** The test fires the console's timers manually. */
function openConsole({ isReadOnly = false, method = 'none' as LoginMethod } = {}) {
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
    method,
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
  const post = async (name: string, input: object, headers = {}) =>
    app.request(`/api/${name}`, {
      method: 'POST',
      body: JSON.stringify(input),
      headers: { host: 'localhost', 'content-type': 'application/json', ...headers },
    });
  async function items(name: string, input: object) {
    const lines = (await (await post(`stream/${name}`, input)).text()).trim().split('\n');
    return lines.map((line) => {
      const { item, error } = JSON.parse(line);
      if (error !== undefined) throw new Error(error);
      return item;
    });
  }
  return {
    sessions,
    logged,
    get,
    post,
    due,
    items,
    async call<Name extends keyof typeof ACTIONS>(name: Name, input: object) {
      const response = await post(name, input);
      if (!response.ok) throw new Error(await response.text());
      return (await response.json()) as Awaited<ReturnType<(typeof ACTIONS)[Name]['run']>>;
    },
    async exported(input: object) {
      const file = (await items('export', { ...ALL, ...input })).map(({ lines }) => lines).join('');
      return file
        .trim()
        .split('\n')
        .map((line) => recordFromJson(Buffer.from(line), 0));
    },
    frame: async (path: string) => JSON.parse(/>(.*?)<\/script/s.exec(await (await get(path)).text())![1]!),
    pass(ms: number): void {
      for (const [callback, delayMs] of [...due]) if (delayMs <= ms && due.delete(callback)) callback();
    },
  };
}

it('writes, finds and skips a record, and has data for every page', async () => {
  const { post, call, frame, logged } = openConsole();
  const [topic, value, odd] = ['orders', '{"id":9223372036854775807}', '</script>$&'];
  await post('createTopic', { topic, partitions: 1 });
  for (const group of [topic, odd]) await commitOffsets(client, group, [{ topic, partition: 0, offset: 0 }]);
  await post('writeRecord', { topic, key: '', value });
  await registry().register(topic, '"int"');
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
  const { topicId } = await call('planDeletion', { topic });
  await expect(call('deleteTopic', { topic, topicId, ends: [0] })).rejects.toThrow('was kept');
  expect(logged).toHaveLength(3);
});

it('writes a record with a schema, and finds it by its decoded value', async () => {
  const { post } = openConsole();
  const [topic, value] = ['typed', '{"serial":9007199254740993}'];
  await post('createTopic', { topic, partitions: 1 });
  await registry().register('typed-value', avroRecord('Order', { serial: 'long' }));
  await post('writeRecord', { topic, key: '', value, versions: { value: 1 } });
  const found = await post('stream/search', { topic, text: '740993', from: 'newest', at: 0, limit: 5 });
  const text = await found.text();
  expect(text).toContain(JSON.stringify(value));
  expect(text).toContain('AVRO');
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
    'resendRecord',
    'emptyTopic',
    'abortTransaction',
    'applyReset',
    'deleteGroup',
    'place',
  ]) {
    expect(await (await post(name, {})).text(), name).toContain('--read-only');
  }
});

it('requires a login, isolates users, and ends streams with their session', async () => {
  const { post, frame, pass, sessions } = openConsole({ method: 'password' });
  expect(await frame('/topics')).toBe('password');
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

it('lends its own connection only for the token of its link', async () => {
  const { post, frame, sessions } = openConsole({ method: 'token' });
  const token = sessions.linkToken!.reveal();
  expect(await frame('/topics')).toBe('token');
  expect((await post('names', {})).status).toBe(401);
  for (const wrong of [{ token: '' }, { token: 'x'.repeat(token.length) }, { user: 'first', password: 'right' }])
    expect((await post('login', wrong)).headers.has('set-cookie')).toBe(false);
  const logIn = async () => (await post('login', { token })).headers.get('set-cookie')!.split(';')[0];
  const first = await logIn();
  await post('logout', {}, { cookie: first });
  expect((await post('names', {}, { cookie: first })).status).toBe(401);
  expect((await post('createTopic', { topic: 'linked', partitions: 1 }, { cookie: await logIn() })).status).toBe(200);
});

it('polls from its start, slowly while no page is open, and not after it is closed', async () => {
  const { pass, sessions, due } = openConsole();
  const { watch } = sessions.find()!.access;
  sessions.start();
  await vi.waitUntil(() => watch.picture, WAIT);
  const seen = vi.spyOn(watch.journal, 'see');
  pass(POLL_MS);
  await watch.refresh();
  expect(seen).toHaveBeenCalledOnce();
  pass(POLL_MS);
  pass(BACKGROUND_POLL_MS);
  await watch.refresh();
  expect(seen).toHaveBeenCalledTimes(3);
  const last = watch.refresh();
  sessions.close();
  await last;
  expect(due.size).toBe(0);
});

async function fill(topic: string, records: readonly Omit<OutgoingRecord, 'timestamp'>[], partitions = 1) {
  await createTopic(client, topic, { partitions });
  await (await Producer.open(client, topic)).send(records.map((each) => ({ ...each, timestamp: Date.now() - 60_000 })));
}

/** In hex, which compares quickly. */
function contentOf({ key, value, headers = [] }: Omit<OutgoingRecord, 'timestamp'>) {
  const hex = (bytes?: Uint8Array | null) => (bytes ? Buffer.from(bytes).toString('hex') : null);
  return [hex(key), hex(value), headers.map((header) => [header.key, hex(header.value)])];
}

async function stored(topic: string, partition = 0) {
  const records = [];
  const [to] = await requireOffsets(client, [{ topic, partition }], 'latest');
  for await (const piece of readPartitions(client, [{ topic, partition, from: 0, to }])) records.push(...piece.records);
  return records.map(contentOf);
}

const ALL = { text: '', from: 'oldest', at: 0, limit: 100, withUncommitted: false };
const ODD_RECORDS = [
  {
    key: Buffer.of(0, 255),
    value: Buffer.alloc(900_000, 254),
    headers: [
      { key: 'a', value: Buffer.of(200) },
      { key: 'a', value: null },
    ],
  },
  { key: Buffer.of(), value: null },
  { value: Buffer.from('{"id": 9223372036854775807}') },
  { value: Buffer.from('two\r\nlines') },
];

it('exports every match byte for byte, and fails if a record is missing', async () => {
  const { items, exported } = openConsole();
  const [topic, records] = ['exported', [...ODD_RECORDS, ...new Array(1500).fill({ value: Buffer.from('x') })]];
  await fill(topic, records);
  expect((await exported({ topic })).map(contentOf)).toEqual(records.map(contentOf));
  expect(await exported({ topic, field: 'id > 1' })).toHaveLength(1);
  expect(await exported({ topic, key: '0x00ff' })).toHaveLength(1);
  const part = (from: number, to: number) => items('export', { ...ALL, topic, only: [{ partition: 0, from, to }] });
  await deleteRecords(client, [{ topic, partition: 0, offset: 2 }]);
  expect((await part(2, 5)).at(-1)).toMatchObject({ records: 3, isComplete: true });
  await expect(part(0, 5)).rejects.toThrow('Offsets 0 to 1 of exported-0 were deleted');
  await expect(part(1500, 1505)).rejects.toThrow('could be read only up to offset 1504');
});

it('leaves out the records before the time of a search, wherever they are in the log', async () => {
  const { items, exported } = openConsole();
  const [topic, startMs] = ['unordered', Date.now() - 60_000];
  await fill(topic, []);
  const records = [0, 1, 5, 2, 3, 6, 1, 7].map((second) => ({ value: null, timestamp: startMs + 1000 * second }));
  await (await Producer.open(client, topic)).send(records);
  const search = { ...ALL, topic, from: 'time', at: startMs + 4000 };
  expect((await items('search', search)).flatMap(({ rows }) => rows)).toHaveLength(3);
  expect(await exported(search)).toHaveLength(3);
});

it('deletes a topic or a group, and changes a config, only as its dry run has shown', async () => {
  const { call } = openConsole();
  const topic = 'guarded';
  await fill(topic, []);
  const deletion = { topic, ...(await call('planDeletion', { topic })) };
  const setting = { topic, name: 'retention.ms', value: '1000' };
  const { seen } = await call('planSetting', setting);
  await (await Producer.open(client, topic)).send([{ value: null, timestamp: Date.now() - 60_000 }]);
  await expect(call('deleteTopic', deletion)).rejects.toThrow('its records have changed');
  await expect(call('changeSetting', { ...setting, seen })).rejects.toThrow('records would now expire');
  await call('changeSetting', { ...setting, value: '-1', seen });
  await expect(call('changeSetting', { ...setting, seen })).rejects.toThrow('has meanwhile become no limit');

  await commitOffsets(client, 'guard', [{ topic, partition: 0, offset: 1 }]);
  const offsets = [{ topic, partition: 0, offset: 0 }];
  await expect(call('deleteGroup', { group: 'guard', offsets })).rejects.toThrow('offset in guarded-0 has changed');

  await call('deleteTopic', { ...deletion, ends: undefined });
  await fill(topic, []);
  await expect(call('deleteTopic', deletion)).rejects.toThrow('replaced meanwhile');
  await expect(deleteTopic(client, topic, deletion.topicId)).rejects.toThrow('replaced meanwhile');
});

it('counts what a size limit, a policy and a reset to the default leave to retention', async () => {
  const { call } = openConsole();
  const topic = 'aged';
  await createTopic(client, topic, { partitions: 1, configs: [{ name: 'retention.ms', value: '-1' }] });
  const daysOld = (days: number) => ({ value: Buffer.alloc(1000), timestamp: Date.now() - days * DAY_MS });
  await (await Producer.open(client, topic)).send([9, 8, 2, 1].map(daysOld));
  const lossOf = async (name: string, value: string | null) => (await call('planSetting', { topic, name, value })).loss;
  expect(await lossOf('retention.ms', null)).toMatchObject({ records: 2, isEstimate: false });
  expect(await lossOf('retention.bytes', '1500')).toMatchObject({ records: 3, isEstimate: true });
  expect(await lossOf('retention.bytes', '1000000')).toMatchObject({ records: 0 });
  await alterConfigs(client, { kind: 'topic', name: topic }, [
    { name: 'cleanup.policy', value: '' },
    { name: 'retention.ms', value: `${DAY_MS / 2}` },
  ]);
  expect(await lossOf('cleanup.policy', null)).toMatchObject({ records: 4 });
});

it('sends exact copies to another topic, and writes a tombstone with headers to a partition', async () => {
  const { call } = openConsole();
  const topic = 'retried';
  await fill('dead', ODD_RECORDS);
  await fill(topic, [], 3);
  const resend = (offset: number, partition: number) =>
    call('resendRecord', { source: { topic: 'dead', partition: 0, offset }, topic, partition });
  for (const offset of ODD_RECORDS.keys()) await resend(offset, 2);
  expect(await stored(topic, 2)).toEqual(ODD_RECORDS.map(contentOf));
  await expect(resend(1, 3)).rejects.toThrow('has no partition 3, only 0 to 2');
  await call('writeRecord', { topic, partition: 1, key: 'k', value: null, headers: [{ name: 'h', value: 'ö' }] });
  expect(await stored(topic, 1)).toEqual([['6b', null, [['h', 'c3b6']]]]);
  await expect(call('writeRecord', { topic, key: '', value: null })).rejects.toThrow('key: A tombstone needs');
});

it('empties a topic only up to its dry run, and spares a new topic of the same name', async () => {
  const { call, sessions, logged } = openConsole();
  const topic = 'emptied';
  const records = [0, 0, 1].map((partition) => ({ partition, key: Buffer.from('k'), value: Buffer.from('old') }));
  await fill(topic, records, 2);
  await commitOffsets(client, 'slow', [{ topic, partition: 0, offset: 1 }]);
  await sessions.find()!.access.watch.refresh();
  const plan = { topic, ...(await call('planEmpty', { topic })) };
  expect(plan).toMatchObject({
    count: { records: 3, isExact: true },
    unreadBy: { groups: ['slow'] },
    hasOpenTransaction: false,
  });
  await call('writeRecord', { topic, partition: 0, key: '', value: 'n' });
  const spans = [plan.spans[0], { partition: 1, from: 0, to: 9 }];
  await expect(call('emptyTopic', { ...plan, spans })).rejects.toThrow('Try again for partition 1');
  expect(logged.at(-1)).toMatchObject({ change: expect.stringContaining('Only 1 of 2 partitions') });
  await call('emptyTopic', plan);
  expect([await stored(topic, 0), await stored(topic, 1)]).toEqual([[[null, '6e', []]], []]);

  await call('deleteTopic', plan);
  await fill(topic, records, 2);
  await expect(call('emptyTopic', plan)).rejects.toThrow('replaced meanwhile');
  expect(await stored(topic)).toHaveLength(2);
});

it('tells the outcome of transactions before and after an open one, and counts no markers', async () => {
  const { call, items, exported, frame, sessions } = openConsole();
  const topic = 'ledger';
  await fill(topic, []);
  const outcomes = ['committed', 'aborted', 'open', 'aborted', 'committed'];
  let end = 0;
  for (const [i, outcome] of outcomes.entries()) {
    // Large enough that each marker needs another Fetch.
    const messages = [{ key: `${i}`, value: 'x'.repeat(300_000) }];
    const id = outcome === 'open' ? 'hung' : 'working';
    const transaction = await beginTransaction(cluster.bootstrap[0]!, id, { topic, messages });
    if (outcome !== 'open') await (outcome === 'aborted' ? transaction.abort() : transaction.commit());
    end += outcome === 'open' ? 1 : 2;
    await expect.poll(() => requireOffsets(client, [{ topic, partition: 0 }], 'latest'), WAIT).toEqual([end]);
  }
  const records = (await items('search', { ...ALL, topic })).flatMap(({ rows }) => rows);
  expect(await call('outcomes', { topic, records })).toEqual(outcomes);
  for (const text of ['', 'absent']) expect((await items('search', { ...ALL, topic, text })).at(-1).searched).toBe(5);
  await commitOffsets(client, 'audit', [{ topic, partition: 0, offset: end }]);
  expect(await call('planReset', { group: 'audit', target: { kind: 'earliest' } })).toMatchObject({ repeated: 5 });
  expect((await call('planDeletion', { topic })).count).toEqual({ records: 5, isExact: true });
  expect(await call('planEmpty', { topic })).toMatchObject({ count: { records: 5 }, hasOpenTransaction: true });
  expect((await call('planSetting', { topic, name: 'retention.ms', value: '1' })).loss?.records).toBe(5);
  expect((await exported({ topic })).map(({ key }) => `${key}`)).toEqual(['0', '4']);
  expect(await exported({ topic, withUncommitted: true })).toHaveLength(5);

  await sessions.find()!.access.watch.refresh();
  const [{ name: id, startedMs }] = (await frame('/transactions')).data.transactions;
  expect(await call('transactionStarts', { id })).toMatchObject([{ topic, partition: 0, start: 4 }]);
  await expect(call('abortTransaction', { id, startedMs: startedMs - 1 })).rejects.toThrow('has already ended');
  await call('abortTransaction', { id, startedMs });
  await deleteRecords(client, [{ topic, partition: 0, offset: 1 }]);
  expect(await call('outcomes', { topic, records })).toEqual(outcomes.with(0, 'unknown').with(2, 'aborted'));
});
