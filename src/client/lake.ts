/** Questions to the brokers that export topics into tables. */

import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { lakeApi } from '../kafka-protocol/messages/lake.ts';
import { flotillaCommand } from '../std/command-text.ts';
import type { RejectsSummary } from '../std/rejects-summary.ts';
import type { KafkaClient } from './kafka-client.ts';
import { expectNone } from './request-error.ts';

export interface Export {
  readonly topic: string;
  readonly location?: string;
  readonly state: 'running' | 'paused' | 'failing';
  readonly problem?: string;
  readonly lagRecords: number;
  readonly lagMs: number;
  readonly completeUntilMs?: number;
  /** Both since this broker began to export the topic. */
  readonly rows: number;
  readonly rejects: number;
}

export interface BrokerExports {
  readonly exports: readonly Export[];
  /** Why the broker can export nothing. */
  readonly obstacle?: string;
}

export async function exportsOf(client: KafkaClient, broker: number): Promise<BrokerExports> {
  const question = { api: lakeApi, body: { command: 'status', topic: null, options: toBytes({}) } };
  const { errorCode, errorMessage, result } = await client.askBroker(broker, question);
  if (errorMessage !== null) return { exports: [], obstacle: errorMessage };
  expectNone(`Exports of broker ${broker}`, errorCode);
  return fromBytes(result) as BrokerExports;
}

export async function rejectsOf(client: KafkaClient, topic: string): Promise<RejectsSummary> {
  return (await askLakeLong(client, 'rejects', topic)) as RejectsSummary;
}

export async function replayRejects(client: KafkaClient, topic: string) {
  return (await askLakeLong(client, 'replay', topic)) as { replayed: number; rejects: number };
}

/** As {@link askLake}, for what may take longer than an answer. */
export async function askLakeLong(client: KafkaClient, command: string, topic: string): Promise<object> {
  for (;;) {
    const answer = await askLake(client, command, topic, { asksAgain: true });
    if (!('isDone' in answer) || answer.isDone !== false) return answer;
  }
}

/** Of the broker that exports the topic: the one that leads partition 0. */
export async function askLake(
  client: KafkaClient,
  command: string,
  topic: string,
  options: object = {},
): Promise<object> {
  const { errorCode, errorMessage, result } = await client.askLeader(topic, 0, {
    api: lakeApi,
    body: { command, topic, options: toBytes(options) },
    codeOf: (response) => response.errorCode,
  });
  if (errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) throw notExported(topic);
  if (errorMessage !== null) throw new Error(`Topic ${topic}: ${errorMessage}`);
  expectNone(`Topic ${topic}`, errorCode);
  return fromBytes(result);
}

function toBytes(value: object): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

function fromBytes(bytes: Uint8Array): object {
  return JSON.parse(Buffer.from(bytes).toString());
}

export function notExported(topic: string): Error {
  return new Error(
    `Topic ${topic} is not exported: ${flotillaCommand('topics', 'alter', { operand: topic }, 'iceberg.enable=true')}`,
  );
}
