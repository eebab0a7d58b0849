/**
 * A partition's target changes before any of its brokers has seen the partition. It must still get a leader: by itself
 * where its first replicas can be derived, and otherwise from the recovery that the doctor advises.
 */
import { createTopicsApi } from '../../../src/kafka-protocol/messages/create-topics.ts';
import { findingsOf, planRecovery, recover } from '../cluster/recovery-operator.ts';
import { Violation } from '../raft-oracle.ts';
import { append, MOVED, MovingTopic, STEP_MS } from './moving-topic.ts';
import { creationOf, StoryCluster } from './story-cluster.ts';

type Change = 'move' | 'cancellation' | 'lostDisk';

export async function unstartedPartition(seed: number): Promise<void> {
  for (const changes of [['lostDisk'], ['move'], ['move', 'cancellation']] as const) {
    await expectLeader(await changeBeforeStart(seed, changes), changes);
  }
}

export async function recoveredUnstartedPartition(seed: number): Promise<void> {
  const changes = ['lostDisk', 'move'] as const;
  const cluster = await changeBeforeStart(seed, changes);
  const { client, nodes, time } = cluster;
  await time.runFor(10_000);
  const asked = Promise.all(nodes.map(({ port }) => findingsOf(client, port)));
  const findings = (await cluster.settle(asked, STEP_MS, 'Doctor does not answer')).flat();
  if (!findings.some(({ code, remedy }) => code === 'no-leader' && remedy.endsWith('flotilla recover'))) {
    throw new Violation(`Doctor does not advise a recovery: ${JSON.stringify(findings)}`);
  }
  const { partitions } = await cluster.settle(planRecovery(client, []), STEP_MS, 'There is no plan');
  if (partitions[0]?.action !== 'empty') throw new Violation(`The plan is ${JSON.stringify(partitions)}`);
  await cluster.settle(recover(client, []), STEP_MS, 'The recovery does not end');
  await expectLeader(cluster, changes);
}

async function changeBeforeStart(seed: number, changes: readonly Change[]): Promise<StoryCluster> {
  const cluster = new StoryCluster(seed);
  const { client, random, time } = cluster;
  await cluster.form();
  const late = [await cluster.join(), await cluster.join()];
  const wiped = await cluster.join();
  const holders = [wiped, ...late];
  for (const node of holders) node.crash(random, false);
  await time.runFor(3_000);
  const brokerIds = holders.map(({ brokerId }) => brokerId);
  const create = async () => {
    await client.ask(createTopicsApi, 4, { ...creationOf(MOVED, [], brokerIds), timeoutMs: 1_000 });
    client.switchBroker();
    return cluster.groupIdOf(MOVED);
  };
  await cluster.retry(create, STEP_MS, 'The topic is not created');

  const topic = MovingTopic.of(cluster);
  for (const change of changes) {
    if (change === 'lostDisk') {
      const { version } = topic.placements[0]!;
      wiped.wipe(random);
      wiped.start();
      await cluster.until(() => topic.placements[0]!.version > version, STEP_MS, 'The lost replica gets no successor');
    } else await topic.move(change === 'move' ? [1, 2, 3] : null);
  }
  for (const node of changes.includes('lostDisk') ? late : holders) node.start();
  return cluster;
}

async function expectLeader(cluster: StoryCluster, changes: readonly Change[]): Promise<void> {
  await MovingTopic.of(cluster).expectRest(`The partition does not reach its target after: ${changes.join(', ')}`);
  await append(cluster, 100);
}
