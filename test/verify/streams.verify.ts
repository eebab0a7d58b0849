/** Kafka Streams counts words and joins two streams within a window, while a broker and an instance are killed. */
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { pairsOf } from '../support/cluster-layout.ts';
import { KillableCluster, PATIENTLY } from './killable-cluster.ts';
import { repeatDuring } from './repeat-during.ts';
import { RunningProgram } from './running-program.ts';

const PARTITIONS = 2;
/** Steps between an order and its payment. Meanwhile the order is only in the join's state. */
const PAYMENT_STEPS = 4;
const cluster = new KillableCluster();

function startInstance(guarantee: string, name: string): RunningProgram {
  const settings = {
    'application.id': guarantee,
    'processing.guarantee': guarantee,
    'bootstrap.servers': cluster.bootstrap,
    'state.dir': join(cluster.directory, name),
    'commit.interval.ms': 3_000,
    // Each count is written at once, so that an instance dies with results that are not committed.
    'statestore.cache.max.bytes': 0,
    'repartition.purge.interval.ms': 2_000,
    'session.timeout.ms': 10_000,
  };
  return new RunningProgram('streams-count-and-join', pairsOf(settings));
}

test.for(['at_least_once', 'exactly_once_v2'])('%s', async (app, { annotate }) => {
  const topics = ['lines', 'counts', 'orders', 'payments', 'paid'].map((name) => `${app}-${name}`);
  await cluster.createTopics(PARTITIONS, ...topics);
  const random = new SeededRandom(1);
  const counts = new Map<string, number>();
  const paid: string[] = [];
  let orders = 0;
  const feed = async (): Promise<void> => {
    const order = orders++;
    const words = Array.from({ length: 100 }, () => `word${random.below(200)}`);
    for (const word of words) counts.set(word, (counts.get(word) ?? 0) + 1);
    await cluster.write(`${app}-lines`, order % PARTITIONS, [['', words.join(' ')]]);
    await cluster.write(`${app}-orders`, order % PARTITIONS, [[`${order}`, `order${order}`]]);
    const due = order - PAYMENT_STEPS;
    if (due < 0) return;
    await cluster.write(`${app}-payments`, due % PARTITIONS, [[`${due}`, `payment${due}`]]);
    paid.push(`order${due}+payment${due}`);
  };
  const untilWorking = () => cluster.untilGrown(`${app}-paid`, PARTITIONS);
  const expectResults = async (isExact: boolean): Promise<void> => {
    const updates = await cluster.read(`${app}-counts`, PARTITIONS);
    const counted = new Map(updates.map(([, word, count]) => [word, Number(count)]));
    if (isExact) expect(counted).toEqual(counts);
    for (const [word, count] of counts) expect(counted.get(word), word).toBeGreaterThanOrEqual(count);
    const joined = await cluster.values(`${app}-paid`, PARTITIONS);
    expect([...(isExact ? joined : new Set(joined))].sort()).toEqual(paid.toSorted());
  };

  const instances = ['first', 'second'].map((name) => startInstance(app, name));
  for (const instance of instances) expect(await instance.nextLine()).toBe('has tasks');
  await repeatDuring(feed, async () => {
    await untilWorking();
    await cluster.crash([1], untilWorking);
  });
  await vi.waitFor(() => expectResults(true), PATIENTLY);

  await repeatDuring(feed, async () => {
    await untilWorking();
    await expect.poll(() => orders, PATIENTLY).toBeGreaterThan(orders + 2);
    await instances[0]!.kill();
    await cluster.crash([2]);
  });
  // With at-least-once, the killed instance's uncommitted work is repeated.
  await vi.waitFor(() => expectResults(app === 'exactly_once_v2'), PATIENTLY);
  const changelog = await cluster.read(`${app}-KSTREAM-AGGREGATE-STATE-STORE-0000000003-changelog`, PARTITIONS);
  const updates = await cluster.read(`${app}-counts`, PARTITIONS);
  expect(changelog.length).toBeGreaterThanOrEqual(counts.size);
  expect(changelog.length).toBeLessThan(updates.length);
  await annotate(
    `${100 * orders} words, ${paid.length} joins; ${updates.length} counts compacted to ${changelog.length}`,
  );
});
