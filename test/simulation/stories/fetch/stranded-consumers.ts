/**
 * Consumers read from the follower in their rack, which then stops being of use: it is cut off from the other brokers,
 * its disk is full, or clients cannot reach it. They must get every record from the leader, and return afterwards.
 */

import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { fetchApi } from '../../../../src/kafka-protocol/messages/fetch.ts';
import { ClientSession } from '../../../support/clients/client-session.ts';
import { Violation } from '../../raft-oracle.ts';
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

  // A consumer learns of a new leader epoch, but the follower does not.
  cluster.isolate(follower);
  await cluster.moveLeader(TOPIC, third);
  await stage.expectRead(TOPIC, java.cursors, 'A consumer gets no records from a new leader');
  const currentLeaderEpoch = cluster.replicaOf(third, TOPIC)!.currentTerm;
  const wanted = new ClientSession(11, false).request([{ ...java.cursors[0]!.position, currentLeaderEpoch }]);
  const connection = await cluster.step(cluster.client.connect(follower.port));
  const body = { maxWaitMs: 0, minBytes: 1, rackId: stage.rack, ...wanted };
  const { responses } = await cluster.step(connection!.request(fetchApi, 11, body, STEP_MS));
  if (responses[0]!.partitions[0]!.errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER) {
    throw new Violation("A follower with an old leader epoch does not send Java's consumer back");
  }
  cluster.network.heal();
  await stage.expectAtFollower(TOPIC, java.cursors);

  // To the leader, this follower looks healthy.
  cluster.clients.block(follower.brokerId);
  await cluster.time.runFor(500);
  await stage.expectRead(TOPIC, java.cursors, 'A consumer is always sent to a follower that it cannot reach');
}
