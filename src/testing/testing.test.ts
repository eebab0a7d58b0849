import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import kafkajs from 'kafkajs';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  clusterForTest,
  commitOffset,
  connected,
  consume,
  kafkaOf,
  PATIENT,
  startBroker,
  startCluster,
  TESTING_BUNDLE,
  valuesIn,
} from '../../test/support/testing-package.ts';
import { createSocketFactory } from '../kafkajs/sockets/socket-factory.ts';

describe('starting and stopping', () => {
  test.each([1, 2, 3, 5])('the first requests to %i brokers need no retry and log no error', async (brokers) => {
    const cluster = await clusterForTest({ brokers, topics: { orders: 3 }, properties: PATIENT });
    const errors: object[] = [];
    const logCreator = () => (entry: object) => errors.push(entry);
    const kafka = kafkaOf(cluster, { retry: { retries: 0 }, logLevel: kafkajs.logLevel.ERROR, logCreator });
    const producer = await connected(kafka.producer());
    for (const topic of ['orders', 'new']) await producer.send({ topic, messages: [{ value: topic }] });
    const { values } = await consume(kafka, 'billing', ['orders', 'new'], true);
    await cluster.waitForLag('billing');
    expect(values.sort()).toEqual(['new', 'orders']);
    expect(errors).toEqual([]);
  });

  test('clusters that run at the same time never meet', async () => {
    const clusters = await Promise.all([1, 2, 3].map(() => clusterForTest({ topics: { orders: 1 } })));
    await Promise.all(clusters.map(({ produce }, at) => produce('orders', [{ value: `${at}` }])));
    expect(await Promise.all(clusters.map((each) => valuesIn(each, 'orders')))).toEqual([['0'], ['1'], ['2']]);
  });

  test('a process ends by itself after stop(), with no handle, global or listener left', async () => {
    const script = `
      const traces = () => [Object.keys(globalThis), process.eventNames(), process.umask()].join();
      const before = traces();
      require(${JSON.stringify(TESTING_BUNDLE)}).startCluster({ topics: { orders: 1 } }).then(async (cluster) => {
        await cluster.produce('orders', [{ value: 'a' }]);
        await cluster.pause(1);
        await cluster.openConsole();
        await cluster.stop();
        const handles = process.getActiveResourcesInfo().filter((name) => name !== 'PipeWrap');
        console.log(JSON.stringify({ handles, isUnchanged: traces() === before }));
      });`;
    const { stdout, stderr } = await promisify(execFile)(process.execPath, ['-e', script]);
    expect([JSON.parse(stdout), stderr]).toEqual([{ handles: [], isUnchanged: true }, '']);
  });

  test('stop() ends waits and later calls, and may be called twice', async () => {
    const cluster = await startBroker();
    const fault = await cluster.pause(1);
    const wait = expect(cluster.waitForRecords('orders', 1, { timeout: '1h' })).rejects.toThrow('was stopped');
    await Promise.all([cluster.stop(), cluster[Symbol.asyncDispose](), fault.end(), wait]);
    await expect(cluster.records('orders')).rejects.toThrow('records: The cluster was stopped');
  });

  test('fake timers do not hang it', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const cluster = await clusterForTest({ topics: { orders: 1 } });
    await cluster.kill(await cluster.leader('orders'));
    await cluster.produce('orders', [{ value: 'a' }]);
    await expect(cluster.waitForRecords('orders', 2, { timeout: 50 })).rejects.toThrow('Gave up after 50 ms');
  });

  test('a directory keeps the records for the next start, and serves one cluster at a time', async () => {
    const options = { directory: temporaryDirectory(), topics: { orders: 2 } };
    const first = await clusterForTest(options);
    await first.produce('orders', [{ value: 'a' }]);
    await expect(startCluster(options)).rejects.toThrow('in use');
    await first.stop();
    await expect(startBroker(options)).rejects.toThrow('holds a cluster of 3 brokers');
    const second = await clusterForTest(options);
    expect(await valuesIn(second, 'orders')).toEqual(['a']);
    const { brokers } = await (await connected(kafkaOf(second).admin())).describeCluster();
    expect(brokers.map(({ host, port }) => `${host}:${port}`).sort()).toEqual(second.brokers.toSorted());
  });

  test('stop() rejects if a broker has failed by itself', async () => {
    const directory = temporaryDirectory();
    const cluster = await startBroker({ directory });
    await cluster.kill(1);
    rmSync(join(directory, 'broker-1/wal'), { recursive: true });
    await expect(cluster.restart(1)).rejects.toThrow('write-ahead log is gone');
    await expect(cluster.stop()).rejects.toThrow('A broker has failed by itself');
  });

  test("broker 1's registry takes the given port, unless it is in use", async () => {
    const first = await clusterForTest({ brokers: 1 });
    const schemaRegistryPort = Number(new URL(first.schemaRegistry).port);
    await expect(startBroker({ schemaRegistryPort })).rejects.toThrow('Leave out options.schemaRegistryPort');
    await first.stop();
    await clusterForTest({ brokers: 1, schemaRegistryPort });
    expect(await (await fetch(`${first.schemaRegistry}/subjects`)).json()).toEqual([]);
  });

  test('the habits of a suite that was written for Kafka work', async () => {
    const properties = { 'transaction.state.log.min.isr': 1, 'num.io.threads': 2 };
    const cluster = await clusterForTest({ brokers: 1, topics: { orders: 1, other: 1 }, properties });
    const kafka = kafkaOf(cluster, { retry: { retries: 0 } });
    const producer = await connected(kafka.producer());
    for (let sent = 0; sent < 20; sent++)
      await producer.send({ topic: 'orders', timeout: 0, messages: [{ value: 'x' }] });

    const admin = await connected(kafka.admin());
    await admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions: [{ partition: 0, offset: '5' }] });
    await expect(admin.deleteTopics({ topics: ['other', '__consumer_offsets'] })).rejects.toThrow();
    await admin.deleteTopics({ topics: await admin.listTopics() });
    expect(await admin.listTopics()).toEqual(['__consumer_offsets', '__transaction_state']);
  });

  test('broker 1 takes the given port, unless it is in use', async () => {
    const first = await clusterForTest({ brokers: 1 });
    const port = Number(first.bootstrapServers.split(':')[1]);
    await expect(startBroker({ port })).rejects.toThrow(`Port ${port} is in use`);
    await first.stop();
    expect((await clusterForTest({ port })).brokers[0]).toBe(first.bootstrapServers);
  });

  test('users log in with each mechanism, and ACLs bind them but not the methods of the cluster', async () => {
    const password = 'a "long" pass\\wörd;]';
    const properties = { ...PATIENT, 'authorizer.class.name': AUTHORIZER, 'super.users': 'User:alice' };
    const cluster = await clusterForTest({ users: { alice: password, bob: 'b' }, properties, topics: { orders: 1 } });
    const send = async (mechanism: string, username: string, given: string) => {
      const sasl = { mechanism: mechanism as 'plain', username, password: given };
      const producer = await connected(kafkaOf(cluster, { sasl, retry: { retries: 0 } }).producer());
      await producer.send({ topic: 'orders', messages: [{ value: mechanism }] });
    };
    const mechanisms = ['plain', 'scram-sha-256', 'scram-sha-512'];
    for (const mechanism of mechanisms) await send(mechanism, 'alice', password);
    await expect(send('plain', 'alice', 'wrong')).rejects.toThrow('authentication failed');
    await expect(send('plain', 'bob', 'b')).rejects.toThrow('Not authorized');
    for (const broker of [1, 2, 3]) await cluster.kill(broker);
    for (const broker of [1, 2, 3]) await cluster.restart(broker);
    expect(await valuesIn(cluster, 'orders')).toEqual(mechanisms);
  });

  test('ACLs bind anonymous clients too', async () => {
    const cluster = await clusterForTest({ brokers: 1, properties: { 'authorizer.class.name': AUTHORIZER } });
    await cluster.produce('orders', [{ value: 'a' }]);
    const producer = await connected(kafkaOf(cluster).producer());
    await expect(producer.send({ topic: 'orders', messages: [{ value: 'b' }] })).rejects.toThrow('Not authorized');
  });

  test('the log and the console show the cluster', async () => {
    const lines: string[] = [];
    const cluster = await clusterForTest({ log: (line) => lines.push(line), topics: { orders: 1 } });
    expect(lines).toContainEqual(expect.stringMatching(/^broker 2 info: Joined the cluster/));
    const url = await cluster.openConsole();
    expect(await cluster.openConsole()).toBe(url);
    expect(await (await fetch(url)).text()).toContain('Flotilla');
    await cluster.stop();
    await expect(fetch(url)).rejects.toThrow();
  });

  test.each([
    [{ topic: { a: 1 } }, 'options.topic is unknown. Known: brokers, topics,'],
    [{ topics: ['a'] }, 'options.topics must be an object, such as { orders: 3 }, but is Array'],
    [{ topics: { a: { numPartitions: 2 } } }, 'options.topics.a.numPartitions is unknown. Known: partitions,'],
    [{ topics: { a: { replicas: 4 } } }, 'Topic a'],
    [{ topics: { a: { configs: { 'retention.m': 1 } } } }, 'retention.m'],
    [{ brokers: 0 }, 'options.brokers must be a whole number from 1 to 9, but is 0'],
    [{ properties: { 'num.partition': 1 } }, 'num.partition cannot be set; did you mean num.partitions?'],
    [{ properties: { 'num.partitions': 'many' } }, 'num.partitions=many'],
    [{ properties: { listeners: 'x' } }, 'Property listeners is set by the test cluster'],
    [{ log: true }, 'options.log must be a function'],
  ])('rejects the options %j', async (options, message) => {
    await expect(startCluster(options as never)).rejects.toThrow(message);
  });
});

