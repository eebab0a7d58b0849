import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Kafka, logLevel } from 'kafkajs';
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest';
import { PageSession, type RunningCommand } from '../support/page-session.ts';
import { ScriptCluster } from '../support/script-cluster.ts';
import { startKafka } from './start-kafka.ts';

const SLOWLY = { timeout: 200_000, interval: 3_000 };
/** The page waits for a line that Kafka's own script logs by default, and ours does not. */
const LOG_OFFSET_RESETS = '-Dorg.slf4j.simpleLogger.log.org.apache.kafka.clients.consumer.internals=info';

function startMirror(page: PageSession, file: string): RunningCommand {
  const mirror = page.next(file).start();
  onTestFailed(() => console.error(mirror.output().slice(-6_000)));
  return mirror;
}

async function consumeAsBilling(server: string, count: number): Promise<string[]> {
  const options = `--bootstrap-server ${server} --topic orders --group billing --from-beginning --max-messages ${count}`;
  const consumer = 'org.apache.kafka.tools.consumer.ConsoleConsumer';
  const { stdout } = await promisify(execFile)('kafka-class', [consumer, ...options.split(' ')], {
    timeout: SLOWLY.timeout,
  });
  return stdout.match(/^order-\d+$/gm) ?? [];
}

async function deleteOldest(server: string, count: number): Promise<void> {
  const admin = new Kafka({ brokers: [server], logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  // kafkajs cannot delete records before it has loaded the topic's metadata.
  await admin.fetchTopicOffsets('orders');
  await admin.deleteTopicRecords({ topic: 'orders', partitions: [{ partition: 0, offset: `${count}` }] });
  await admin.disconnect();
}

test('migration.md moves records, configs and a lagging group from Kafka, and back', { timeout: 900_000 }, async () => {
  vi.stubEnv('JDK_JAVA_OPTIONS', LOG_OFFSET_RESETS);
  const cluster = await ScriptCluster.create();
  onTestFinished(() => cluster.close());
  await cluster.command('start', '--no-console');
  const flotilla = cluster.bootstrap[0]!;
  const kafka = await startKafka();
  const page = new PageSession('migration.md', cluster, (text) =>
    text
      .replaceAll('kafka-1:9092', kafka)
      .replaceAll('flotilla-1:9092', flotilla)
      .replaceAll('.replication.factor = 3', '.replication.factor = 1'),
  );

  const run = async (server: string, command: string, input?: string): Promise<string> => {
    const { code, stdout, stderr } = await cluster.flotilla(
      [...command.split(' '), '--bootstrap-server', server],
      input,
    );
    expect(code, stderr).toBe(0);
    return stdout;
  };
  let orders = 0;
  const produce = async (server: string, count: number): Promise<string[]> => {
    const sent = Array.from({ length: 2 * count }, () => `order-${orders++}`);
    for (const partition of [0, 1]) {
      const lines = sent.slice(partition * count, (partition + 1) * count).join('\n');
      await run(server, `produce orders --partition ${partition} --key ada --header from=shop`, lines);
    }
    return sent;
  };
  const expectConsumed = async (server: string, sent: readonly string[]): Promise<void> =>
    expect((await consumeAsBilling(server, sent.length)).sort()).toEqual(sent.toSorted());
  const produceAndConsume = async (server: string, count: number): Promise<void> =>
    expectConsumed(server, await produce(server, count));
  const recordsOf = async (server: string): Promise<string> => {
    const partitions = [0, 1].map((partition) => run(server, `consume orders --json --partition ${partition}`));
    return (await Promise.all(partitions)).join('');
  };

  await vi.waitFor(() => run(kafka, 'topics list'), SLOWLY);
  await run(kafka, 'topics create orders --partitions 2 --config retention.ms=86400000 --config compression.type=lz4');
  await produceAndConsume(kafka, 100);
  await deleteOldest(kafka, 50);

  const lag = await produce(kafka, 50);

  const forward = startMirror(page, 'mirror run');
  const status = page.next('mirror status');
  const words = (text: string): string[] => text.trim().split(/\s+/);
  await expect.poll(async () => words(await status.run()), SLOWLY).toEqual(words(status.shown));
  expect(await run(flotilla, 'topics describe orders')).toMatch(
    /^(?=.*retention\.ms\W+86400000)(?=.*compression\.type\W+lz4)(?=.*1,2,3)/s,
  );
  const early = expectConsumed(flotilla, lag);
  await page.next('promote --group').runAsShown();
  await early;
  await page.next('promote orders').runAsShown();
  expect(await recordsOf(flotilla)).toBe(await recordsOf(kafka));

  await run(kafka, 'produce orders --partition 0', 'order-999');
  await vi.waitUntil(() => forward.output().includes('flotilla mirror copy-late orders'), SLOWLY);
  await page.next('copy-late').runAsShown();
  await expectConsumed(flotilla, ['order-999']);
  await forward.interrupt();

  const reverse = startMirror(page, 'to-kafka');
  for (const partition of [0, 1]) {
    await vi.waitUntil(() => reverse.output().includes(`Resetting offset for partition orders-${partition}`), SLOWLY);
  }
  await produceAndConsume(flotilla, 10);
  await vi.waitFor(page.next('groups describe').runAsShown, SLOWLY);
  await reverse.interrupt();
  expect(await run(kafka, 'consume orders --partition 1 --json')).toBe(
    await run(flotilla, 'consume orders --partition 1 --json'),
  );
  await produceAndConsume(kafka, 1);
});
