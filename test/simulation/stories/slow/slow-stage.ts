/** What the stories about slow brokers share. */
import type { KafkajsWorkload } from '../../cluster/kafkajs/kafkajs-workload.ts';
import { findingsOf } from '../../cluster/recovery-operator.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { EXACTLY_ONCE, sendsResolve, startKafkajs } from '../kafkajs/kafkajs-stage.ts';
import type { StoryCluster } from '../story-cluster.ts';

const PACE_MS = 150;
/** The longest rest of a sender between two sends, in stories of this length. */
export const REST_MS = 4 * PACE_MS;

export async function startSenders(cluster: StoryCluster, brokers: 3 | 5): Promise<KafkajsWorkload> {
  const senders = [EXACTLY_ONCE, { ...EXACTLY_ONCE, kind: 'default' as const }];
  const workload = await startKafkajs(cluster, brokers, { senders, paceMs: PACE_MS });
  await sendsResolve(cluster, workload, 2);
  return workload;
}

export function wait(cluster: StoryCluster, durationMs: number): Promise<void> {
  return cluster.step(cluster.client.sleep(durationMs));
}

/** Each sender has its next `count` sends acknowledged within `limitMs` each, and none of its sends has ever failed. */
export async function expectSends(
  cluster: StoryCluster,
  workload: KafkajsWorkload,
  count: number,
  limitMs: number,
): Promise<void> {
  for (let sent = 0; sent < count; sent++) await sendsResolve(cluster, workload, 1, limitMs + REST_MS);
  if (workload.applications.some(({ failedSends }) => failedSends > 0)) throw new Violation('A send has failed');
}

export function total(
  nodes: readonly SimulatedNode[],
  metric: 'electionsStarted' | 'leadershipsWon' | 'leadershipsLost' | 'degradations',
): number {
  return nodes.reduce((sum, { driver }) => sum + (driver?.metrics[metric] ?? 0), 0);
}

export async function expectFinding(
  cluster: StoryCluster,
  node: SimulatedNode,
  codes: readonly string[],
): Promise<void> {
  const findings = await cluster.step(findingsOf(cluster.client, node.port));
  if (findings.some(({ code, broker }) => broker === node.brokerId && codes.includes(code))) return;
  throw new Violation(`Doctor does not name broker ${node.brokerId}, and finds: ${findings.map(({ code }) => code)}`);
}
