/**
 * One of three disks is replaced. A partition with two replicas recovers automatically from the other one. A partition
 * whose only replica was lost must wait for an operator.
 */
import { findingsOf, recover } from '../cluster/recovery-operator.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import { MOVED, MovingTopic, STEP_MS } from './moving-topic.ts';
import { StoryCluster } from './story-cluster.ts';

export async function oneDiskLost(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { random, time, client } = cluster;
  await cluster.form();
  const [victim, other] = random.shuffle(cluster.nodes) as [SimulatedNode, SimulatedNode];
  const topic = await MovingTopic.create(cluster, [[victim.brokerId, other.brokerId]]);
  await cluster.createTopic('single', [], [victim.brokerId]);
  await cluster.append('single', random.bytes(100), STEP_MS, 'A record is not acknowledged');
  await time.runFor(random.between(500, 2_000));
  victim.wipe(random);
  victim.start();
  if (seed % 2 === 1) {
    // A broker that has just started waits for leaders anyway, so the partition must stay without one for longer.
    await time.runFor(1_000);
    other.crash(random, false);
    await time.runFor(8_000);
    if (victim.isReady) throw new Violation('The replaced broker is ready while a partition has no running copy');
    other.start();
  }
  await cluster.until(() => victim.isReady, STEP_MS, 'The replaced broker does not become ready');
  if (!cluster.replicaOf(victim, MOVED)?.appliedIndex)
    throw new Violation('The replaced broker is ready while a partition has only one copy');
  await topic.expectProgress('A partition that has one of its two replicas left does not come back');
  await topic.expectRest('The replaced disk is not filled');
  await topic.expectWhole();

  await time.runFor(10_000);
  if (cluster.leaderOf('single') !== undefined) throw new Violation('A partition starts empty without a command');
  const findings = await cluster.settle(findingsOf(client, other.port), STEP_MS, 'Doctor does not answer');
  if (!findings.some(({ code, problem }) => code === 'majority-lost' && problem.endsWith(': single-0'))) {
    throw new Violation(`Doctor finds ${findings.map(({ problem }) => problem)}`);
  }
  cluster.oracle.rewound(cluster.groupIdOf('single')!, 0, 0);
  await cluster.settle(recover(client, []), STEP_MS, 'The recovery does not end');
  await cluster.append('single', random.bytes(100), STEP_MS, 'The empty partition accepts no record');
}
