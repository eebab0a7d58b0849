/** A producer sends one timestamp in microseconds. Retention goes on, and deletes nothing early. */
import { raiseFeatureLevel } from '../../../src/client/feature-level.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../../src/std/feature-level.ts';
import { findingsOf } from '../cluster/recovery-operator.ts';
import { formBackedUpCluster } from './backed-up-stage.ts';
import { clientOf, expectSame, write } from './recovery/recovery-stage.ts';
import { StoryCluster } from './story-cluster.ts';
import { fillTieredTopic, RECORDS, STEP_MS, TIERED_CONFIGS, TOPIC } from './tiered-topic.ts';

const RETENTION_MS = 60_000;
const RETENTION = { name: 'retention.ms', value: `${RETENTION_MS}` };
/** Topics of this level keep future timestamps. */
const OLD_LEVEL = 15;
const MARGIN_MS = 5_000;

/** A topic from before the upgrade keeps its records until the operator follows doctor's advice. */
export async function futureTimestamps(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'log.retention.check.interval.ms': '1000' });
  const { nodes, time, random } = cluster;
  for (const node of nodes) node.highestFeatureLevel = OLD_LEVEL;
  await cluster.form();
  await cluster.createTopic('old', [RETENTION]);
  await write(cluster, 'before', 2, 'old');
  await writeMicroseconds(cluster, 'old');
  for (const node of nodes) node.highestFeatureLevel = HIGHEST_FEATURE_LEVEL;
  await restart(cluster);
  expectSame('The level', (await cluster.step(raiseFeatureLevel(clientOf(cluster)))).now, HIGHEST_FEATURE_LEVEL);

  await cluster.createTopic('new', [RETENTION]);
  await writeMicroseconds(cluster, 'new');
  await time.runFor(RETENTION_MS / 2);
  await write(cluster, 'after', 1, 'new');
  const dueMs = time.now + RETENTION_MS;
  await restart(cluster);
  await cluster.moveLeader('new', random.pick(nodes));
  await time.runFor(dueMs - MARGIN_MS - time.now);
  expectStart(cluster, 'new', 0);
  await time.runFor(2 * MARGIN_MS);
  expectStart(cluster, 'new', 2);

  expectStart(cluster, 'old', 0);
  const advice = 'flotilla topics alter old retention.future.timestamps=expire';
  expectSame('The findings', await reported(cluster), [['offset 2 of old-0', advice]]);
  await cluster.configure('old', { 'retention.future.timestamps': 'expire' });
  await time.runFor(MARGIN_MS);
  expectStart(cluster, 'old', 3);
  expectSame('The findings', await reported(cluster), []);
}

/** The record leaves the disks with local retention, and the bucket with the topic's. */
export async function tieredFutureTimestamp(seed: number): Promise<void> {
  const { cluster } = await formBackedUpCluster(seed);
  const { time } = cluster;
  await cluster.createTopic(TOPIC, [...TIERED_CONFIGS, RETENTION]);
  const dueMs = time.now + RETENTION_MS;
  await writeMicroseconds(cluster, TOPIC);
  await fillTieredTopic(cluster);
  await cluster.moveLeader(TOPIC, cluster.random.pick(cluster.nodes));
  await time.runFor(dueMs - MARGIN_MS - time.now);
  expectStart(cluster, TOPIC, 0);
  const local = cluster.machinesOf(TOPIC).filter(({ log }) => log.localStartOffset === 0);
  expectSame('The local copies of the record', local.length, 0);
  await time.runFor(RETENTION_MS / 2);
  expectStart(cluster, TOPIC, RECORDS + 1);
}

function writeMicroseconds(cluster: StoryCluster, topic: string): Promise<void> {
  const batch = encodeRecordBatch([{ timestamp: Math.floor(cluster.time.wallMs()) * 1000, value: Buffer.from('x') }]);
  return cluster.appendBatch(topic, batch, STEP_MS, 'A future timestamp is not accepted');
}

async function restart(cluster: StoryCluster): Promise<void> {
  await cluster.step(Promise.all(cluster.nodes.map((node) => node.stop())));
  await cluster.form();
  await cluster.time.runFor(MARGIN_MS);
}

function expectStart(cluster: StoryCluster, topic: string, offset: number): void {
  const starts = cluster.machinesOf(topic).map(({ log }) => log.startOffset);
  expectSame(`The log starts of ${topic}`, starts, [offset, offset, offset]);
}

async function reported(cluster: StoryCluster): Promise<unknown[]> {
  const findings = await cluster.step(findingsOf(cluster.client, cluster.leaderOf('old')!.port));
  return findings
    .filter(({ code }) => code === 'future-timestamp')
    .map(({ cause, command }) => [/offset \d+ of \S+/.exec(cause)?.[0], command]);
}
