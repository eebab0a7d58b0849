/** Lists of extents vanish from the bucket, or become corrupt. No record may be lost or deleted for it. */

import { parseTieredKey } from '../../../src/broker/partition/tier/tiered-extent.ts';
import { imageOf } from '../cluster/node-image.ts';
import { findingsOf } from '../cluster/recovery-operator.ts';
import { FAILED_UPLOADS_MS, type SimulatedBackup } from '../cluster/simulated-backup.ts';
import { Violation } from '../raft-oracle.ts';
import { askRestore, formBackedUpCluster, newestPoint, restoreTopic } from './backed-up-stage.ts';
import type { StoryCluster } from './story-cluster.ts';
import { checkNewestPoint, deleteRecords, RECORDS, readAll, STEP_MS, TIERED_CONFIGS, TOPIC } from './tiered-topic.ts';

const OTHER = 'ticks';
const NO_BACKUP = { name: 'backup.enable', value: 'false' };
const isTieredList = (key: string): boolean => key.includes('/lists/');

/** The lists stay away while a new leader searches for orphans. Then they are rebuilt, beside a misleading orphan. */
export async function lostTieredLists(seed: number): Promise<void> {
  const { cluster, backup, written } = await writeTopic(seed, [...TIERED_CONFIGS, NO_BACKUP]);
  const { bucket } = backup;
  const [, listed, next] = tieredKeys(backup);
  bucket.change(listed!.replace(/.{16}$/, '0'.repeat(16)), bucket.contentOf(next!));
  bucket.change(next!.replace(/.{16}$/, '1'.repeat(16)), bucket.contentOf(next!));
  bucket.swallows = isTieredList;
  damage(cluster, backup, isTieredList);
  restartAll(cluster);
  await cluster.time.runFor(FAILED_UPLOADS_MS);
  await tick(cluster, 12);
  bucket.swallows = () => false;
  await expectRecords(cluster, written);
}

/** A list is lost with one of its objects. Doctor's advice must give up nothing after that object. */
export async function lostListAndObject(seed: number): Promise<void> {
  const { cluster, backup, written } = await writeTopic(seed, [...TIERED_CONFIGS, NO_BACKUP]);
  await cluster.configure(TOPIC, { 'backup.enable': 'true' });
  await cluster.time.runFor(1_000);
  const [, , lost, survivor] = tieredKeys(backup);
  backup.bucket.change(lost!, seed % 2 === 0 ? undefined : backup.bucket.contentOf(lost!)!.slice().fill(0, 90, 99));
  damage(cluster, backup, isTieredList);
  restartAll(cluster);
  const advice = async (): Promise<string | undefined> => {
    await cluster.client.sleep(1_000);
    const leader = cluster.leaderOf(TOPIC);
    const findings = leader && (await findingsOf(cluster.client, leader.port));
    return findings?.find(({ code }) => code === 'tiered-objects-missing')?.remedy;
  };
  const { base } = parseTieredKey(survivor!)!;
  const remedy = await cluster.retry(advice, STEP_MS, 'Doctor does not name the lost list');
  if (!remedy.includes(`below offset ${base},`)) throw new Violation(`Offset ${base} survives, but: ${remedy}`);
  await cluster.settle(readAll(cluster, 0, parseTieredKey(lost!)!.base), STEP_MS, 'Earlier records cannot be saved');
  const request = { topic: TOPIC, as: 'copy', skipDamaged: true };
  const { holes } = await askRestore<{ holes: { to: number }[] }>(cluster, 'checkTopic', request);
  if (holes[0]?.to !== base) throw new Violation(`A restore would begin at ${holes[0]?.to} instead of ${base}`);
  await cluster.retry(() => deleteRecords(cluster, base), STEP_MS, 'The records are not deleted');
  await expectRecords(cluster, written.subarray((base * written.length) / RECORDS), base);
  if ((await cluster.step(advice())) !== undefined) throw new Violation('Doctor still reports missing objects');
  await cluster.time.runFor(2_000);
  checkNewestPoint(cluster, backup);
}

