/** The `flotilla` command against three brokers and a kafkajs consumer group. */
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

let cluster: InspectedCluster;
beforeAll(async () => {
  cluster = await InspectedCluster.start(3);
});
afterAll(() => cluster.close());

async function flotilla(...args: readonly string[]): Promise<string> {
  return (await runFlotilla(cluster, ...args, '--timeout', '20')).output;
}
const json = async (...args: readonly string[]) => JSON.parse(await flotilla(...args, '--json'));

test('topics are created, described, altered, listed and deleted', async () => {
  const create = ['topics', 'create', 'orders', '--partitions', '2', '--config', 'retention.ms=1000'];
  expect(await flotilla(...create)).toBe('Created orders: 2 partitions, 3 replicas each\n');
  await expect(flotilla(...create)).rejects.toThrow(/^Topic orders: TOPIC_ALREADY_EXISTS/);
  expect(await flotilla(...create, '--if-not-exists')).toBe('Topic orders already exists\n');
  await flotilla('topics', 'alter', 'orders', 'retention.ms=', 'segment.ms=5000', '--partitions', '3');
  await expect(flotilla('topics', 'alter', 'orders', 'segment.ms=6000', '--partitions', '2')).rejects.toThrow(
    'Nothing was changed',
  );
  expect(await json(...create, '--if-not-exists')).toEqual({ topic: 'orders', isCreated: false });
  const [topic] = await json('topics', 'describe', 'orders');
  expect(topic.configs).toEqual({ 'segment.ms': '5000' });
  expect(topic.partitions).toHaveLength(3);
  expect(topic.partitions[0].replicas.toSorted()).toEqual([1, 2, 3]);
  await expect(flotilla('topics', 'alter', 'orders')).rejects.toThrow('There is nothing to change');
  await expect(flotilla('topics', 'alter', 'orders', 'no.such=1')).rejects.toThrow(/INVALID_CONFIG.*no\.such/);
  expect(await json('topics', 'list')).toMatchObject([{ topic: 'orders', partitions: 3, leaderless: 0 }]);
  expect((await json('cluster', 'status')).brokers).toHaveLength(3);
  expect(await flotilla('cluster', 'raise')).toMatch(/^The feature level is \d+, the highest/);
  await expect(flotilla('cluster', 'unregister', '3')).rejects.toThrow(/^Broker 3: /);
  await expect(flotilla('topics', 'delete', 'orders', 'misspelt')).rejects.toThrow(/misspelt.*Nothing was deleted/);
  expect(await flotilla('topics', 'delete', 'orders')).toBe('Deleted orders\n');
  await expect(flotilla('topics', 'describe', 'orders')).rejects.toThrow('UNKNOWN_TOPIC_OR_PARTITION');
});

test('a config without effect is stored, and both the command and the log say so', async () => {
  await flotilla('topics', 'create', 'mirrored', '--config', 'flush.ms=4', '--config', 'retention.ms=-1');
  await flotilla('configs', 'set', '--topic', 'mirrored', 'segment.jitter.ms=5');
  const described = await flotilla('configs', 'describe', '--topic', 'mirrored');
  expect(described.match(/^\S+(?= has no effect\. )/gm)).toEqual(['flush.ms', 'segment.jitter.ms']);
  expect(described).toMatch(/^flush.ms +topic +4$/m);
  for (const config of ['flush.ms=4', 'segment.jitter.ms=5']) {
    expect(cluster.lines.filter((line) => line.startsWith(`Config ${config} has no effect`))).toHaveLength(1);
  }
  await expect(flotilla('configs', 'reset', '--topic', 'mirrored', 'retention.mss')).rejects.toThrow('Unknown config');
  await expect(flotilla('topics', 'alter', 'mirrored', 'retention.mss=')).rejects.toThrow('Unknown config');
  await flotilla('topics', 'delete', 'mirrored');
});

test('configs of a group are set, described and reset', async () => {
  const configs = (...args: readonly string[]) => flotilla('configs', ...args, '--group', 'billing');
  const inherited = await configs('describe');
  expect(inherited).toMatch(/^consumer.heartbeat.interval.ms +file +500$/m);
  await configs('set', 'consumer.session.timeout.ms=50000', 'streams.num.standby.replicas=1');
  const described = await configs('describe');
  expect(described).toMatch(/^consumer.session.timeout.ms +group +50000$/m);
  expect(described.match(/^\S+(?= has no effect\. )/gm)).toEqual(['streams.num.standby.replicas']);
  expect(cluster.lines).toContainEqual(expect.stringMatching(/^Config streams.num.standby.replicas=1 has no/));
  await expect(configs('set', 'consumer.session.timeout.ms=70000')).rejects.toThrow(
    /^Group billing: INVALID_CONFIG.*above group.consumer.max.session.timeout.ms=60000/,
  );
  await configs('reset', 'consumer.session.timeout.ms', 'streams.num.standby.replicas');
  expect(await configs('describe')).toBe(inherited);
});

