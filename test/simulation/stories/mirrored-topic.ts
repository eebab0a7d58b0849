/** The mirror's workload alone, while the leaders of its topic, its group and the metadata fail in quick succession. */
import { PartitionStateMachine } from '../../../src/broker/partition/partition-state-machine.ts';
import { drawsOf } from '../cluster/draw.ts';
import { hashOfLog } from '../cluster/hash-of-log.ts';
import { drawMirror, MIRRORED } from '../cluster/mirror/mirror-plan.ts';
import { MirrorWorkload } from '../cluster/mirror/mirror-workload.ts';
import { newestImage } from '../cluster/node-image.ts';
import { whyUnsettled } from '../cluster/why-unsettled.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const FAULTS = 8;
const PROPERTIES = {
  'raft.election.timeout.ms': '300',
  'raft.heartbeat.interval.ms': '100',
  'raft.liveness.timeout.ms': '300',
  'log.retention.check.interval.ms': '500',
  'log.cleaner.backoff.ms': '200',
  'scrub.interval.ms': '5000',
};

export async function mirroredTopic(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, PROPERTIES);
  const { nodes, oracle, random } = cluster;
  const mirror = new MirrorWorkload(drawMirror(drawsOf(seed), { hasQueues: false, hasTier: false }), {
    plan: { faults: [] },
    client: cluster.clientOptions,
    log() {},
    fail: (error) => cluster.fail(error),
  });
  cluster.onReplica = (_, { groupId }, machine) => mirror.oracle.watch(groupId, machine);
  oracle.onAppended = (groupId, baseOffset, bytes) => {
    mirror.oracle.historyOf(groupId)?.add(baseOffset, bytes);
    mirror.oracle.appended(groupId, baseOffset, bytes);
  };
  oracle.onApplied = (groupId, machine) => {
    const history = mirror.oracle.historyOf(groupId);
    if (history !== undefined) history.compactedTo = machine.compaction.to;
    mirror.oracle.applied(groupId, machine);
  };
  const untilSettled = (): Promise<void> =>
    cluster.until(() => whyUnsettled(nodes) === undefined, cluster.stepMs, 'The cluster does not settle');
  await cluster.form();
  await untilSettled();
  mirror.start();
  await cluster.until(() => mirror.oracle.isCreated, cluster.stepMs, 'No mirror creates the topic');
  for (let left = FAULTS; left > 0; left--) await strike(cluster);
  await cluster.step(mirror.stop());

  await untilSettled();
  random.pick(nodes).wipe(random);
  for (const node of nodes) if (node.state === 'down') node.start();
  await untilSettled();
  await cluster.step(mirror.readLast());
  await untilSettled();
  await expectSameReplicas(cluster);
}

async function strike(cluster: StoryCluster): Promise<void> {
  const { nodes, random, client } = cluster;
  await cluster.step(client.sleep(random.below(600)));
  const victim =
    random.pick([cluster.leaderOf(MIRRORED), cluster.leaderOf(), cluster.controller]) ?? random.pick(nodes);
  if (random.chance(0.4) || victim.state === 'down') cluster.isolate(victim);
  else victim.crash(random, random.chance(0.5));
  await cluster.step(client.sleep(random.below(1_000)));
  cluster.network.heal();
  if (victim.state === 'down') victim.start();
}

async function expectSameReplicas(cluster: StoryCluster): Promise<void> {
  for (const { partition, groupId } of newestImage(cluster.nodes)!.topics.get(MIRRORED)!.partitions) {
    const machines = cluster.nodes
      .map(({ driver }) => driver?.get(groupId)?.stateMachine)
      .filter((machine) => machine instanceof PartitionStateMachine);
    const hashes = await cluster.step(Promise.all(machines.map(hashOfLog)));
    if (new Set(hashes).size > 1) throw new Violation(`The replicas of ${MIRRORED}-${partition} differ`);
  }
}
