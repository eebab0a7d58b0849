/** Objects of a tiered topic vanish from the bucket while its partition still names them. */

import { backupApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { imageOf } from '../cluster/node-image.ts';
import { findingsOf, recover } from '../cluster/recovery-operator.ts';
import type { SimulatedBackup } from '../cluster/simulated-backup.ts';
import { Violation } from '../raft-oracle.ts';
import { formBackedUpCluster } from './backed-up-stage.ts';
import { takeOver } from './heirs.ts';
import { StoryCluster } from './story-cluster.ts';
import {
  ANSWER_MS,
  checkNewestPoint,
  deleteRecords,
  fillTieredTopic,
  readAll,
  STEP_MS,
  TIERED_CONFIGS,
  TOPIC,
} from './tiered-topic.ts';

/** The first filling stays on the disks, and the second pushes it off them. */
const ROOMY_CONFIGS = TIERED_CONFIGS.map((config) =>
  config.name === 'local.retention.bytes' ? { ...config, value: '250000' } : config,
);

/** An object is deleted just before its local copy expires. */
export async function deletedObject(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed);
  await cluster.createTopic(TOPIC, ROOMY_CONFIGS);
  await fillTieredTopic(cluster);
  const [first] = backup.bucket.keys().filter((key) => key.includes('/tier/'));
  backup.bucket.change(first!, undefined);
  await pushOffDisks(cluster, backup);
}

async function pushOffDisks(cluster: StoryCluster, backup: SimulatedBackup): Promise<void> {
  await fillTieredTopic(cluster);
  if (cluster.machinesOf(TOPIC).some(({ log }) => log.localStartOffset === 0)) {
    throw new Violation('Local retention does not resume');
  }
  await cluster.settle(readAll(cluster), STEP_MS, 'Records that were on the disks are lost');
  checkNewestPoint(cluster, backup);
}

/** A successor has deleted the objects of a cluster, which returns with its disks and is reopened. */
export async function emptiedFolder(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed, {}, 300, ({ plan }) => {
    Object.assign(plan.overrides, { 'backup.keep.deleted.ms': 10_000 });
  });
  const { time, random, client } = cluster;
  await cluster.createTopic(TOPIC, ROOMY_CONFIGS);
  await fillTieredTopic(cluster);
  const { clusterId } = imageOf(cluster.nodes[0]!)!;
  for (const node of cluster.nodes) node.crash(random, true);

  const heir = new StoryCluster(seed + 1, [1, 1, 1], {}, { time, backup });
  heir.ignoreHistory();
  await heir.form();
  await heir.step(takeOver(heir, clusterId));
  // The old backup expires by the time of the successor's recovery points, and only writes create those.
  for (let seconds = 0; backup.bucket.keys().some((key) => key.startsWith(`prod/${clusterId}/tier/`)); seconds++) {
    if (seconds > 100) throw new Violation('The old backup is not removed');
    await heir.append(TOPIC, Buffer.from('tick'), STEP_MS, 'A record is not acknowledged');
    await time.runFor(1_000);
  }
  for (const node of heir.nodes) node.crash(random, true);

  for (const node of cluster.nodes) node.start();
  const reopen = async (): Promise<true | undefined> => {
    const answer = await client.ask(backupApi, 0, { command: 'reopen', options: Buffer.from('{}') }, ANSWER_MS);
    client.switchBroker();
    return answer?.errorCode === ErrorCode.NONE || undefined;
  };
  await cluster.retry(reopen, STEP_MS, 'The cluster is not reopened');
  // If the replay preceded the topic's configs, the first filling is one segment. Retention deletes it only as a whole.
  await fillTieredTopic(cluster);
  await pushOffDisks(cluster, backup);
}

/** A survivor was offline for so long that its tiered objects have expired. Doctor's advice must fix it. */
export async function expiredObjects(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed, {}, 300, ({ plan }) => {
    Object.assign(plan.overrides, { 'backup.keep.deleted.ms': 5_000 });
  });
  const { random, time, client } = cluster;
  const [survivor, ...lost] = cluster.nodes;
  cluster.ignoreHistory();
  await cluster.createTopic(TOPIC, [...TIERED_CONFIGS, { name: 'retention.bytes', value: '220000' }]);
  await fillTieredTopic(cluster);
  survivor!.crash(random, true);
  for (let i = 0; i < 2; i++) await fillTieredTopic(cluster);
  for (let i = 0; i < 12; i++) {
    await cluster.append(TOPIC, Buffer.from('tick'), STEP_MS, 'A record is not acknowledged');
    await time.runFor(1_000);
  }
  for (const node of lost) node.crash(random, true);
  survivor!.start();
  await time.runFor(10_000);
  await cluster.step(recover(client, [2, 3]));
  await time.runFor(5_000);

  const advice = async (): Promise<string | undefined> =>
    (await cluster.step(findingsOf(client, survivor!.port))).find(({ code }) => code === 'tiered-objects-missing')
      ?.remedy;
  const [, offset] = /below offset (\d+)/.exec(`${await advice()}`) ?? [];
  if (offset === undefined) throw new Violation('Doctor does not name the missing objects');
  await cluster.retry(() => deleteRecords(cluster, Number(offset)), STEP_MS, 'The records are not deleted');
  await fillTieredTopic(cluster);
  if ((await advice()) !== undefined) throw new Violation('Doctor still reports missing objects');
  if (cluster.machinesOf(TOPIC)[0]!.log.localStartOffset < 150) throw new Violation('Tiering does not resume');
  checkNewestPoint(cluster, backup);
}
