/**
 * A group has read records that a recovery loses. `flotilla recover` has to be repeated: with odd seeds it is killed
 * when the partition gets its leader, and with even ones the group's coordinator waits for a broker. The group must
 * still end up at the first new record.
 */

import { commitOffsets, committedOffsets } from '../../../../src/client/admin/group-positions.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../../src/kafka-protocol/internal-topics.ts';
import { alterPartitionReassignmentsApi } from '../../../../src/kafka-protocol/messages/alter-partition-reassignments.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { clientOf, execute, GROUP, STEP_MS, TOPIC } from './recovery-stage.ts';

const KEPT = 5;
const LOST_BROKERS = [4, 5];

export async function interruptedRecovery(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { time, random, nodes } = cluster;
  const commit = (offset: number): Promise<void> =>
    cluster.step(commitOffsets(clientOf(cluster), GROUP, [{ topic: TOPIC, partition: 0, offset }]));
  const write = async (): Promise<void> => {
    for (let left = KEPT; left > 0; left--)
      await cluster.append(TOPIC, random.bytes(50), STEP_MS, 'A record is not acknowledged');
  };
  await cluster.form();
  const [survivor, , slow] = nodes;
  await cluster.createTopic('other');
  await cluster.step(commitOffsets(clientOf(cluster), GROUP, [{ topic: 'other', partition: 0, offset: 0 }]));
  const lost = [await cluster.join(), await cluster.join()];
  await cluster.createTopic(TOPIC, [], [...LOST_BROKERS, 1]);
  const isBlocked = seed % 2 === 0;
  if (isBlocked) {
    const topics = [{ name: CONSUMER_OFFSETS_TOPIC, partitions: [{ partitionIndex: 0, replicas: [2, 3, 4] }] }];
    await cluster.step(
      clientOf(cluster).askController({ api: alterPartitionReassignmentsApi, body: { timeoutMs: 5_000, topics } }),
    );
    await time.runFor(10_000);
  }

  await write();
  await time.runFor(1_000);
  await cluster.step(survivor!.stop());
  await time.runFor(3_000);
  await write();
  for (const node of lost) node.crash(random, true);
  survivor!.start();
  await time.runFor(8_000);
  await commit(2 * KEPT);
  const { groupId, lastIndex } = cluster.replicaOf(survivor!, TOPIC)!;
  cluster.oracle.rewound(groupId, lastIndex, KEPT);

  if (isBlocked) {
    await cluster.step(slow!.stop());
    await time.runFor(5_000);
    if ((await cluster.step(execute(clientOf(cluster), LOST_BROKERS))).isDone)
      throw new Violation('The recovery does not wait');
    slow!.start();
  } else {
    const killed = clientOf(cluster);
    killed.pause = async () => {
      await cluster.client.sleep(1_000);
      if (cluster.leaderOf(TOPIC) !== undefined) throw new Error('Killed');
    };
    await cluster.step(execute(killed, LOST_BROKERS).catch(() => undefined));
  }
  await time.runFor(8_000);
  if (!(await cluster.step(execute(clientOf(cluster), LOST_BROKERS))).isDone)
    throw new Violation('The recovery does not end');
  const { offset } = (await cluster.step(committedOffsets(clientOf(cluster), GROUP))).find(
    ({ topic }) => topic === TOPIC,
  )!;
  if (offset !== KEPT) throw new Violation(`The group is at offset ${offset}, and new records begin at ${KEPT}`);
}
