/** A replica of a tiered topic is wiped, re-replicated and elected. It must also serve the tiered records. */
import { Violation } from '../raft-oracle.ts';
import { readAll, STEP_MS, TOPIC, writeTieredTopic } from './tiered-topic.ts';

export async function refilledTieredReplica(seed: number): Promise<void> {
  const { cluster } = await writeTieredTopic(seed);
  const { random, nodes } = cluster;
  const written = await cluster.settle(readAll(cluster), STEP_MS, 'The records cannot be read');
  // More than a WAL holds, so that the replica gets a snapshot transfer instead of the log.
  await cluster.createTopic('filler');
  for (let i = 0; i < 30; i++)
    await cluster.append('filler', random.bytes(40_000), STEP_MS, 'A record is not acknowledged');
  const victim = random.pick(nodes);
  victim.wipe(random);
  victim.start();
  const isVoter = (): boolean => {
    const replica = cluster.replicaOf(victim, TOPIC);
    return replica?.membership.voters.some(({ replicaId }) => replicaId === replica.replicaId) === true;
  };
  await cluster.until(isVoter, STEP_MS, 'The empty broker is not filled');
  await cluster.moveLeader(TOPIC, victim);
  const read = await cluster.settle(readAll(cluster), STEP_MS, 'A replica that was filled again lacks old records');
  if (!read.equals(written)) throw new Violation('A replica that was filled again serves other records');
}