test('clients of each listener are told the addresses of that listener', async () => {
  const addressesFrom = async (bootstrap: string): Promise<string[]> => {
    const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING });
    const admin = kafka.admin();
    await admin.connect();
    const { brokers } = await admin.describeCluster();
    await admin.disconnect();
    return brokers.map(({ host, port }) => `${host}:${port}`).sort();
  };
  expect(await addressesFrom(cluster.bootstrap[0]!)).toEqual(cluster.bootstrap.toSorted());
  expect(await addressesFrom(cluster.externalBootstrap[1]!)).toEqual(cluster.externalBootstrap.toSorted());
});

test('groups are listed, described with their lag, reset while empty, and deleted', async () => {
  await flotilla('topics', 'create', 'invoices', '--partitions', '1');
  const kafka = new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  const send = () => producer.send({ topic: 'invoices', messages: [{ value: 'a' }, { value: 'b' }, { value: 'c' }] });
  await send();
  const consumer = kafka.consumer({ groupId: 'billing' });
  await consumer.connect();
  await consumer.subscribe({ topic: 'invoices', fromBeginning: true });
  let read = 0;
  await consumer.run({ eachMessage: () => Promise.resolve(void read++) });
  await until(() => read === 3);
  await until(async () => (await json('groups', 'list'))[0].lag === 0);
  expect(await json('groups', 'list')).toEqual([
    { group: 'billing', state: 'Stable', protocol: 'consumer', type: 'classic', lag: 0 },
  ]);
  expect(await flotilla('groups', 'describe', 'billing')).toMatch(/^invoices +0 +3 +3 +0 +kafkajs-/m);
  await expect(flotilla('groups', 'delete', 'billing')).rejects.toThrow(/NON_EMPTY_GROUP.*Nothing was deleted/);
  const reset = ['groups', 'reset-offsets', 'billing', '--topic', 'invoices'];
  await expect(flotilla(...reset, '--to', 'earliest')).rejects.toThrow('has members: stop them first');
  await consumer.disconnect();
  await send();
  const position = { topic: 'invoices', partition: 0 };
  const described = await json('groups', 'describe', 'billing');
  expect(described).toMatchObject({ state: 'Empty', positions: [{ ...position, committed: 3, end: 6, lag: 3 }] });
  await flotilla(...reset, '--to', 'earliest');
  expect((await json('groups', 'describe', 'billing')).positions).toMatchObject([{ committed: 0, lag: 6 }]);
  await flotilla(...reset, '--to-datetime', '2100-01-01T00:00:00Z');
  expect((await json('groups', 'describe', 'billing')).positions).toMatchObject([{ committed: 6, lag: 0 }]);
  await expect(flotilla('groups', 'delete', 'billing', 'misspelt')).rejects.toThrow(/misspelt.*Nothing was deleted/);
  expect(await flotilla('groups', 'delete', 'billing')).toBe('Deleted billing\n');
  await expect(flotilla('groups', 'describe', 'billing')).rejects.toThrow('billing');
  await producer.disconnect();
});

test('a group gets its offsets before its first member joins', async () => {
  await flotilla('topics', 'create', 'planned', '--partitions', '1');
  await flotilla('groups', 'reset-offsets', 'newcomers', '--topic', 'planned', '--to', 'latest');
  expect((await json('groups', 'describe', 'newcomers')).positions).toMatchObject([{ topic: 'planned', committed: 0 }]);
  await flotilla('groups', 'delete', 'newcomers');
});

test('an offset reset and a group deletion are in the audit log', async () => {
  await flotilla('topics', 'create', 'audited', '--partitions', '1');
  // kafkajs commits as a member of the group, which is not audited.
  const admin = new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  await admin.setOffsets({
    groupId: 'readers-of-audited',
    topic: 'audited',
    partitions: [{ partition: 0, offset: '0' }],
  });
  await admin.disconnect();
  await flotilla('groups', 'reset-offsets', 'readers-of-audited', '--topic', 'audited', '--to', 'earliest');
  await flotilla('groups', 'delete', 'readers-of-audited');
  expect(cluster.audited.filter((line) => JSON.stringify(line).includes('readers-of-audited'))).toMatchObject([
    { what: 'offsets', moved: 'readers-of-audited' },
    { what: 'groups', deleted: ['readers-of-audited'] },
  ]);
});
