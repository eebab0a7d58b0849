/** Admin operations for the kafkajs clients. Each makes one attempt, and returns whether it succeeded. */
import { EXEMPT_CLIENT_IDS } from '../../../../src/broker/config/gateway-properties.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { createTopicsApi } from '../../../../src/kafka-protocol/messages/create-topics.ts';
import { incrementalAlterConfigsApi } from '../../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import type { VirtualClient } from '../virtual-client.ts';

const BROKER = 4;
const SET = 0;

export interface TopicShape {
  readonly partitions: number;
  readonly replicationFactor: number;
  readonly configs: Readonly<Record<string, string>>;
}

export async function createTopic(client: VirtualClient, name: string, shape: TopicShape): Promise<boolean> {
  const configs = Object.entries(shape.configs).map(([name, value]) => ({ name, value }));
  const { partitions: numPartitions, replicationFactor } = shape;
  const topics = [{ name, numPartitions, replicationFactor, assignments: [], configs }];
  const answer = await client.ask(createTopicsApi, 4, { topics, timeoutMs: 1_000, validateOnly: false }, 2_000);
  const errorCode = answer?.topics[0]?.errorCode;
  if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return true;
  client.switchBroker();
  return false;
}

export async function exemptClients(client: VirtualClient, value: string): Promise<boolean> {
  const configs = [{ name: EXEMPT_CLIENT_IDS, configOperation: SET, value }];
  const resources = [{ resourceType: BROKER, resourceName: '', configs }];
  const answer = await client.ask(incrementalAlterConfigsApi, 1, { resources, validateOnly: false });
  if (answer?.responses[0]?.errorCode === ErrorCode.NONE) return true;
  client.switchBroker();
  return false;
}
