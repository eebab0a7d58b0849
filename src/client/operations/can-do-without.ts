import { DOCTOR } from '../../admin-api/doctor.ts';
import { RECOVERY } from '../../admin-api/recovery.ts';
import { runCommand } from '../admin/run-command.ts';
import { isFinalError, type KafkaClient } from '../kafka-client.ts';
import { requireOffsets } from '../list-offsets.ts';
import { nameOf } from '../topic-partition.ts';

/** Rejects unless the running brokers have everything that the `stopped` ones have acknowledged. */
export async function confirmCanDoWithout(
  client: KafkaClient,
  stopped: readonly number[],
  clusterIds: readonly string[],
): Promise<void> {
  const deadlineMs = client.clock.monotonicMs() + client.timeoutMs;
  const { clusterId } = await client.metadata([]);
  const other = clusterIds.find((id) => id !== clusterId);
  if (other !== undefined) throw new Error(`The files belong to cluster ${other}, but cluster ${clusterId} responded`);
  // The elections that follow a stop may still be under way.
  for (; ; await client.pause()) {
    try {
      return await confirmOnce(client, stopped);
    } catch (error) {
      if (isFinalError(error) || client.clock.monotonicMs() >= deadlineMs) throw error;
    }
  }
}

async function confirmOnce(client: KafkaClient, stopped: readonly number[]): Promise<void> {
  const { brokers, topics } = await client.metadata(null);
  const other = brokers.find(({ nodeId }) => !stopped.includes(nodeId));
  if (other === undefined) throw new Error('No other broker is online');
  const status = await runCommand(client, DOCTOR.status, {}, other.nodeId);
  // A broker that is online with one of these ids has another directory, or has only just stopped.
  const lost = stopped.filter(
    (id) => status.brokers.some((each) => each.id === id) && !status.liveBrokers.includes(id),
  );
  const plan = await runCommand(client, RECOVERY.plan, { brokers: lost });
  if (plan.metadata !== null) throw new Error('The cluster has no controller');
  const endangered = plan.partitions.find(({ isComplete }) => !isComplete);
  if (endangered !== undefined) throw new Error(`No running broker is sure to have all of ${nameOf(endangered)}`);
  const complete = new Set(plan.partitions.map(nameOf));
  const shared = topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ replicaNodes }) => replicaNodes.some((id) => stopped.includes(id)))
      .map(({ partitionIndex }) => ({ topic: name!, partition: partitionIndex })),
  );
  // A leader responds only after a majority has confirmed it.
  await requireOffsets(
    client,
    shared.filter((each) => !complete.has(nameOf(each))),
    'latest',
  );
}
