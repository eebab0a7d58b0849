/** A recovery or a restore brings back configs that would delete records. They must wait for the operator. */
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { MapObjectStore } from '../../fakes/map-object-store.ts';
import { confirmRetention } from '../cluster/confirm-retention.ts';
import { findingsOf } from '../cluster/recovery-operator.ts';
import { askRestore } from './backed-up-stage.ts';
import { clientOf, execute, expectSame, STEP_MS, TOPIC, valuesIn, write } from './recovery/recovery-stage.ts';
import { backUp, restore } from './restored-cluster.ts';
import { StoryCluster } from './story-cluster.ts';
import { writeTieredTopic } from './tiered-topic.ts';

const OFTEN = { 'log.retention.check.interval.ms': '500', 'log.cleaner.backoff.ms': '500' };
const LIMIT_MS = 10_000;
const ROUNDS_MS = 3_000;

/** The only survivor has missed a longer retention and the end of a compaction. */
export async function recoveredRetention(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, OFTEN);
  const { nodes, time, random } = cluster;
  cluster.ignoreHistory();
  await cluster.form();
  await cluster.createTopic(TOPIC, [{ name: 'retention.ms', value: `${LIMIT_MS}` }]);
  await cluster.createTopic('state');
  await cluster.configure('state', { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': `${LIMIT_MS}` });
  const orders = await write(cluster, 'order', 2);
  for (const value of ['old', 'new']) {
    const batch = encodeRecordBatch([{ timestamp: time.wallMs(), key: Buffer.from('key'), value: Buffer.from(value) }]);
    await cluster.appendBatch('state', batch, STEP_MS, 'A record is not acknowledged');
  }
  await time.runFor(500);
  await cluster.step(nodes[0]!.stop());
  await cluster.configure(TOPIC, { 'retention.ms': '-1' });
  await cluster.configure('state', { 'cleanup.policy': 'delete' });
  for (const node of nodes.slice(1)) node.wipe(random);
  nodes[0]!.start();
  await time.runFor(LIMIT_MS);

  const { isDone, isRetentionPaused } = await cluster.step(execute(clientOf(cluster), [2, 3]));
  for (const node of nodes.slice(1)) node.start();
  await time.runFor(LIMIT_MS);
  await cluster.step(Promise.all(nodes.map((node) => node.stop())));
  await cluster.form();
  await time.runFor(LIMIT_MS);
  const values = async (): Promise<string[]> => [...(await valuesIn(cluster)), ...(await valuesIn(cluster, 'state'))];
  expectSame('The unconfirmed topics', await values(), [...orders, 'old', 'new']);
  expectSame('The outcome', [isDone, isRetentionPaused], [true, true]);
  expectSame('The findings', await reported(cluster, TOPIC), ['retention-overdue', 'retention-paused']);

  await cluster.configure(TOPIC, { 'retention.ms': '-1' });
  await cluster.step(confirmRetention(cluster.client));
  await time.runFor(ROUNDS_MS);
  expectSame('The confirmed topics', await values(), [...orders, 'new']);
  expectSame('The findings', await reported(cluster, TOPIC), []);
}

/** The new brokers' properties have a lower default than the old ones had. */
export async function restoredRetention(seed: number): Promise<void> {
  const store = new MapObjectStore('s3://backups');
  await backUp(new StoryCluster(seed), store);
  const cluster = new StoryCluster(seed + 1, undefined, { ...OFTEN, 'log.retention.bytes': '0' });
  for (const [key, { content }] of store.objects) cluster.backups.change(key, content);
  await cluster.form();
  await cluster.retry(() => restore(cluster), STEP_MS, 'The restore does not start');
  await expectDeletionWaits(cluster, TOPIC);
}

/** A paused topic still moves its records to the bucket, but does not give them up there. */
export async function restoredTieredRetention(seed: number): Promise<void> {
  const { cluster } = await writeTieredTopic(seed);
  await askRestore(cluster, 'startTopic', { topic: TOPIC, as: 'back' });
  const isReleased = (): boolean => cluster.machinesOf('back').some(({ tier }) => tier.releasedOffset > 0);
  await cluster.until(isReleased, STEP_MS, 'A paused topic keeps its local copies');
  await cluster.configure('back', { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' });
  await expectDeletionWaits(cluster, 'back');
}

async function expectDeletionWaits(cluster: StoryCluster, topic: string): Promise<void> {
  const hasDeleted = (): boolean => cluster.machinesOf(topic).some(({ log }) => log.startOffset > 0);
  await cluster.until(() => cluster.leaderOf(topic) !== undefined, STEP_MS, 'The restored topic has no leader');
  await cluster.time.runFor(ROUNDS_MS);
  expectSame('Unconfirmed configs have deleted records', hasDeleted(), false);
  expectSame('The findings', await reported(cluster, topic), ['retention-overdue', 'retention-paused']);
  await cluster.step(confirmRetention(cluster.client));
  await cluster.until(hasDeleted, ROUNDS_MS, 'Confirmed configs delete nothing');
}

async function reported(cluster: StoryCluster, topic: string): Promise<string[]> {
  const findings = await cluster.step(findingsOf(cluster.client, cluster.leaderOf(topic)!.port));
  return findings.map(({ code }) => code).filter((code) => code.startsWith('retention-'));
}
