/** The image's stand-ins for Kafka's tools. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { build, builtFile } from '../support/build.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';

const TOOLS = ['topics', 'configs', 'broker-api-versions', 'cluster'];
const folder = mkdtempSync(join(tmpdir(), 'flotilla-tools-'));
let cluster: InspectedCluster;

beforeAll(async () => {
  build();
  for (const tool of TOOLS) symlinkSync(builtFile('flotilla.cjs'), join(folder, `kafka-${tool}.sh`));
  cluster = await InspectedCluster.start(1);
});
afterAll(async () => {
  await cluster.close();
  rmSync(folder, { recursive: true });
});

async function kafka(line: string) {
  const [tool, ...words] = line.split(' ');
  const server = `--bootstrap-server=PLAINTEXT://${cluster.bootstrap[0]}`;
  return (await promisify(execFile)(process.execPath, [join(folder, `kafka-${tool}.sh`), ...words, server])).stdout;
}

test('topics are created, grown and deleted, also with shortened options', async () => {
  const create = 'topics --create --topic a --partition 2 -replication-factor 1 --config cleanup.policy=compact';
  expect(await kafka(create)).toBe('Created topic a.\n');
  expect(await kafka(`${create} --if-not-exists`)).toBe('');
  await expect(kafka(create)).rejects.toThrow('TOPIC_ALREADY_EXISTS');
  await kafka('topics --create --topic ab');
  await kafka('topics --alter --topic a --partitions 3');
  expect(await kafka('topics --describe --topic a')).toMatch(
    /^Topic: a\tTopicId: \S{22}\tPartitionCount: 3\tReplicationFactor: 1\tConfigs: \S*cleanup.policy=compact\S*\n(\tTopic: a\t.*Leader: 1.*\n){3}$/,
  );
  await kafka('topics --delete --topic a');
  expect(await kafka('topics --list --topic a.*')).toBe('ab\n');
  await expect(kafka('topics --describe --topic a')).rejects.toThrow('does not exist');
});

test('configs and SCRAM users are set and removed', async () => {
  await kafka('topics --create --topic c');
  await kafka(
    'configs --alter --entity-type topics --entity-name c --add-config retention.ms=5,cleanup.policy=[compact,delete]',
  );
  await kafka('configs --alter --topic c --delete-config retention.ms');
  const described = await kafka('configs --describe --topic c');
  expect(described).toContain('  cleanup.policy=compact,delete ');
  expect(described).not.toContain('retention.ms');
  await kafka(
    'configs --alter --user u --add-config SCRAM-SHA-256=[iterations=8192,password=a],SCRAM-SHA-512=[password=b]',
  );
  await kafka('configs --alter --user u --delete-config SCRAM-SHA-512');
  expect(await kafka('configs --describe --entity-type users')).toMatch(/'u' are SCRAM-SHA-256=iterations=8192\n$/);
});

test('the health checks ask the cluster', async () => {
  expect(await kafka('broker-api-versions')).toMatch(/\(id: 1 rack: null.*\n\tProduce\(0\): 0 to \d+,/);
  expect(await kafka('cluster cluster-id')).toMatch(/^Cluster ID: \S{22}\n$/);
});

test.each([
  ['topics --list --under-replicated-partitions', 'unknown option'],
  ['topics --list --partitions 3', '--partitions cannot be used with --list'],
  ['topics --list --delete --topic c', '--delete cannot be used with --list'],
  ['topics --delete', '--topic is required'],
  ['configs --alter --user u --add-config producer_byte_rate=1', "Kafka's own"],
  ['configs --describe --topic c --entity-name d', 'one entity'],
  ['configs --describe --entity-type users --entity-type topics', 'one entity'],
])('%s is an error', async (line, message) => {
  await expect(kafka(line)).rejects.toThrow(message);
});