describe('records and groups', () => {
  test('records come back as plain data, by partition and offset', async () => {
    const { createTopic, produce, records } = await clusterForTest({ brokers: 1 });
    await createTopic('orders', 2);
    await produce('orders', [
      { key: 'k', value: null, partition: 1, timestamp: 5 },
      { value: Uint8Array.of(255), headers: { a: 'ä' }, partition: 0, timestamp: 6 },
    ]);
    expect(await records('orders', { decode: (bytes) => bytes.toString('hex') })).toStrictEqual([
      { partition: 0, offset: 0, timestamp: 6, key: null, value: 'ff', headers: { a: 'ä' } },
      { partition: 1, offset: 0, timestamp: 5, key: 'k', value: null, headers: {} },
    ]);
    await expect(produce('orders', [{ value: {} as never }])).rejects.toThrow('records.0.value must be a string');
    await expect(produce('orders', [{ value: '', partition: 2 }])).rejects.toThrow('no partition 2');
    await expect(records('order')).rejects.toThrow('Topic order does not exist');
    await expect(createTopic('orders')).rejects.toThrow('already exists');
  });

  test('decoders are awaited, and records can be copied with all their bytes', async () => {
    const { produce, records } = await clusterForTest({ brokers: 1 });
    const record = { key: Buffer.of(255), value: Buffer.of(254), headers: { a: Buffer.of(253) } };
    const decode = async (bytes: Buffer) => bytes;
    const asBytes = { decode, decodeKey: decode, decodeHeader: decode };
    await produce('a', [record]);
    await produce('b', await records('a', asBytes));
    expect(await records('b', asBytes)).toMatchObject([record]);
  });

  test('a record that a consumer skips when it joins again stays in the lag, also after a later commit', async () => {
    const cluster = await clusterForTest({ brokers: 1, topics: { orders: 1 } });
    const { consumer } = await consume(kafkaOf(cluster), 'billing', ['orders']);
    await cluster.waitForGroup('billing');
    await consumer.disconnect();
    await cluster.produce('orders', [{ value: 'skipped' }]);
    const { values } = await consume(kafkaOf(cluster), 'billing', ['orders']);
    await cluster.waitForGroup('billing');
    const message = 'the lag is 1 record; billing skipped 1 record';
    await expect(cluster.waitForLag('billing', 0, { timeout: 500 })).rejects.toThrow(message);
    await cluster.produce('orders', [{ value: 'handled' }]);
    await cluster.waitForLag('billing', 1);
    await expect(cluster.waitForLag('billing', 0, { timeout: 500 })).rejects.toThrow(message);
    expect(values).toEqual(['handled']);
  });

  test('produce() keeps the order of its calls, and follows a topic that was created again', async () => {
    const cluster = await clusterForTest();
    await cluster.produce('orders', [{ value: 'old' }]);
    await (await connected(kafkaOf(cluster).admin())).deleteTopics({ topics: ['orders'] });
    const values = Array.from({ length: 20 }, (_, at) => `${at}`);
    await Promise.all(values.map((value) => cluster.produce('orders', [{ value }])));
    expect(await valuesIn(cluster, 'orders')).toEqual(values);
  });

  test('records larger than a WAL segment pass, and more of them than the WAL holds', async () => {
    const cluster = await clusterForTest({ topics: { big: { configs: { 'max.message.bytes': 3_000_000 } } } });
    await cluster.kill(3);
    for (let i = 0; i < 25; i++) await cluster.produce('big', [{ value: Buffer.alloc(2_000_000, i) }]);
    await cluster.restart(3);
    await cluster.kill(1);
    const stored = await cluster.records('big', { decode: (bytes) => bytes.at(-1) });
    expect(stored.map(({ value }) => value)).toEqual([...Array(25).keys()]);
  });

  test('a wait that fails says what it saw, and a signal ends it', async () => {
    const cluster = await clusterForTest({ brokers: 1 });
    const first = cluster.waitForRecords('orders', 1);
    await cluster.produce('orders', [{ value: 'a' }]);
    expect(await first).toHaveLength(1);
    const { consumer } = await consume(kafkaOf(cluster), 'billing', ['orders'], true);
    await cluster.waitForLag('billing');
    await consumer.disconnect();
    await cluster.produce('orders', [{ value: 'b' }]);
    const timeout = '500ms';
    await Promise.all([
      expect(cluster.waitForRecords('orders', 3, { timeout })).rejects.toThrow(
        '2 of 3 records in orders; billing has no members',
      ),
      expect(cluster.waitForLag('billing', 0, { timeout })).rejects.toThrow(
        'the lag is 1 record; billing has no members',
      ),
      expect(cluster.waitForLag('biling', 0, { timeout })).rejects.toThrow('neither partitions nor committed offsets'),
      expect(cluster.waitForGroup('billing', { members: 2, timeout })).rejects.toThrow('billing has 0 members, not 2'),
      expect(cluster.waitForGroup('billing', { signal: AbortSignal.timeout(1) })).rejects.toThrow('aborted'),
      expect(cluster.waitForGroup('bill', { timeout })).rejects.toThrow('no members (existing groups: billing)'),
      cluster.waitForLag('billing', 1),
      cluster.waitForGroup('billing', { members: 0 }),
    ]);
  });

  test('after waitForGroup, a consumer that starts at the end gets the next record', async () => {
    const cluster = await clusterForTest({ topics: { orders: 3 } });
    await cluster.produce(
      'orders',
      [0, 1, 2].map((partition) => ({ partition, value: 'old' })),
    );
    for (const group of ['billing', 'shipping', 'audit']) {
      const consuming = consume(kafkaOf(cluster), group, ['orders']);
      await cluster.waitForGroup(group);
      await cluster.produce('orders', [{ value: group }]);
      await cluster.waitForLag(group);
      expect((await consuming).values).toEqual([group]);
    }
  });

  test('a kafkajs consumer waits neither for its fetch nor for idle fetchers', async () => {
    const cluster = await clusterForTest({ topics: { orders: 1 } });
    const consumer = await connected(kafkaOf(cluster).consumer({ groupId: 'billing', maxWaitTimeInMs: 3_600_000 }));
    await consumer.subscribe({ topic: 'orders' });
    await consumer.run({ eachMessage: async () => {} });
    await cluster.waitForGroup('billing');
    await consumer.disconnect();
    await cluster.waitForGroup('billing', { members: 0 });
  });

  test('the socket factory takes a producer and a consumer away from a paused coordinator', async () => {
    const cluster = await clusterForTest({ topics: { orders: 3 } });
    const client = (clientId: string) =>
      kafkaOf(cluster, { clientId, socketFactory: createSocketFactory({ silenceMs: 1_000 }) });
    const { values } = await consume(client('consumer'), 'billing', ['orders'], true);
    const producer = await connected(client('producer').producer());
    await producer.send({ topic: 'orders', messages: [{ value: 'a' }] });
    await cluster.waitForLag('billing');
    await cluster.pause(await cluster.coordinator('billing'));
    await Promise.all([
      producer.send({ topic: 'orders', messages: [{ value: 'b' }] }),
      cluster.waitForRecords('orders', 2, { timeout: '10s' }),
    ]);
    await cluster.waitForLag('billing', 0, { timeout: '10s' });
    expect(values).toContain('b');
  });

  test('markers and aborted records are neither records nor lag', async () => {
    const cluster = await clusterForTest({ brokers: 1, topics: { orders: 1 } });
    const producer = await connected(kafkaOf(cluster).producer({ transactionalId: 't' }));
    for (const value of ['commit', 'abort'] as const) {
      const transaction = await producer.transaction();
      await transaction.send({ topic: 'orders', messages: [{ value }] });
      await transaction[value]();
    }
    await commitOffset(cluster, 'billing', 'orders', 1);
    await cluster.waitForLag('billing');
    expect(await valuesIn(cluster, 'orders')).toEqual(['commit']);
    expect(await cluster.records('orders', { uncommitted: true })).toMatchObject([{ offset: 0 }, { offset: 2 }]);
  });

  test('members keep their ids in a rebalance, and one whose session expired gets a new id', async () => {
    const cluster = await clusterForTest({ topics: { orders: 2 } });
    await expect(cluster.rebalance('billing')).rejects.toThrow('billing has no members');
    const a = await consume(kafkaOf(cluster, { clientId: 'a' }), 'billing', ['orders']);
    const b = await consume(kafkaOf(cluster, { clientId: 'b' }), 'billing', ['orders']);
    await cluster.waitForGroup('billing', { members: 2 });
    await cluster.rebalance('billing');
    await cluster.waitForGroup('billing', { members: 2 });
    expect(b.memberIds).toEqual([b.memberIds[0], b.memberIds[0]]);
    await expect(cluster.expireSession('billing', 'c')).rejects.toThrow('only a, b');
    await cluster.expireSession('billing', 'b');
    await cluster.waitForGroup('billing', { members: 2 });
    expect([a, b].map(({ memberIds }) => new Set(memberIds).size)).toEqual([1, 2]);
  });
});

const AUTHORIZER = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';

function temporaryDirectory() {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla testing-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

test.each([
  [false, 1],
  [true, 3],
])(
  'with productionRouting: %s, a kafkajs consumer gets its records from %i of three brokers',
  async (productionRouting, count) => {
    const cluster = await clusterForTest({ productionRouting, topics: { orders: 3 }, properties: PATIENT });
    const consumer = await connected(kafkaOf(cluster).consumer({ groupId: 'billing', maxWaitTimeInMs: 200 }));
    const asked = new Set<string>();
    consumer.on(consumer.events.REQUEST, ({ payload }) => payload.apiName === 'Fetch' && asked.add(payload.broker));
    const values: string[] = [];
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void values.push(`${message.value}`) });
    await expect.poll(() => asked.size, { timeout: 30_000 }).toBe(count);
    await cluster.produce(
      'orders',
      [0, 1, 2].map((partition) => ({ partition, value: `${partition}` })),
    );
    await cluster.waitForLag('billing', 0, { timeout: '30s' });
    expect([values.sort(), asked.size]).toEqual([['0', '1', '2'], count]);
  },
);