/** A backup that begins late refers to the partition's own lists. A restore must rebuild them without the partition. */
export async function lostListsOfDeletedTopic(seed: number): Promise<void> {
  const { cluster, backup, written } = await writeTopic(seed, [...TIERED_CONFIGS, NO_BACKUP]);
  await cluster.configure(TOPIC, { 'backup.enable': 'true' });
  await cluster.time.runFor(2_000);
  if (![...newestPoint(backup).point.objects.keys()].some(isTieredList))
    throw new Violation('The point has no such list');
  await cluster.deleteTopic(TOPIC);
  await cluster.time.runFor(1_000);
  damage(cluster, backup, (key) => isTieredList(key) || /\/list-.*[^y]$/.test(key));
  await askRestore(cluster, 'checkTopic', { topic: TOPIC });
  await restoreTopic(cluster, { topic: TOPIC });
  await cluster.until(() => cluster.leaderOf(TOPIC) !== undefined, STEP_MS, 'The restored topic has no leader');
  await expectRecords(cluster, written);
}

/** Both copies of the backup's lists are lost, and the records are deleted. Even seeds have a tiered topic. */
export async function lostBackupLists(seed: number): Promise<void> {
  const { cluster, backup } = await writeTopic(seed, seed % 2 === 0 ? TIERED_CONFIGS : []);
  const { bucket } = backup;
  const { point, folder } = newestPoint(backup);
  bucket.change(`${folder}holds/audit`, Buffer.from(`${point.number}`));
  const lists = [...point.objects.keys()].filter((key) => key.includes('/list-'));
  if (lists.length === 0) throw new Violation('The recovery point has no lists');
  for (const key of lists) bucket.change(folder + key, undefined);
  await tick(cluster, 10);
  checkNewestPoint(cluster, backup);
  const { topicId } = imageOf(cluster.nodes[0]!)!.topics.get(TOPIC)!;
  if (newestPoint(backup).point.rows.find((row) => row.topicId === topicId)?.extents[0]?.base !== 0) {
    throw new Violation('The backup is not complete again');
  }
  await cluster.retry(() => deleteRecords(cluster, RECORDS), STEP_MS, 'The records are not deleted');
  await tick(cluster, 12);
  const deleted = [...point.objects.keys()].find((key) => !lists.includes(key) && !bucket.contentOf(folder + key));
  if (deleted !== undefined) throw new Violation(`${deleted} was deleted because its list is missing`);
}

async function writeTopic(seed: number, configs: typeof TIERED_CONFIGS) {
  const { cluster, backup } = await formBackedUpCluster(seed, {}, 300, ({ plan }) => {
    Object.assign(plan.overrides, { 'backup.keep.deleted.ms': 5_000 });
  });
  await cluster.createTopic(OTHER);
  await cluster.createTopic(TOPIC, configs);
  for (let left = RECORDS; left > 0; left--) {
    await cluster.append(TOPIC, cluster.random.bytes(3_000), STEP_MS, 'A record is not acknowledged');
    if (left % 8 === 0) await cluster.time.runFor(350);
  }
  await cluster.time.runFor(2_000);
  return { cluster, backup, written: await cluster.step(readAll(cluster)) };
}

function tieredKeys({ bucket }: SimulatedBackup): string[] {
  return bucket.keys().filter((key) => key.includes('/tier/'));
}

function damage({ random }: StoryCluster, { bucket }: SimulatedBackup, isMeant: (key: string) => boolean): void {
  const keys = bucket.keys().filter(isMeant);
  if (keys.length === 0) throw new Violation('The bucket has no lists');
  for (const key of keys) {
    const content = bucket.contentOf(key)!;
    const at = random.below(content.length);
    bucket.change(key, random.chance(0.5) ? undefined : content.with(at, content[at]! ^ 1));
  }
}

function restartAll({ nodes, random }: StoryCluster): void {
  for (const node of nodes) node.crash(random, true);
  for (const node of nodes) node.start();
}

/** Objects are deleted only while new recovery points are created. */
async function tick(cluster: StoryCluster, seconds: number): Promise<void> {
  for (let left = seconds; left > 0; left--) {
    await cluster.append(OTHER, Buffer.from('tick'), STEP_MS, 'A record is not acknowledged');
    await cluster.time.runFor(1_000);
  }
}

async function expectRecords(cluster: StoryCluster, written: Buffer, from = 0): Promise<void> {
  const read = await cluster.settle(readAll(cluster, from), STEP_MS, 'The records cannot be read');
  if (!read.equals(written)) throw new Violation('The records have changed');
}
