/** The README's first steps on a fresh cluster whose first broker was killed. Each test builds on the one before. */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Kafka, logLevel } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parseEndpoints, withClient } from '../../src/cli/connection-options.ts';
import type { Metadata } from '../../src/client/kafka-client.ts';
import { ROOT } from '../support/build.ts';
import { ScriptCluster } from '../support/script-cluster.ts';
import { until } from '../support/until.ts';

let cluster: ScriptCluster;

beforeAll(async () => {
  cluster = await ScriptCluster.create();
  const small = ['offsets.topic.num.partitions=3', 'transaction.state.log.num.partitions=3'];
  await cluster.command('start', '--no-console', 'group.initial.rebalance.delay.ms=0', ...small);
  await cluster.command('kill', '1');
});
afterAll(() => cluster.close());

async function partitionsOf(topics: readonly string[] | null): Promise<Metadata['topics'][number]['partitions']> {
  const options = { bootstrapServer: parseEndpoints(cluster.bootstrap.join()), timeout: 60, isQuiet: true };
  const metadata = await withClient(options, (client) => client.metadata(topics));
  return metadata.topics.flatMap(({ partitions }) => partitions);
}

/** Runs the README's example as the README says, until it has printed the lines. */
async function expectExampleToPrint(file: string, expected: readonly string[]): Promise<void> {
  const readme = readFileSync(join(ROOT, 'README.md'), 'utf8');
  const section = readme.slice(readme.indexOf(`Save this as \`${file}\``));
  const [, snippet, command] = /```js\n(.*?)```\s+`node (.*?)`/s.exec(section)!;
  const flags = command!.split(' ');
  expect(flags.pop()).toBe(file);
  const code = snippet!.replace(/:(909[234])\b/g, (_, port) => `:${cluster.port + Number(port) - 9092}`);
  expect(code).toContain(cluster.bootstrap[0]);
  const child = spawn(process.execPath, [...flags, '--input-type=module', '--eval', code], { cwd: ROOT });
  onTestFinished(() => void child.kill('SIGKILL'));
  let errors = '';
  child.stderr.on('data', (text) => {
    errors += text;
  });
  const lines: string[] = [];
  for await (const line of createInterface(child.stdout)) {
    lines.push(line);
    if (expected.every((each) => lines.includes(each))) break;
  }
  expect(lines, errors).toEqual(expect.arrayContaining([...expected]));
}

describe('with the first of three brokers down', () => {
  it("the README's consumer prints its record", () => expectExampleToPrint('hello.mjs', ['first']));

  it("the README's worker prints its jobs", () => expectExampleToPrint('jobs.mjs', ['welcome', 'reminder']));

  it('the first transaction commits', async () => {
    const kafka = new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING });
    const producer = kafka.producer({ transactionalId: 'first' });
    await producer.connect();
    const transaction = await producer.transaction();
    await transaction.send({ topic: 'orders', messages: [{ value: 'second' }] });
    await transaction.commit();
    await producer.disconnect();
    await until(async () => (await cluster.flotilla(['consume', 'orders'])).stdout.includes('second'));
  });

  it('flotilla finds the others, creates a topic and adds partitions that live brokers lead', async () => {
    const [first, ...others] = cluster.bootstrap;
    expect(await cluster.flotilla(['topics', 'create', 'payments', '--partitions', '2'])).toEqual({
      stdout: 'Created payments: 2 partitions, 3 replicas each\n',
      stderr: `flotilla: ${first} is not responding (connection refused); trying ${others.join(', ')}\n`,
      code: 0,
    });
    expect(await cluster.flotilla(['topics', 'alter', 'payments', '--partitions', '4'])).toMatchObject({ code: 0 });
    const partitions = await partitionsOf(['payments']);
    expect(partitions.map(({ replicaNodes }) => replicaNodes[0]).sort()).toEqual([2, 2, 3, 3]);
    expect(partitions.map(({ offlineReplicas }) => offlineReplicas)).toEqual([[1], [1], [1], [1]]);
  });

  it('a new topic that needs three in-sync replicas rejects writes', async () => {
    await cluster.flotilla(['topics', 'create', 'strict', '--config', 'min.insync.replicas=3']);
    const { code, stderr } = await cluster.flotilla(['produce', 'strict', '--timeout', '1'], 'early\n');
    expect(stderr).toContain('NOT_ENOUGH_REPLICAS');
    expect(code).toBe(1);
  });

  it('doctor reports the broker, as clean JSON', async () => {
    const { brokers, problems } = JSON.parse((await cluster.flotilla(['doctor', '--json'])).stdout);
    expect(brokers).toEqual([2, 3]);
    expect(problems).toContainEqual(expect.objectContaining({ code: 'broker-away', broker: 1 }));
    expect(problems).not.toContainEqual(expect.objectContaining({ code: 'no-answer' }));
  });

  it('the broker gets its replicas when it returns, and the throttle that was set meanwhile', async () => {
    expect(await cluster.cli('cluster', 'throttle', '50')).toContain('Brokers 1, 2 and 3');
    await cluster.command('restart', '1');
    await until(async () => (await partitionsOf(null)).every(({ isrNodes }) => isrNodes.length === 3));
    expect(await cluster.flotilla(['produce', 'strict'], 'late\n')).toMatchObject({ code: 0, stderr: '' });
    expect(await cluster.cli('configs', 'describe', '--broker', '1')).toMatch(/throttled\.rate +broker +50000000/);
  });

  it('flotilla gets past a frozen first broker', async () => {
    await cluster.command('pause', '1');
    const { stdout, stderr } = await cluster.flotilla(['topics', 'list', '--json']);
    await cluster.command('resume', '1');
    expect(stderr).toContain(`${cluster.bootstrap[0]} is not responding (silent for 1 s); trying`);
    expect(JSON.parse(stdout)).toHaveLength(5);
  });
});
