/**
 * A request waits for one of its partitions, and a later one for the other partition succeeds. Then the link to the
 * leader breaks, and the first is sent again. The later value must still be the last one.
 */
import { Connection } from '../../../../src/client/connection.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { brokerId } from '../../../../src/std/brands.ts';
import { contentOf } from '../../../support/write-backup.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { STEP_MS } from './kafkajs-stage.ts';

export async function overtakenBatch(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'auto.leader.rebalance.enable': 'false' });
  const { network, time } = cluster;
  const [gateway, leader, follower] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
  await cluster.form();
  await cluster.createTopic('quick');
  await cluster.createTopic('slow', [], [leader.brokerId, follower.brokerId]);
  for (const topic of ['quick', 'slow']) await cluster.moveLeader(topic, leader);
  await time.runFor(1_000);

  // Without ApiVersions, as kafkajs connects to any broker but its seed.
  const socket = await cluster.step(cluster.clients.connect(gateway.port, undefined, 'wire'));
  const connection = new Connection(socket, { timers: time, clientId: 'shop', broken: cluster.client.options.broken });
  const send = (value: string, ...topics: string[]): Promise<unknown> => {
    const records = encodeRecordBatch([{ timestamp: time.wallMs(), value: Buffer.from(value) }], {
      leaderEpoch: 0,
      producerEpoch: 0,
    });
    const topicData = topics.map((name) => ({ name, partitionData: [{ index: 0, records }] }));
    return connection.request(produceApi, 7, { acks: -1, timeoutMs: STEP_MS, topicData }, STEP_MS);
  };
  cluster.cut(leader, follower);
  const first = send('older', 'quick', 'slow');
  const second = send('newer', 'quick');
  const isStored = (): boolean => cluster.machinesOf('quick').some(({ log }) => log.endOffset === 2);
  await cluster.until(isStored, STEP_MS, 'The second request is not stored');
  await time.runFor(100);
  network.breakLink(brokerId(gateway.brokerId), brokerId(leader.brokerId));
  network.heal();
  await cluster.step(Promise.all([first, second]));

  const { batches } = await cluster.step(contentOf(cluster.leaderOf('quick')!.driver!, cluster.groupIdOf('quick')!));
  const log = Buffer.from(batches).toString('latin1');
  if (log.lastIndexOf('older') > log.lastIndexOf('newer')) throw new Violation('The older value comes last');
}
