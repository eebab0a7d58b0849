import { parseEndpoints, withClient } from '../../src/cli/connection-options.ts';

/** Leader and replicas by partition. kafkajs's admin cannot tell: it sees its gateway as the leader of everything. */
export async function truePartitions(bootstrap: readonly string[], topic: string) {
  const options = { bootstrapServer: parseEndpoints(bootstrap.join()), timeout: 30, isQuiet: true };
  return withClient(options, async (client) => {
    for (;;) {
      const { partitions } = (await client.metadata([topic])).topics[0]!;
      if (partitions.length > 0 && partitions.every(({ leaderId }) => leaderId !== -1)) {
        return partitions
          .toSorted((one, other) => one.partitionIndex - other.partitionIndex)
          .map(({ replicaNodes, leaderId }) => ({ replicas: replicaNodes, leader: leaderId }));
      }
      await client.pause();
    }
  });
}
