/** Partition reassignment through a Kafka client, while producers write. */

import kafkajs from 'kafkajs';
import { expect, test } from 'vitest';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { readEachOnce } from '../support/read-each-once.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { truePartitions } from '../support/true-partitions.ts';
import { until } from '../support/until.ts';

const TOPIC = 'orders';

test('reassigns partitions under load, changes their replica count, replaces an unreachable target, and decommissions a broker', async () => {
  const cluster = await InspectedCluster.start(4);
  const kafka = new kafkajs.Kafka({ brokers: cluster.bootstrap, logLevel: kafkajs.logLevel.NOTHING });
  const admin = kafka.admin();
  await admin.connect();
  const replicaAssignment = [
    { partition: 0, replicas: [1, 2, 3] },
    { partition: 1, replicas: [2, 3, 1] },
  ];
  await admin.createTopics({ topics: [{ topic: TOPIC, replicaAssignment }], waitForLeaders: true });
  const producer = kafka.producer({ idempotent: true });
  await producer.connect();
  const acknowledged: string[] = [];
  let isWriting = true;
  const writing = (async () => {
    for (let i = 0; isWriting; i++) {
      const value = `${i}`.padEnd(500, '.');
      await producer.send({ topic: TOPIC, messages: [{ key: 'one', value }] });
      acknowledged.push(value);
    }
  })();

  const move = (first: number[], second: number[]) =>
    admin.alterPartitionReassignments({
      topics: [
        {
          topic: TOPIC,
          partitionAssignment: [
            { partition: 0, replicas: first },
            { partition: 1, replicas: second },
          ],
        },
      ],
    });
  const moving = async () => (await admin.listPartitionReassignments({})).topics;
  const placed = () => truePartitions(cluster.bootstrap, TOPIC);

  await until(() => acknowledged.length > 50);
  await move([4, 2, 3], [4, 1]);
  await until(async () => (await moving()).length === 0);
  expect((await placed()).map(({ replicas }) => replicas)).toEqual([
    [4, 2, 3],
    [4, 1],
  ]);

  await cluster.stopBroker(3);
  await move([4, 2, 1], [4, 1, 2, 3]);
  await until(async () => (await moving())[0]?.partitions.length === 1);
  expect(await moving()).toEqual([
    {
      name: TOPIC,
      partitions: [{ partition: 1, replicas: [4, 1, 2, 3], addingReplicas: [2, 3], removingReplicas: [] }],
    },
  ]);
  await move([4, 2, 1], [4, 1]);
  await until(async () => (await moving()).length === 0);
  expect((await placed())[1]!.replicas).toEqual([4, 1]);
  await cluster.startBroker(3);
  await cluster.untilReady(3);

  const flotilla = async (...args: string[]) => (await runFlotilla(cluster, ...args, '--timeout', '60')).output;
  expect(await flotilla('partitions', 'move', TOPIC, '1', '--to', '2,3')).toBe(
    `Partition 1 of ${TOPIC} is on brokers 2, 3\n`,
  );
  // Broker 2 is also a metadata voter.
  const decommissioning = flotilla('cluster', 'decommission', '2');
  await until(async () => (await placed()).every(({ replicas }) => !replicas.includes(2)));
  await until(async () => (await moving()).length === 0);
  await cluster.stopBroker(2);
  expect(await decommissioning).toContain('Broker 2 was removed from the cluster\n');
  expect((await admin.describeCluster()).brokers.map(({ nodeId }) => nodeId).toSorted()).toEqual([1, 3, 4]);
  isWriting = false;
  await writing;

  const consumer = kafka.consumer({ groupId: 'reader', maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
  const read: string[] = [];
  await readEachOnce(consumer, ({ message }) => read.push(`${message.value}`));
  await until(() => read.length >= acknowledged.length);
  expect(read).toEqual(acknowledged);
  await Promise.all([consumer.disconnect(), producer.disconnect(), admin.disconnect()]);
  expect(cluster.failures).toEqual([]);
  await cluster.close();
});
