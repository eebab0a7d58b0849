import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import kafkajs from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { builtFile } from '../../test/support/build.ts';
import { ScriptCluster } from '../../test/support/script-cluster.ts';
import { connected } from '../../test/support/testing-package.ts';
import { until } from '../../test/support/until.ts';
import { openQueue, startWorker } from './queue.ts';

const { AclOperationTypes: OPERATION, AclResourceTypes: RESOURCE } = kafkajs;
const rule = {
  principal: 'User:alice',
  host: '*',
  permissionType: kafkajs.AclPermissionTypes.ALLOW,
  resourcePatternType: kafkajs.ResourcePatternTypes.LITERAL,
};

/** Has one job, and a user alice without permissions. */
async function secureQueue() {
  const cluster = await ScriptCluster.create();
  onTestFinished(() => cluster.close());
  await cluster.command('start', '--secure', '--no-console', '--nodes', '1');
  const read = (name: string): string => readFileSync(join(cluster.directory, 'secure', name), 'utf8');
  const as = (username: string, password: string = JSON.parse(read('passwords.json'))[username]) => ({
    brokers: cluster.bootstrap.slice(0, 1),
    ssl: { ca: [read('ca.pem')] },
    sasl: { mechanism: 'scram-sha-512', username, password } as const,
  });
  const kafka = new kafkajs.Kafka({ ...as('admin'), logLevel: kafkajs.logLevel.NOTHING });
  const admin = await connected(kafka.admin());
  await (await connected(kafka.producer())).send({ topic: 'jobs', messages: [{ value: 'first' }] });
  await admin.deleteAcls({ filters: [{ ...rule, resourceType: RESOURCE.ANY, operation: OPERATION.ANY }] });
  return { cluster, admin, as };
}

test('a worker uses TLS and SASL, names each missing permission, and needs few once the group is set up', async () => {
  const { admin, as } = await secureQueue();
  const needed = [
    ['Read on topic jobs', RESOURCE.TOPIC, 'jobs', OPERATION.DESCRIBE],
    ['Read on topic jobs', RESOURCE.TOPIC, 'jobs', OPERATION.READ],
    ['DescribeConfigs on group mailer', RESOURCE.GROUP, 'mailer', OPERATION.DESCRIBE_CONFIGS],
    ['DescribeConfigs on topic dlq.jobs', RESOURCE.TOPIC, 'dlq.jobs', OPERATION.DESCRIBE_CONFIGS],
    ['Create on topic dlq.jobs', RESOURCE.TOPIC, 'dlq.jobs', OPERATION.CREATE],
    ['AlterConfigs on group mailer, to set share.auto', RESOURCE.GROUP, 'mailer', OPERATION.ALTER_CONFIGS],
    ['Read on group mailer', RESOURCE.GROUP, 'mailer', OPERATION.READ],
  ] as const;
  const acls = needed.map(([, resourceType, resourceName, operation]) => ({
    ...rule,
    resourceType,
    resourceName,
    operation,
  }));
  const values: string[] = [];
  const start = (login = as('alice')) =>
    startWorker({ ...login, topic: 'jobs', group: 'mailer', attempts: 3, deadLetterTopic: 'dlq.jobs' }, ({ value }) =>
      values.push(`${value}`),
    );

  const incomplete = Promise.all(
    ['ssl', 'sasl'].map((name) => start({ ...as('alice'), [name]: undefined }).catch(({ message }) => message)),
  );
  await expect(start(as('alice', 'wrong'))).rejects.toThrow('Authentication as alice');
  for (const [at, [permission]] of needed.entries()) {
    await expect(start()).rejects.toThrow(`The worker needs the permission ${permission}`);
    await admin.createAcls({ acl: [acls[at]!] });
  }
  await admin.deleteAcls({ filters: acls.slice(3, 6) });
  onTestFinished((await start()).stop);
  await until(() => values.includes('first'));

  await (
    await startWorker({ ...as('admin'), topic: 'jobs', group: 'mailer', deadLetterTopic: false }, () => {})
  ).stop();
  await expect(startWorker({ ...as('alice'), topic: 'jobs', group: 'mailer' }, () => {})).rejects.toThrow(
    /DescribeConfigs on topic dlq.mailer.*deadLetterTopic: false/,
  );
  expect(await incomplete).toEqual([expect.stringMatching(/option ssl$/), expect.stringMatching(/option sasl$/)]);
});

test('a worker that may not store its backoff starts, and delays its retries itself', async () => {
  const { cluster, admin, as } = await secureQueue();
  const configs = ['share.auto.offset.reset=earliest', 'share.isolation.level=read_committed'];
  const login = [
    '-b',
    cluster.bootstrap[0]!,
    '--command-config',
    join(cluster.directory, 'secure', 'admin.properties'),
  ];
  const set = spawnSync(builtFile('flotilla.cjs'), ['configs', 'set', '--group', 'mailer', ...configs, ...login]);
  expect(set.status).toBe(0);
  const acl = [
    { ...rule, resourceType: RESOURCE.TOPIC, resourceName: 'jobs', operation: OPERATION.READ },
    { ...rule, resourceType: RESOURCE.GROUP, resourceName: 'mailer', operation: OPERATION.READ },
    { ...rule, resourceType: RESOURCE.GROUP, resourceName: 'mailer', operation: OPERATION.DESCRIBE_CONFIGS },
  ];
  await admin.createAcls({ acl });
  const times: number[] = [];
  const options = { ...as('alice'), topic: 'jobs', group: 'mailer', deadLetterTopic: false as const, onError() {} };
  const worker = await startWorker(options, () => times.push(Date.now()) > 1 || Promise.reject(new Error('Down')));
  onTestFinished(worker.stop);
  await until(() => times.length === 2);
  expect(times[1]! - times[0]!).toBeGreaterThanOrEqual(1000);
});

