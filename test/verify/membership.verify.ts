/** Four real brokers under load: Kafka's own tools move partitions, and the cluster heals by itself. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { TOPIC } from '../chaos/workload/workload.ts';
import { flotillaProcess } from '../support/flotilla-process.ts';
import { type LoadedCluster, startLoadedCluster } from './loaded-cluster.ts';

const PATIENTLY = { timeout: 120_000, interval: 3_000 };

let loaded: LoadedCluster;
let rollback: object;

async function kafkaTool(name: string, ...args: string[]): Promise<string> {
  const server = ['--bootstrap-server', `127.0.0.1:${loaded.cluster.kafkaPort(1)}`];
  const { stdout } = await promisify(execFile)('kafka-class', [`org.apache.kafka.tools.${name}`, ...server, ...args]);
  console.log(stdout);
  return stdout;
}

const reassign = (...args: string[]) => kafkaTool('reassign.ReassignPartitionsCommand', ...args);

async function expectVerified(file: readonly string[]): Promise<void> {
  await expect.poll(() => reassign('--verify', ...file), PATIENTLY).toMatch(/(is completed\..*){4}Clearing broker/s);
}

function fileWith(content: object): string {
  const path = join(loaded.folder, 'plan.json');
  writeFileSync(path, JSON.stringify(content));
  return path;
}

const plan = (replicas: readonly number[]): string[] => [
  '--reassignment-json-file',
  fileWith({ version: 1, partitions: [{ topic: TOPIC, partition: 0, replicas }] }),
];

/** Undefined while partitions are under-replicated. */
async function replicasOn(broker: number): Promise<number | undefined> {
  const { output } = await flotillaProcess(loaded.cluster, ['cluster', 'status', '--json']);
  const status = JSON.parse(output) as { underReplicated: number; brokers: { id: number; replicas: number }[] };
  return status.underReplicated > 0 ? undefined : (status.brokers.find(({ id }) => id === broker)?.replicas ?? 0);
}

beforeAll(async () => {
  loaded = await startLoadedCluster(4, { 'auto.replace.after.ms': '15000' });
}, 300_000);
afterAll(() => loaded?.close(), 120_000);

test('kafka-reassign-partitions generates a plan, carries it out with a throttle, and verifies it', async () => {
  const topics = fileWith({ version: 1, topics: [{ topic: TOPIC }] });
  const proposal = await reassign('--generate', '--topics-to-move-json-file', topics, '--broker-list', '1,2,4');
  const file = ['--reassignment-json-file', fileWith(JSON.parse(proposal.trim().split('\n').at(-1)!))];
  const started = await reassign('--execute', '--throttle', '1000000', ...file);
  expect(started).toContain('Successfully started');
  rollback = JSON.parse(started.match(/^\{.*$/m)![0]);
  await expectVerified(file);
});

test('it lists and cancels a move to a broker without space', async () => {
  const { cluster } = loaded;
  cluster.control(3).set('freeBytes', 2 ** 20);
  onTestFinished(() => cluster.control(3).heal());
  const metrics = async () => (await cluster.http(3, '/metrics'))?.body;
  await expect.poll(metrics, PATIENTLY).toContain('code="disk-full"');
  await reassign('--execute', ...plan([1, 2, 3]));
  expect(await reassign('--list')).toContain('adding: 3. removing: 4.');
  expect(await reassign('--cancel', ...plan([1, 2, 3]))).toContain('Successfully cancelled');
});

test('it rolls back with the printed plan, which includes log directories', async () => {
  const file = ['--reassignment-json-file', fileWith(rollback)];
  expect(await reassign('--execute', ...file)).toContain('Successfully started');
  await expectVerified(file);
});

test('kafka-leader-election gives a restarted broker its partitions back', async () => {
  // Brokers do that by themselves after ten seconds, so a slow start of the tool may find nothing to do.
  const elect = async (): Promise<string> => {
    await loaded.cluster.restart(2);
    return kafkaTool('LeaderElectionCommand', '--election-type', 'preferred', '--all-topic-partitions');
  };
  await expect.poll(elect, PATIENTLY).toContain('Successfully completed leader election (PREFERRED)');
});

test("an offline broker's replicas are rebuilt, and it gets its share when it returns", async () => {
  const show = async () => console.log((await flotillaProcess(loaded.cluster, ['cluster', 'status'])).output);
  await expect.poll(() => replicasOn(2), PATIENTLY).toBeGreaterThan(3);
  await loaded.cluster.kill(2);
  await expect.poll(() => replicasOn(2), PATIENTLY).toBe(0);
  await show();
  await loaded.cluster.restart(2);
  await expect.poll(() => replicasOn(2), PATIENTLY).toBeGreaterThan(3);
  await show();
}, 300_000);

test('no acknowledged record was lost', () => loaded.expectNoViolations());
