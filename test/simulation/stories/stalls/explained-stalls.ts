/**
 * One or two faults last for minutes. Doctor must have a finding for each activity that stalls. After the faults end,
 * everything must resume, and doctor must have no warnings.
 */

import type { Finding } from '../../../../src/admin-api/finding.ts';
import { alterPartitionReassignmentsApi } from '../../../../src/kafka-protocol/messages/alter-partition-reassignments.ts';
import { findingsOf } from '../../cluster/recovery-operator.ts';
import { Violation } from '../../raft-oracle.ts';
import type { StoryCluster } from '../story-cluster.ts';
import { type Activity, activitiesOf } from './activities.ts';
import { BusyStage, TOPICS } from './busy-stage.ts';
import { LASTING_FAULTS } from './lasting-faults.ts';

/** Doctor calls a backup old after five minutes. */
const FAULT_MS = 330_000;
const WATCH_MS = 60_000;
const HEAL_MS = 90_000;
const ASK_MS = 120_000;

export async function explainedStalls(seed: number): Promise<void> {
  const stage = new BusyStage(seed);
  const { cluster } = stage;
  const { random, time } = cluster;
  await stage.start();
  await wait(cluster, 25_000);

  const names = Object.keys(LASTING_FAULTS);
  const faults = [names[(seed - 1) % names.length]!, ...(seed > names.length ? [random.pick(names)] : [])];
  const nodes = random.shuffle(cluster.nodes);
  stage.faultsEndMs = time.now + FAULT_MS + ASK_MS;
  if (random.chance(0.5)) await startMove(cluster);
  const heals = faults.map((name, at) => LASTING_FAULTS[name]!(stage, [nodes[2 * at]!, nodes[2 * at + 1]!]));
  await wait(cluster, FAULT_MS - WATCH_MS);
  const stalls = await watch(stage);
  const codes = new Set((await askDoctor(cluster)).map(({ code }) => code));
  const unexplained = stalls.find(({ explainedBy }) => !explainedBy.some((code) => codes.has(code)));
  if (unexplained !== undefined) {
    throw new Violation(`With ${faults}, ${unexplained.name} stands still, and doctor only finds: ${[...codes]}`);
  }

  for (const heal of heals) heal();
  const isStalled = cluster.nodes.some(({ stalledUntilMs }) => stalledUntilMs > 0);
  await wait(cluster, HEAL_MS + (isStalled ? stage.faultsEndMs - time.now : 0));
  const [stall] = await watch(stage);
  if (stall !== undefined) throw new Violation(`After ${faults}, ${stall.name} does not resume`);
  const warning = (await askDoctor(cluster)).find(({ severity }) => severity !== 'notice');
  if (warning !== undefined) throw new Violation(`After ${faults}, doctor still says: ${warning.problem}`);
}

/** The activities that have work and do not move. */
async function watch(stage: BusyStage): Promise<Activity[]> {
  const before = activitiesOf(stage);
  await wait(stage.cluster, WATCH_MS);
  const still = activitiesOf(stage).filter(
    ({ progress }, at) => progress !== undefined && progress === before[at]!.progress,
  );
  return still.filter(({ fedBy }) => !still.some(({ name }) => name === fedBy));
}

async function startMove(cluster: StoryCluster): Promise<void> {
  const { client, random, nodes } = cluster;
  const replicas = random.shuffle(nodes.map(({ brokerId }) => brokerId)).slice(0, 3);
  const topics = [{ name: random.pick(Object.keys(TOPICS)), partitions: [{ partitionIndex: 0, replicas }] }];
  const asked = client.ask(alterPartitionReassignmentsApi, 0, { timeoutMs: 1_000, topics });
  await cluster.settle(asked, ASK_MS, 'A reassignment gets no answer');
}

async function askDoctor(cluster: StoryCluster): Promise<Finding[]> {
  const answers = Promise.all(cluster.nodes.map(({ port }) => findingsOf(cluster.client, port)));
  return (await cluster.settle(answers, ASK_MS, 'Doctor does not end')).flat();
}

function wait(cluster: StoryCluster, durationMs: number): Promise<void> {
  return cluster.settle(cluster.client.sleep(durationMs), 2 * durationMs, 'Time stands still');
}
