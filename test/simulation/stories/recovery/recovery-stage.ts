/** The command line's part in the stories about recoveries. */

import { RECOVERY, type RecoveryPlan } from '../../../../src/admin-api/recovery.ts';
import { runCommand } from '../../../../src/client/admin/run-command.ts';
import { KafkaClient } from '../../../../src/client/kafka-client.ts';
import { type RecoveryOutcome, recoverCluster } from '../../../../src/client/operations/recover-cluster.ts';
import { TOOL_CLIENT_ID } from '../../../../src/kafka-protocol/tool-client-id.ts';
import { readCommitted } from '../../cluster/combined/read-committed.ts';
import { confirmRetention } from '../../cluster/confirm-retention.ts';
import { Violation } from '../../raft-oracle.ts';
import type { StoryCluster } from '../story-cluster.ts';

export const TOPIC = 'orders';
export const GROUP = 'billing';
export const STEP_MS = 120_000;

/** It bootstraps from broker 1. */
export function clientOf({ nodes, clients, time }: StoryCluster): KafkaClient {
  return new KafkaClient({
    bootstrap: [{ host: '127.0.0.1', port: nodes[0]!.port }],
    connect: ({ port }) => clients.connect(port),
    timers: time,
    clock: time,
    clientId: TOOL_CLIENT_ID,
    timeoutMs: 30_000,
  });
}

export async function dryRun(client: KafkaClient, brokers: readonly number[]): Promise<RecoveryPlan> {
  await client.metadata([]);
  return runCommand(client, RECOVERY.plan, { brokers });
}

export async function execute(client: KafkaClient, brokers: readonly number[]): Promise<RecoveryOutcome> {
  return recoverCluster(client, await dryRun(client, brokers), () => undefined);
}

export async function recoverAll(cluster: StoryCluster, brokers: readonly number[]): Promise<RecoveryOutcome> {
  const outcome = await cluster.step(execute(clientOf(cluster), brokers));
  if (!outcome.isDone) throw new Violation(`The recovery does not end: ${JSON.stringify(outcome)}`);
  await cluster.step(confirmRetention(cluster.client));
  return outcome;
}

export async function write(cluster: StoryCluster, name: string, count: number, topic = TOPIC): Promise<string[]> {
  const values = Array.from({ length: count }, (_, at) => `${name}-${at}`);
  for (const value of values) await cluster.append(topic, Buffer.from(value), STEP_MS, 'A record is not acknowledged');
  return values;
}

export async function valuesIn(cluster: StoryCluster, topic = TOPIC): Promise<string[]> {
  const { records } = await cluster.step(readCommitted(cluster.client, topic, 0));
  return records.map(({ value }) => `${Buffer.from(value ?? [])}`);
}

export function expectSame(what: string, found: unknown, expected: unknown): void {
  const [some, other] = [JSON.stringify(found), JSON.stringify(expected)];
  if (some !== other) throw new Violation(`${what}: ${some} instead of ${other}`);
}
