import kafkajs from 'kafkajs';
import { expect, it } from 'vitest';
import { clusterWithTopic, watchedConsumer } from '../../../test/support/repaired-consumer.ts';

it('can refresh its metadata while it forgets its last broker', async () => {
  const brokers = await clusterWithTopic();
  let cluster!: kafkajs.Cluster;
  const assigner: kafkajs.PartitionAssigner = (parts) => {
    cluster = parts.cluster;
    return kafkajs.PartitionAssigners.roundRobin(parts);
  };
  await watchedConsumer(brokers, { partitionAssigners: [assigner] });
  const [host, port] = brokers.bootstrapServers.split(':');
  const refreshed = cluster.refreshMetadata();
  cluster.removeBroker({ host: host!, port: Number(port) });
  await refreshed;
  expect(cluster.getNodeIds()).toHaveLength(1);
});
