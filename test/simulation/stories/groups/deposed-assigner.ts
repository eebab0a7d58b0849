/** A coordinator with a slow clock is cut off. It must neither assign nor fence while it has not noticed that. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../../src/kafka-protocol/internal-topics.ts';
import { Violation } from '../../raft-oracle.ts';
import { formGroupStage, ScriptedMember } from './group-stage.ts';

/** Its heartbeats still arrive in time, but it times out long after its followers do. */
const SLOW = 0.2;
const UNAVAILABLE: readonly (number | undefined)[] = [undefined, ErrorCode.NOT_COORDINATOR];

export async function deposedAssigner(seed: number): Promise<void> {
  const slow = seed % 3;
  const cluster = await formGroupStage(
    seed,
    [0, 1, 2].map((at) => (at === slow ? SLOW : 1)),
  );
  const old = cluster.nodes[slow]!;
  const others = cluster.nodes.filter((node) => node !== old);
  await cluster.moveLeader(CONSUMER_OFFSETS_TOPIC, old);
  const member = new ScriptedMember(cluster, 'a');
  await member.beat();
  const epoch = member.epoch;
  cluster.isolate(old);
  const newcomer = new ScriptedMember(cluster, 'b');
  const asks = [
    // Its old assignment, an epoch that it does not know, and a join.
    async () => member.send(await member.connect(old), member.assigned, epoch),
    async () => member.send(await member.connect(old), [], epoch + 1),
    async () => newcomer.send(await newcomer.connect(old), []),
  ];
  for (const ask of asks) {
    if (cluster.replicaOf(old)?.role !== 'leader') throw new Error('The old coordinator stepped down too early');
    const answer = await ask();
    if (!UNAVAILABLE.includes(answer?.errorCode)) {
      throw new Violation(`A coordinator without a quorum responds with ${JSON.stringify(answer)}`);
    }
  }
  const before = `${member.assigned}`;
  if (`${await member.beat(undefined, others)}` !== before || member.epoch !== epoch) {
    throw new Violation('A failover changes the assignment');
  }
}
