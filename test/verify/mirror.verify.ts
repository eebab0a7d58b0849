/** A real Kafka is moved under load, while the mirror and the brokers on both sides are killed. */
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { CompressionTypes, Kafka, logLevel } from 'kafkajs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { builtFile } from '../support/build.ts';
import { ScriptCluster } from '../support/script-cluster.ts';
import { connected } from '../support/testing-package.ts';
import { RunningProgram } from './running-program.ts';
import { startKafkaBroker } from './start-kafka.ts';

const SLOWLY = { timeout: 200_000, interval: 1000 };
const TOPICS = ['payments', 'accounts', 'clicks'];

function kafkaAt(brokers: string[]) {
  return new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { maxRetryTime: 1000, retries: 50 } });
}

/** Writes until it is stopped. A third of the transactions are aborted. */
function startLoad(kafka: Kafka) {
  let [count, isOver] = [0, false];
  const messages = (keys: number) =>
    Array.from({ length: 20 }, () => ({
      key: `key-${count % keys}`,
      value: `value-${count++}`,
      headers: { at: `${count}` },
    }));
  async function write() {
    const producer = kafka.producer({ transactionalId: 'shop', maxInFlightRequests: 1 });
    try {
      await producer.connect();
      while (!isOver) {
        const transaction = await producer.transaction();
        await transaction.send({ topic: 'payments', messages: messages(1000), compression: CompressionTypes.GZIP });
        await transaction.send({ topic: 'accounts', messages: messages(30) });
        await (count % 3 === 0 ? transaction.abort() : transaction.commit());
        await sleep(20);
      }
    } catch {
      await write();
    } finally {
      await producer.disconnect();
    }
  }
  const ended = write();
  const stop = () => {
    isOver = true;
    return ended;
  };
  onTestFinished(stop);
  return { stop, until: (more: number, from = count) => vi.waitUntil(() => count >= from + more, SLOWLY) };
}

async function readWithJava(server: string, count: number) {
  const options = `--bootstrap-server ${server} --topic payments --group nightly --from-beginning --max-messages ${count} --isolation-level read_committed`;
  const words = ['org.apache.kafka.tools.consumer.ConsoleConsumer', ...options.split(' ')];
  const { stdout } = await promisify(execFile)('kafka-class', words, { timeout: SLOWLY.timeout, maxBuffer: 2 ** 26 });
  return stdout.match(/^value-\d+$/gm) ?? [];
}

async function readWithKafkajs(kafka: Kafka, seen: string[]) {
  const consumer = await connected(kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 }));
  await consumer.subscribe({ topic: 'payments', fromBeginning: true });
  void consumer.run({ eachMessage: async ({ message }) => void seen.push(`${message.value}`) });
  return consumer;
}

test('transactional, compacted and expired topics keep their offsets, and groups go on', {
  timeout: 900_000,
}, async () => {
  const cluster = await ScriptCluster.create();
  onTestFinished(() => cluster.close());
  await cluster.command('start', '--no-console');
  const flotilla = cluster.bootstrap.join();
  const source = await startKafkaBroker(
    'log.retention.check.interval.ms=500',
    'log.initial.task.delay.ms=0',
    'log.cleaner.backoff.ms=500',
    'log.retention.hours=100',
  );
  const run = async (server: string, command: string, input?: string) => {
    const { code, stdout, stderr } = await cluster.flotilla([...command.split(' '), '-b', server], input);
    expect(code, stderr).toBe(0);
    return stdout;
  };
  const recordsOf = async (server: string, topic: string) => {
    const lines = (await run(server, `consume ${topic} --json --isolation read_committed`)).split('\n').filter(Boolean);
    return lines.map((line) => JSON.parse(line)).sort((a, b) => a.partition - b.partition || a.offset - b.offset);
  };
  const kafka = kafkaAt([source.address]);
  await vi.waitFor(() => run(source.address, 'topics list'), SLOWLY);
  await run(source.address, 'topics create payments --partitions 3');
  await run(
    source.address,
    'topics create accounts --partitions 2 --config cleanup.policy=compact --config segment.ms=500 --config min.cleanable.dirty.ratio=0.01',
  );
  await run(source.address, 'topics create clicks --config retention.ms=1000');
  await run(source.address, 'produce clicks', 'a\nb\nc');
  const load = startLoad(kafka);
  await load.until(4000);
  await expect.poll(() => recordsOf(source.address, 'clicks'), SLOWLY).toEqual([]);
  const nightly = await readWithJava(source.address, 100);

  const words = [
    builtFile('flotilla.cjs'),
    ...`mirror run --from ${source.address} --topics ${TOPICS.join('|')} -b ${flotilla}`.split(' '),
  ];
  let mirror = new RunningProgram('node', words);
  for (const victim of ['1', 'kafka', '2', '3']) {
    await load.until(2000);
    await (victim === 'kafka' ? source.crash() : cluster.command('kill', victim));
    await load.until(2000);
    await mirror.kill();
    mirror = new RunningProgram('node', words);
    if (victim !== 'kafka') await cluster.command('restart', victim);
  }

  const billing: string[] = [];
  const before = await readWithKafkajs(kafka, billing);
  await vi.waitUntil(() => billing.length > 500, SLOWLY);
  await expect
    .poll(() => cluster.flotilla(['mirror', 'status', '-b', flotilla]).then(({ stdout }) => stdout), SLOWLY)
    .toMatch(/billing +following/);
  await readWithKafkajs(kafkaAt(cluster.bootstrap), billing);
  await before.disconnect();
  for (const group of ['billing', 'nightly']) await run(flotilla, `mirror promote --group ${group}`);
  await load.until(1000);
  await load.stop();
  await run(flotilla, `mirror promote ${TOPICS.join(' ')}`);

  const payments = await recordsOf(source.address, 'payments');
  expect(await recordsOf(flotilla, 'payments')).toEqual(payments);
  const values = payments.map(({ value }) => value).sort();
  await expect.poll(() => billing.toSorted(), SLOWLY).toEqual(values);
  expect([...nightly, ...(await readWithJava(cluster.bootstrap[0]!, values.length - 100))].sort()).toEqual(values);
  const latest = async (server: string) =>
    new Map((await recordsOf(server, 'accounts')).map((record) => [record.key, record]));
  expect(await latest(flotilla)).toEqual(await latest(source.address));
  expect((await recordsOf(source.address, 'accounts')).length).toBeLessThan(payments.length / 2);
  await run(flotilla, 'topics alter clicks retention.ms=-1');
  await run(flotilla, 'produce clicks', 'd');
  expect(await recordsOf(flotilla, 'clicks')).toMatchObject([{ offset: 3, value: 'd' }]);
  console.log(`Moved ${payments.length} payments`);
});
