/**
 * A topic is reassigned while its leader still copies records from the backup. The new replica is filled slowly, and
 * without those records, so the restore must not end before it has copied them too. Even seeds have a single replica.
 */

import { isMoving } from '../../../src/broker/cluster/metadata/metadata-image.ts';
import { alterPartitionReassignmentsApi } from '../../../src/kafka-protocol/messages/alter-partition-reassignments.ts';
import { incrementalAlterConfigsApi } from '../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { newestImage } from '../cluster/node-image.ts';
import { Violation } from '../raft-oracle.ts';
import { formBackedUpCluster, restoreTopic } from './backed-up-stage.ts';

const TOPIC = 'orders';
const STEP_MS = 120_000;
const RECORDS = 30;
const BROKER = 4;
const THROTTLE = { name: 'leader.replication.throttled.rate', configOperation: 0, value: '262144' };

export async function movedWhileRestored(seed: number): Promise<void> {
  const { cluster } = await formBackedUpCluster(seed, { 'remote.log.manager.fetch.max.bytes.per.second': '20000' });
  const { random, time, nodes, client } = cluster;
  const write = async (count: number, sizeBytes: number): Promise<void> => {
    for (let left = count; left > 0; left--)
      await cluster.append(TOPIC, random.bytes(sizeBytes), STEP_MS, 'A record is not acknowledged');
  };
  const isSingle = seed % 2 === 0;
  await cluster.createTopic(TOPIC, [], isSingle ? [1] : undefined);
  await write(RECORDS, 2_000);
  await time.runFor(3_000);
  await cluster.deleteTopic(TOPIC);
  await time.runFor(1_000);
  for (const { brokerId } of nodes) {
    const resources = [{ resourceType: BROKER, resourceName: `${brokerId}`, configs: [THROTTLE] }];
    await cluster.step(client.ask(incrementalAlterConfigsApi, 1, { resources, validateOnly: false }));
  }
  await restoreTopic(cluster, { topic: TOPIC });
  await cluster.until(() => cluster.leaderOf(TOPIC) !== undefined, STEP_MS, 'The topic gets no leader');
  cluster.oracle.restored(cluster.groupIdOf(TOPIC)!, RECORDS);
  await write(60, 60_000);
  // Otherwise the restore would wait for the backup of the new topic.
  await cluster.configure(TOPIC, { 'backup.enable': 'false' });

  const { brokerId } = await cluster.join();
  const topics = [
    { name: TOPIC, partitions: [{ partitionIndex: 0, replicas: isSingle ? [brokerId] : [1, 2, brokerId] }] },
  ];
  await cluster.step(client.ask(alterPartitionReassignmentsApi, 0, { timeoutMs: 1_500, topics }));
  const isOver = (): boolean => {
    const { topics, restoredTopics } = newestImage(nodes)!;
    const { topicId, partitions } = topics.get(TOPIC)!;
    const isMoved = !isMoving(partitions[0]!) && partitions[0]!.replicas.at(-1)!.brokerId === brokerId;
    return isMoved && restoredTopics.get(topicId)!.isComplete;
  };
  await cluster.until(isOver, STEP_MS, 'The reassignment or the restore does not end');
  const lacking = cluster.machinesOf(TOPIC).find(({ log }) => log.localStartOffset > 0);
  if (lacking !== undefined) throw new Violation(`A replica lacks the records before ${lacking.log.localStartOffset}`);
}
