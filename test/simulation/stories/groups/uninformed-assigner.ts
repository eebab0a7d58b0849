/** The next coordinator has not heard of partitions that its predecessor has assigned. It must not take them away. */
import { CONSUMER_OFFSETS_TOPIC } from '../../../../src/kafka-protocol/internal-topics.ts';
import { METADATA_GROUP_ID } from '../../../../src/std/brands.ts';
import { imageOf } from '../../cluster/node-image.ts';
import { Violation } from '../../raft-oracle.ts';
import { formGroupStage, growTopic, ScriptedMember, TOPIC } from './group-stage.ts';

export async function uninformedAssigner(seed: number): Promise<void> {
  const cluster = await formGroupStage(seed);
  const controller = cluster.nodes.find((node) => node.driver!.get(METADATA_GROUP_ID)!.isReady)!;
  const [uninformed, third] = cluster.nodes.filter((node) => node !== controller);
  await cluster.moveLeader(CONSUMER_OFFSETS_TOPIC, third!);
  controller.driver!.get(METADATA_GROUP_ID)!.transferLeadership = async () => false;
  cluster.cut(controller, uninformed!);
  await growTopic(cluster, TOPIC, 6);
  const member = new ScriptedMember(cluster, 'a');
  await member.beat();
  const { epoch } = member;
  await cluster.moveLeader(CONSUMER_OFFSETS_TOPIC, uninformed!);
  if (imageOf(uninformed!)!.topics.get(TOPIC)!.partitions.length !== 4) throw new Error('The broker heard too early');
  for (const step of ['before', 'after']) {
    if ((await member.beat()).length !== 6 || member.epoch !== epoch) {
      throw new Violation(`The new coordinator changes the assignment ${step} it has caught up`);
    }
    cluster.network.heal();
    await cluster.time.runFor(3_000);
  }
  await growTopic(cluster, TOPIC, 7);
  if ((await member.beat()).length !== 7) throw new Violation('A new partition is not assigned');
}
