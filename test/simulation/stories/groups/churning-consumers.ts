/** Consumers of both protocols churn while coordinators crash, are cut off and hand over, and topics come and go. */
import { Violation } from '../../raft-oracle.ts';
import { fleetOn, formGroupStage, growTopic, STEP_MS, TIMES, untilAssigned } from './group-stage.ts';

const FAULTS = 6;

export async function churningConsumers(seed: number): Promise<void> {
  const cluster = await formGroupStage(seed);
  const { random, time, nodes } = cluster;
  await cluster.createTopic('topic-1');
  const fleet = fleetOn(cluster, seed);
  fleet.churn();
  for (let fault = 0; fault < FAULTS; fault++) {
    await time.runFor(random.next() * 4_000);
    await cluster.until(() => cluster.leaderOf() !== undefined, STEP_MS, 'There is no coordinator');
    const coordinator = cluster.leaderOf()!;
    await random.pick([
      async () => {
        coordinator.crash(random, true);
        await time.runFor(random.next() * 2_000);
        coordinator.start();
        await cluster.until(() => coordinator.state === 'running', STEP_MS, 'A broker does not start');
      },
      async () => {
        cluster.isolate(coordinator);
        await time.runFor(random.next() * 4_000);
        cluster.network.heal();
      },
      () => cluster.moveLeader('__consumer_offsets', random.pick(nodes)),
      () => growTopic(cluster, 'topic-1', fault + 2),
      () =>
        cluster.groupIdOf('topic-2') === undefined ? cluster.createTopic('topic-2') : cluster.deleteTopic('topic-2'),
    ])();
  }
  fleet.calmDown();
  // Members that crashed, and those that are still asleep, keep their partitions for a session.
  await time.runFor(2.5 * TIMES.sessionTimeoutMs);
  await untilAssigned(cluster, fleet, 5 * TIMES.heartbeatIntervalMs);
  if (fleet.ledger.commits === 0) throw new Violation('No commit was acknowledged');
  await cluster.step(fleet.stop());
}
