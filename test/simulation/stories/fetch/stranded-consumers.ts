/**
 * Consumers read from the follower in their rack, which then stops being of use: it is cut off from the other brokers,
 * its disk is full, or clients cannot reach it. They must get every record from the leader, and return afterwards.
 */
import { RackStage, STEP_MS } from './rack-stage.ts';

const TOPIC = 'topic';

export async function strandedConsumers(seed: number): Promise<void> {
  const stage = new RackStage(seed);
  const { cluster, follower, third } = stage;
  await cluster.form();
  await stage.createTopic(TOPIC);
  const java = stage.poll([stage.cursor(TOPIC)]);
  const others = [{ isSticky: true }, { usesSessions: false }].map((kind) => stage.poll([stage.cursor(TOPIC)], kind));
  const cursors = [java, ...others].flatMap((each) => each.cursors);
  await stage.expectAtFollower(TOPIC, cursors);

  cluster.isolate(follower);
  await stage.expectRead(TOPIC, cursors, 'A consumer stays with a follower that is cut off');
  cluster.network.heal();
  await stage.expectAtFollower(TOPIC, cursors);

  const { capacityBytes, usedBytes } = follower.disk;
  follower.disk.capacityBytes = usedBytes;
  await cluster.until(() => follower.driver!.diskFull, STEP_MS, 'A broker does not notice that its disk is full');
  await cluster.time.runFor(500);
  await stage.expectRead(TOPIC, cursors, 'A consumer stays with a follower whose disk is full');
  follower.disk.capacityBytes = capacityBytes;
  await stage.expectAtFollower(TOPIC, cursors);
  for (const each of others) each.stop();

  // The consumer learns of the new leader epoch, but the follower does not.
  cluster.isolate(follower);
  await cluster.moveLeader(TOPIC, third);
  java.stop();
  await cluster.until(
    () => cluster.replicaOf(follower, TOPIC)!.leader === undefined,
    STEP_MS,
    'A leader is not missed',
  );
  const informed = stage.poll([stage.cursor(TOPIC)]);
  const cursor = informed.cursors[0]!;
  await stage.expectRead(TOPIC, [cursor], 'A consumer gets no records from a new leader');
  cursor.preferred = follower.port;
  await cluster.time.runFor(500);
  await stage.expectRead(TOPIC, [cursor], 'A consumer stays with a follower that has an old leader epoch');
  cluster.network.heal();
  await stage.expectAtFollower(TOPIC, [cursor]);

  // To the leader, this follower looks healthy.
  cluster.clients.block(follower.brokerId);
  await cluster.time.runFor(500);
  await stage.expectRead(TOPIC, [cursor], 'A consumer is always sent to a follower that it cannot reach');
}
