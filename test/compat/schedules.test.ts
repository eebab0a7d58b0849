/** Schedules in the command line, the metrics, doctor and the authorizer. The simulation has the faults. */
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { createClient, parseEndpoints, withClient } from '../../src/cli/connection-options.ts';
import { runSchedule } from '../../src/client/admin/schedules.ts';
import { TIMED_OUT } from '../../src/client/connection.ts';
import { OPERATION, RESOURCE_TYPE } from '../../src/kafka-protocol/acl-codes.ts';
import { createAclsApi } from '../../src/kafka-protocol/messages/create-acls.ts';
import { SCHEDULE_ACTION } from '../../src/kafka-protocol/schedules-api.ts';
import { openQueue } from '../../src/queue/queue.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { flotillaJson, runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

let cluster: InspectedCluster;

beforeAll(async () => {
  cluster = await InspectedCluster.start(1, {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true,
  });
});
afterAll(() => cluster.close());

async function open(topic: string) {
  const queue = await openQueue({ brokers: cluster.bootstrap, topic });
  onTestFinished(queue.close);
  return queue;
}

const flotilla = async (...words: string[]) => (await runFlotilla(cluster, ...words)).output;
const allow = (topic: string, operation: number) =>
  withClient({ bootstrapServer: [{ host: '127.0.0.1', port: cluster.kafkaPort(1) }], timeout: 30 }, (client) => {
    const resource = { resourceType: RESOURCE_TYPE.topic, resourceName: topic, resourcePatternType: 3 };
    const creations = [{ ...resource, principal: 'User:ANONYMOUS', host: '*', operation, permissionType: 3 }];
    return client.ask({ api: createAclsApi, body: { creations } });
  });

test('an operator sees schedules and their ticks, and deletes them', async () => {
  const queue = await open('reports');
  await queue.setSchedule({ id: 'often', everyMs: 1000 });
  await queue.setSchedule({ id: 'night\u001b[2J', cron: '0 30 2 1 1 * 2200', timeZone: 'Europe/Berlin' });
  const ticks = async () => [...(await cluster.metric(1, 'schedule_ticks_total')).values()];
  await until(async () => (await ticks())[1]! > 0);
  expect((await ticks())[0]).toBe(1);

  const listed = await flotilla('schedules', 'list', 'reports');
  expect(listed).toMatch(/0 30 2 1 1 \* 2200 \(Europe\/Berlin\) +normal +2(199-12-31|200-01-01) \d\d:\d\d:00 +- +-\n/);
  expect(listed).toMatch(/often +every 1 s .* offset 0, not started/);
  expect(listed).not.toContain('\u001b');
  await expect(flotilla('schedules', 'delete', 'reports', 'often', 'oftn', '--yes')).rejects.toThrow(
    'no schedule oftn',
  );
  await flotilla('schedules', 'delete', 'reports', 'often', '--yes');
  expect(await flotillaJson(cluster, 'schedules', 'list', 'reports')).toMatchObject([
    { everyMs: null, lastOffset: null },
  ]);
});

test('an operator runs a schedule between its ticks, but adds no second job while the first waits', async () => {
  const queue = await open('exports');
  const { nextAt } = await queue.setSchedule({ id: 'yearly', cron: '@yearly', priority: 'high' });
  expect(await flotilla('schedules', 'run', 'exports', 'yearly')).toBe('Added job exports-0@0.\n');
  expect(await flotilla('schedules', 'run', 'exports', 'yearly')).toMatch(/^No job was added.*exports-0@0/);
  expect(await flotillaJson(cluster, 'schedules', 'run', 'exports', 'yearly')).toMatchObject({
    offset: 0,
    isAdded: false,
  });
  await expect(flotilla('schedules', 'run', 'exports', 'daily')).rejects.toThrow('flotilla schedules list exports');
  expect(await flotilla('schedules', 'list', 'exports')).toMatch(/high( +[\d-]+ [\d:]+){2} +offset 0/);
  expect(await flotillaJson(cluster, 'schedules', 'list', 'exports')).toMatchObject([
    { priority: 'high', nextMs: nextAt!.getTime(), lastTickMs: expect.closeTo(Date.now(), -5) },
  ]);
});

test('a topic rejects schedules beyond its limit, keeps the others, and doctor says so', async () => {
  const queue = await open('crowded');
  const set = (at: number) => queue.setSchedule({ id: `${at}`, cron: '@yearly', value: Buffer.alloc(65_000) });
  await Promise.all(Array.from({ length: 64 }, (_, at) => set(at)));
  await expect(set(64)).rejects.toThrow('Remove some, or use another topic');
  await set(0);
  expect(await queue.schedules()).toHaveLength(64);
  expect(await flotilla('doctor', '--json')).toContain('schedules-at-limit');
  await queue.removeSchedule('0');
  await set(64);
});

test('listing schedules needs Read or Write, and changing them needs Write', async () => {
  const queue = await open('guarded');
  const schedule = { id: 'a', cron: '@daily' };
  await allow('guarded', OPERATION.describe);
  await expect(queue.schedules()).rejects.toThrow('needs the permission Write on topic guarded');
  await allow('guarded', OPERATION.read);
  expect(await queue.schedules()).toEqual([]);
  await expect(queue.setSchedule(schedule)).rejects.toThrow('needs the permission Write on topic guarded');
  await expect(queue.removeSchedule('a')).rejects.toThrow('needs the permission Write on topic guarded');
  await allow('guarded', OPERATION.write);
  expect(await queue.setSchedule(schedule)).toMatchObject({ ...schedule, timeZone: 'UTC' });
});

test('a run whose response is lost adds one job, and says if that remains unknown', async () => {
  const queue = await open('lost');
  for (const id of ['once', 'always']) await queue.setSchedule({ id, cron: '@yearly' });
  const client = createClient({ bootstrapServer: parseEndpoints(cluster.bootstrap.join()), timeout: 3 });
  onTestFinished(() => client.close());
  const askOnce = client.askOnce.bind(client);
  let losses = 1;
  vi.spyOn(client, 'askOnce').mockImplementation(async (endpoint, question, timeoutMs) => {
    const response = await askOnce(endpoint, question, timeoutMs);
    if ((question.body as { action?: number }).action !== SCHEDULE_ACTION.run || losses-- <= 0) return response;
    await setTimeout(timeoutMs);
    throw TIMED_OUT;
  });
  expect(await runSchedule(client, 'lost', 'once')).toMatchObject({ offset: 0, isAdded: true });
  losses = Infinity;
  await expect(runSchedule(client, 'lost', 'always')).rejects.toThrow(
    /^It is unknown whether a job was added.*schedules list lost/,
  );
  expect(await queue.add({ value: 'next' })).toMatchObject({ offset: 2 });
});

test.each([
  [
    'read',
    'Write',
    ['jobs cancel $ a --offset 0 --execute', 'jobs replace $ a --now --offset 0 --execute', 'schedules run $ s'],
  ],
  ['write', 'Read', ['jobs get $ a', 'jobs cancel $ a']],
] as const)('with only %s, the commands name the permission %s', async (granted, missing, lines) => {
  const topic = `only-${granted}`;
  const queue = await open(topic);
  await queue.add({ id: 'a', value: 'a' });
  await queue.setSchedule({ id: 's', cron: '@yearly' });
  await allow(topic, OPERATION[granted]);
  for (const line of lines)
    await expect(flotilla(...line.replace('$', topic).split(' '))).rejects.toThrow(`It needs ${missing} on the topic`);
});
