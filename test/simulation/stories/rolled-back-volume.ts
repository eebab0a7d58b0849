/**
 * Two brokers acknowledge records while the third is cut off. One of the two dies, and the other is restored from a
 * snapshot that was taken while it ran. If the third accepted it, they would elect a leader that lacks the records.
 */

import { IdentityError } from '../../../src/raft/identity/identity-error.ts';
import { StoreError } from '../../../src/server/create-replicas.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const STEP_MS = 60_000;
/** Longer than a broker takes to record the positions of its peers. */
const RECORDED_MS = 12_000;
const HEARTBEATS_MS = 400;

export async function rolledBackVolume(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { random, time } = cluster;
  const [holder, witness, victim] = random.shuffle([...cluster.nodes]) as [SimulatedNode, SimulatedNode, SimulatedNode];
  const append = (): Promise<void> => cluster.append(TOPIC, random.bytes(100), STEP_MS, 'A record is not acknowledged');
  await cluster.form();
  await cluster.createTopic(TOPIC);
  await append();
  const snapshot = victim.disk.clone();
  await append();
  const witnessRestarts = seed % 2 === 1;
  await time.runFor(witnessRestarts ? RECORDED_MS : HEARTBEATS_MS);

  if (witnessRestarts) witness.crash(random, true);
  else cluster.isolate(witness);
  for (let i = 0; i < 10; i++) await append();
  for (const node of [holder, victim]) node.crash(random, false);
  snapshot.crash(random);
  victim.disk = snapshot;
  if (witnessRestarts) witness.start();
  else cluster.network.heal();

  let refusals = 0;
  cluster.onFailed = (node, error) => {
    if (node !== victim || !(error instanceof (refusals === 0 ? StoreError : IdentityError))) return false;
    refusals++;
    node.crash(random, true);
    return true;
  };
  // Later starts are refused by the mark in its own directory, without any peer.
  for (let attempt = 1; attempt <= 3; attempt++) {
    victim.start();
    const hasLeader = (): boolean => cluster.leaderOf(TOPIC) !== undefined && victim.state === 'running';
    await cluster.until(() => refusals === attempt || hasLeader(), STEP_MS, 'A start does not end');
    if (refusals < attempt) throw new Violation('A broker that was restored from a snapshot is part of a quorum');
  }
  victim.wipe(random);
  for (const node of [holder, victim]) node.start();
  await append();
}
