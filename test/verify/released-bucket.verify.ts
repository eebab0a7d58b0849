/** A bucket of the last release without lists is migrated under load. Then old and new recovery points are restored. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { HIGHEST_FEATURE_LEVEL } from '../../src/std/feature-level.ts';
import { withFewThreads } from '../support/broker-process.ts';
import { build, builtFile, ROOT } from '../support/build.ts';
import { ProcessCluster } from '../support/process-cluster.ts';

const TOPIC = 'events';
const PARTITIONS = [0, 1, 2];
const RELEASED_OBJECTS = 1_500;
const PATIENTLY = { timeout: 240_000, interval: 500 };
const textOf = (partition: number, offset: number): string => `${partition} ${offset} `.padEnd(200, '.');
const programIn = (root: string) => withFewThreads([process.execPath, builtFile('flotilla-broker.cjs', root)]);
const clientOf = ({ bootstrap }: ProcessCluster) => new Kafka({ brokers: bootstrap, logLevel: logLevel.NOTHING });

test('a released bucket moves into lists under load and kills, and every record is restored', async () => {
  build();
  const released = mkdtempSync(join(tmpdir(), 'flotilla-released-'));
  onTestFinished(() => rmSync(released, { recursive: true }));
  const tarball = execFileSync('release-7f6b73d3', { encoding: 'utf8' }).trim();
  execFileSync('tar', ['-xzf', tarball, '-C', released, '--strip-components=1']);
  execFileSync('npm', ['install', '--omit=dev', '--ignore-scripts', '--loglevel=error'], { cwd: released });
  const bucket = join(released, 'bucket');
  mkdirSync(bucket);
  const keysWith = (part: string): string[] =>
    readdirSync(bucket, { recursive: true, encoding: 'utf8' }).filter((key) => key.includes(part));
  const pointBytes = (): number => statSync(join(bucket, keysWith('/points/0').sort().at(-1)!)).size;
  const properties = {
    'remote.storage.url': `file://${bucket}`,
    'remote.log.manager.task.interval.ms': 100,
    'log.retention.check.interval.ms': 500,
    'backup.interval.ms': 1_000,
  };
  const cluster = await ProcessCluster.create({ program: programIn(ROOT), properties: () => properties });
  onTestFinished(() => cluster.close());
  for (const id of cluster.ids) cluster.spawn(id, {}, programIn(released));
  await cluster.untilReady();
  const configs = ['remote.storage.enable=true', 'local.retention.ms=1', 'segment.bytes=100'];
  await cluster.cli('topics', 'create', TOPIC, '--partitions', '3', ...configs.flatMap((each) => ['--config', each]));
  const load = startLoad(cluster);
  await expect.poll(() => keysWith('/tier/').length, PATIENTLY).toBeGreaterThan(RELEASED_OBJECTS);
  const oldCount = load.acknowledged;
  const oldPoint: number = JSON.parse(await cluster.cli('backup', 'now', '--json')).point.number;
  const oldBytes = pointBytes();

  await cluster.endAll('SIGTERM');
  expect(keysWith('/list')).toEqual([]);
  await cluster.start();
  await expect.poll(() => cluster.cli('cluster', 'raise'), PATIENTLY).toContain(`${HIGHEST_FEATURE_LEVEL}`);
  for (const id of cluster.ids) {
    await cluster.broker(id).end('SIGKILL');
    await cluster.start([id]);
  }
  const wanted = load.acknowledged + 100;
  await expect.poll(() => load.acknowledged, PATIENTLY).toBeGreaterThan(wanted);
  await load.stop();
  await cluster.cli('backup', 'now');
  expect(PARTITIONS.filter((partition) => keysWith(`/${partition}/lists/`).length === 0)).toEqual([]);
  expect(pointBytes()).toBeLessThan(oldBytes / 20);
  expect(await cluster.cli('backup', 'verify', '--deep')).toContain('intact');
  await expectRecords(cluster, TOPIC, load.acknowledged);
  await cluster.endAll('SIGKILL');

  const restored = await ProcessCluster.create({ program: programIn(ROOT) });
  onTestFinished(() => restored.close());
  await restored.start();
  await restored.cli('restore', '--from', `file://${bucket}`);
  await restored.cli(
    'restore',
    '--from',
    `file://${bucket}`,
    '--topic',
    TOPIC,
    '--as',
    'old',
    '--point',
    `${oldPoint}`,
  );
  await expectRecords(restored, TOPIC, load.acknowledged);
  await expectRecords(restored, 'old', oldCount);
  console.log(
    `${PARTITIONS.length * load.acknowledged} records; points went from ${oldBytes} to ${pointBytes()} bytes`,
  );
}, 600_000);

function startLoad(cluster: ProcessCluster) {
  const producer = clientOf(cluster).producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
  let isWanted = true;
  const load = {
    acknowledged: 0,
    stop(): Promise<void> {
      isWanted = false;
      return ended;
    },
  };
  const ended = producer.connect().then(async () => {
    for (; isWanted; load.acknowledged++) {
      const messages = PARTITIONS.map((partition) => ({ partition, value: textOf(partition, load.acknowledged) }));
      await producer.send({ topic: TOPIC, messages });
      await sleep(20);
    }
    await producer.disconnect();
  });
  return load;
}

/** Compares the first `count` records of each partition. */
async function expectRecords(cluster: ProcessCluster, topic: string, count: number): Promise<void> {
  const consumer = clientOf(cluster).consumer({ groupId: `${topic}-${cluster.port}`, maxWaitTimeInMs: 100 });
  const read: string[][] = PARTITIONS.map(() => []);
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({
    autoCommit: false,
    eachMessage: async ({ partition, message }) => void read[partition]!.push(`${message.value}`),
  });
  await expect.poll(() => Math.min(...read.map(({ length }) => length)), PATIENTLY).toBeGreaterThanOrEqual(count);
  await consumer.disconnect();
  expect(read).toEqual(read.map((values, partition) => values.map((_, offset) => textOf(partition, offset))));
}
