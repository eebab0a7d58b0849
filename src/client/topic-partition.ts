import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import type { KafkaClient } from './kafka-client.ts';
import { expectGranted, RequestError } from './request-error.ts';

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export function nameOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

export function byName(a: TopicPartition, b: TopicPartition): number {
  if (a.topic === b.topic) return a.partition - b.partition;
  return a.topic < b.topic ? -1 : 1;
}

/** Groups partitions by topic, as most requests need them. */
export function perTopic<P extends TopicPartition, Described>(
  partitions: readonly P[],
  describe: (partition: P) => Described,
): { name: string; partitions: Described[] }[] {
  const topics = new Map<string, { name: string; partitions: Described[] }>();
  for (const each of partitions) {
    const topic = topics.get(each.topic) ?? { name: each.topic, partitions: [] };
    topics.set(each.topic, topic);
    topic.partitions.push(describe(each));
  }
  return [...topics.values()];
}

/** All partitions of a topic, or `only` some. Throws if the topic or one of those does not exist. */
export async function partitionsOf(
  client: KafkaClient,
  topic: string,
  only?: readonly number[],
): Promise<TopicPartition[]> {
  const { errorCode, partitions } = (await client.metadata([topic])).topics[0]!;
  if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
    throw new RequestError(`Topic ${topic} does not exist`, errorCode);
  }
  expectGranted(`Topic ${topic}`, 'Describe, Read or Write on the topic', errorCode);
  const missing = only?.find((partition) => partition >= partitions.length);
  if (missing !== undefined) throw noSuchPartition({ topic, partition: missing }, partitions.length);
  return [...new Set(only ?? partitions.keys())].map((partition) => ({ topic, partition }));
}

export function noSuchPartition({ topic, partition }: TopicPartition, count: number): Error {
  return new Error(`Topic ${topic} has no partition ${partition}, only ${count === 1 ? '0' : `0 to ${count - 1}`}`);
}
