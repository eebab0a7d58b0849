/** A group changes to KIP-848 and back, one consumer at a time, with a failover in each step. */
import { CONSUMER_OFFSETS_TOPIC } from '../../../../src/kafka-protocol/internal-topics.ts';
import { FLEET_GROUP } from '../../consumers/consumer-fleet.ts';
import type { ModelMember } from '../../consumers/model-member.ts';
import { Violation } from '../../raft-oracle.ts';
import { fleetOn, formGroupStage, TIMES, TOPIC, untilAssigned } from './group-stage.ts';

const SETTLE_MS = 10 * TIMES.heartbeatIntervalMs;

export async function migratingConsumers(seed: number): Promise<void> {
  const cluster = await formGroupStage(seed);
  const { groups } = cluster.oracle;
  const fleet = fleetOn(cluster, seed);
  const all: ModelMember[] = [fleet.addClassic(), fleet.addClassic()];
  const settle = async (): Promise<void> => {
    await cluster.time.runFor(SETTLE_MS);
    await untilAssigned(cluster, fleet, 0);
    if (fleet.members.some(({ partitions }) => partitions.length === 0)) throw new Violation('A consumer is idle');
    const before = [groups.consumerState(FLEET_GROUP)?.header.epoch, fleet.ledger.tenures];
    await cluster.moveLeader(CONSUMER_OFFSETS_TOPIC, cluster.nodes.find((node) => node !== cluster.leaderOf())!);
    await cluster.time.runFor(SETTLE_MS / 2);
    const after = [groups.consumerState(FLEET_GROUP)?.header.epoch, fleet.ledger.tenures];
    if (`${before}` !== `${after}`)
      throw new Violation(`A failover changes epoch and tenures from ${before} to ${after}`);
  };
  await settle();
  const addConsumer = (): ModelMember => fleet.addConsumer({ names: [TOPIC], regex: '', assignor: null });
  for (const add of [addConsumer, addConsumer, () => fleet.addClassic(), () => fleet.addClassic()]) {
    all.push(add());
    await settle();
    await cluster.step(fleet.remove(fleet.members[0]!));
  }
  await settle();
  if (groups.upgrades !== 1 || groups.downgrades !== 1) {
    throw new Violation(`The group had ${groups.upgrades} upgrades and ${groups.downgrades} downgrades`);
  }
  const loser = all.find(({ losses }) => losses > 0);
  if (loser !== undefined) throw new Violation(`${loser.name} lost its partitions without a commit`);
  await cluster.step(fleet.stop());
}
