/** A running restore meets a flipped bit. Skipping must give up only records that exist nowhere else. */
import type { FoundDamage, RestoreStatus } from '../../../src/admin-api/restore.ts';
import { alterPartitionReassignmentsApi } from '../../../src/kafka-protocol/messages/alter-partition-reassignments.ts';
import { findingsOf } from '../cluster/recovery-operator.ts';
import { Violation } from '../raft-oracle.ts';
import { askRestore, formBackedUpCluster, newestPoint, restoreTopic } from './backed-up-stage.ts';
import { STEP_MS, TOPIC, writeTieredTopic } from './tiered-topic.ts';

type Stage = Awaited<ReturnType<typeof formBackedUpCluster>>;

export async function stalledRestore(seed: number): Promise<void> {
  const isEven = seed % 2 === 0;
  if (isEven) await play(await writeTieredTopic(seed), 'skipped');
  for (const ending of isEven ? (['replaced'] as const) : (['skipped', 'copied'] as const)) {
    const stage = await formBackedUpCluster(seed);
    const { cluster } = stage;
    await cluster.createTopic(TOPIC);
    for (let left = 10; left > 0; left--) {
      await cluster.append(TOPIC, cluster.random.bytes(20_000), STEP_MS, 'A record is not acknowledged');
    }
    await play(stage, ending);
  }
}

/** `copied`: one broker gets the records before they are damaged. */
async function play({ cluster, backup }: Stage, ending: 'skipped' | 'replaced' | 'copied'): Promise<void> {
  const { time, random, nodes, client } = cluster;
  await time.runFor(3_000);
  const { row, folder, point } = newestPoint(backup);
  await cluster.deleteTopic(TOPIC);
  const { key, position, sizeBytes, next } = random.pick(row.extents);
  const flip = (): void => {
    const bytes = Buffer.from(backup.bucket.contentOf(folder + key)!);
    bytes[position + sizeBytes - 2]! ^= 1;
    backup.bucket.change(folder + key, bytes);
  };
  const examine = (skipDamaged: boolean) => askRestore<FoundDamage>(cluster, 'damage', { topic: TOPIC, skipDamaged });
  const isReported = async (): Promise<boolean> => {
    const findings = await cluster.step(Promise.all(nodes.map(({ port }) => findingsOf(client, port))));
    return findings.flat().some(({ code, cause }) => code === 'restore-damaged' && cause.includes(key));
  };
  flip();
  await restoreTopic(cluster, { topic: TOPIC, point: point.number });
  await time.runFor(5_000);
  cluster.oracle.restored(cluster.groupIdOf(TOPIC)!, row.logEndOffset);
  await cluster.append(TOPIC, Buffer.from('new'), STEP_MS, 'A record is not acknowledged');
  const [hole] = (await examine(false)).remaining;
  if (hole?.to !== next || !hole.problem.includes(key)) throw new Violation('The command does not name the damage');
  if (!(await isReported())) throw new Violation('Doctor does not name the damage');

  if (ending === 'replaced') flip();
  if (ending === 'copied') {
    for (const node of nodes.slice(1)) node.crash(random, false);
    flip();
    await time.runFor(8_000);
    flip();
    for (const node of nodes.slice(1)) node.start();
    await time.runFor(8_000);
  }
  const { skipped, remaining } = await examine(true);
  if (skipped.length !== Number(ending === 'skipped') || remaining.length !== Number(ending === 'copied')) {
    throw new Violation(`Records that should be ${ending} give ${JSON.stringify({ skipped, remaining })}`);
  }
  for (const replicas of ending === 'copied' ? [[1], [1, 2, 3]] : []) {
    const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, replicas }] }];
    await cluster.step(client.ask(alterPartitionReassignmentsApi, 0, { timeoutMs: 1_500, topics }));
    await cluster.until(() => cluster.machinesOf(TOPIC).length === replicas.length, STEP_MS, 'The partition stays');
  }
  await time.runFor(10_000);
  const { isComplete } = await askRestore<RestoreStatus>(cluster, 'topicStatus', { topic: TOPIC });
  if (!isComplete || (await isReported())) throw new Violation(`The restore stalls after the records were ${ending}`);
  for (const { log } of cluster.machinesOf(TOPIC)) {
    if (log.startOffset === (ending === 'skipped' ? next : 0) && log.endOffset > row.logEndOffset) continue;
    throw new Violation(`The log has offsets ${log.startOffset} to ${log.endOffset} after the records were ${ending}`);
  }
}