test('a queue needs only Write, DescribeConfigs for delays, and names what its calls about a group need', async () => {
  const { admin, as } = await secureQueue();
  const allow = (operation: number) =>
    admin.createAcls({ acl: [{ ...rule, resourceType: RESOURCE.TOPIC, resourceName: 'later', operation }] });
  const open = (user: string) => openQueue({ ...as(user), topic: 'later' });
  await expect(open('alice')).rejects.toThrow('The queue needs the permission Write on topic later');
  await allow(OPERATION.WRITE);
  await expect(open('alice')).rejects.toThrow('The queue needs the permission Create on topic later');
  await (await open('admin')).close();
  const { add, counts, close, ...queue } = await open('alice');
  const pause = (group: string) => queue.pause(group, { allowUnknownGroup: true });
  onTestFinished(close);
  await add([{ value: 'first' }, { value: 'second' }]);
  await expect(add({ value: 'third', delayMs: 1000 })).rejects.toThrow('DescribeConfigs on topic later');
  await allow(OPERATION.DESCRIBE_CONFIGS);
  await add({ id: 'third', value: 'third', delayMs: 3_600_000 });
  await expect(queue.get('third')).rejects.toThrow('The queue needs the permission Read on topic later');
  expect(await queue.cancel('other')).toBe('not-found');

  for (const [call, permission, resourceType, resourceName, operation] of [
    [counts, 'Describe on group mailer', RESOURCE.GROUP, 'mailer', OPERATION.DESCRIBE],
    [counts, 'DescribeConfigs on group mailer', RESOURCE.GROUP, 'mailer', OPERATION.DESCRIBE_CONFIGS],
    [counts, 'Read on topic later', RESOURCE.TOPIC, 'later', OPERATION.READ],
    [pause, 'AlterConfigs on group mailer', RESOURCE.GROUP, 'mailer', OPERATION.ALTER_CONFIGS],
  ] as const) {
    await expect(call('mailer')).rejects.toThrow(`The queue needs the permission ${permission}`);
    await admin.createAcls({ acl: [{ ...rule, resourceType, resourceName, operation }] });
  }
  await pause('mailer');
  expect(await counts('mailer')).toMatchObject({ waiting: 2, scheduled: 1, isPaused: true });
  expect(await queue.get('third', { group: 'mailer' })).toMatchObject({ state: 'scheduled' });
  await expect(queue.get('third', { group: 'other' })).rejects.toThrow('Describe on group other');
  await admin.deleteAcls({
    filters: [{ ...rule, resourceType: RESOURCE.TOPIC, resourceName: 'later', operation: OPERATION.WRITE }],
  });
  await expect(queue.cancel('third')).rejects.toThrow('The queue needs the permission Write on topic later');
});

test('sending dead letters again needs each permission of the manual, and a denied run skips no letter', async () => {
  const { cluster, admin, as } = await secureQueue();
  const options = { ...as('admin'), topic: 'jobs', group: 'mailer', attempts: 2, deadLetterTopic: 'dlq.jobs' };
  const worker = await startWorker({ ...options, backoffMs: 0, onError() {} }, () =>
    Promise.reject(new Error('No mail today')),
  );
  const recordsIn = async (topic: string) =>
    (await admin.fetchTopicOffsets(topic)).reduce((sum, { high }) => sum + Number(high), 0);
  await until(async () => (await recordsIn('dlq.jobs')) === 1);
  await worker.stop();
  const offset = `${await recordsIn('jobs')}`;
  await admin.deleteTopicRecords({ topic: 'jobs', partitions: [{ partition: 0, offset }] });
  const acl = [
    { resourceType: RESOURCE.GROUP, resourceName: 'mailer', operation: OPERATION.READ },
    { resourceType: RESOURCE.GROUP, resourceName: 'mailer', operation: OPERATION.DESCRIBE_CONFIGS },
    { resourceType: RESOURCE.GROUP, resourceName: 'mailer.resent-dead-letters', operation: OPERATION.DESCRIBE },
    { resourceType: RESOURCE.TOPIC, resourceName: 'jobs', operation: OPERATION.READ },
    { resourceType: RESOURCE.TOPIC, resourceName: 'dlq.jobs', operation: OPERATION.READ },
    { resourceType: RESOURCE.TOPIC, resourceName: 'jobs', operation: OPERATION.WRITE },
  ].map((each) => ({ ...rule, ...each }));
  const login = [
    '--bootstrap-server',
    cluster.bootstrap[0]!,
    '--command-config',
    join(cluster.directory, 'secure', 'alice.properties'),
  ];
  const resend = () =>
    spawnSync(builtFile('flotilla.cjs'), ['groups', 'resend', 'mailer', '--execute', ...login], { encoding: 'utf8' });

  await admin.createAcls({ acl });
  for (const missing of acl) {
    await admin.deleteAcls({ filters: [missing] });
    expect(resend()).toMatchObject({ status: 1, stderr: expect.stringContaining(missing.resourceName) });
    await admin.createAcls({ acl: [missing] });
  }
  expect(await recordsIn('jobs')).toBe(1);
  expect(resend().status).toBe(0);
  expect(await recordsIn('jobs')).toBe(2);
});
