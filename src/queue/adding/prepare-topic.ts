/** Creates a queue's topic if it is missing. An existing one is never changed. */

import { DELAYS } from '../../client/expect-delays.ts';
import type { KafkaClient, Metadata } from '../../client/kafka-client.ts';
import { createTopic } from '../../client/topics.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { QUEUE_UNFINISHED_MS } from '../../std/job-retention.ts';
import { missingDefaults } from '../own-configs.ts';
import { expectAllowed, hasCode, needs } from '../permissions.ts';
import type { QueueOptions } from '../queue.d.cts';

const CONFIGS = { [DELAYS]: 'true', 'retention.unfinished.ms': `${QUEUE_UNFINISHED_MS}` };
/** For Kafka, and below feature level 16. The cluster's default could be to compact the jobs. */
const PLAIN_CONFIGS = { 'cleanup.policy': 'delete' };

/** A broker without a controller cannot tell whether the topic exists. */
function mayBeMissing({ topics }: Metadata): boolean {
  const { errorCode } = topics[0]!;
  return errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION || errorCode === ErrorCode.LEADER_NOT_AVAILABLE;
}

export async function prepareTopic(client: KafkaClient, options: QueueOptions, known: Metadata): Promise<Metadata> {
  const { topic } = options;
  if (mayBeMissing(known))
    await create(client, options).catch(needs(`Create on topic ${topic}, which is missing`, [], 'queue'));
  return expectAllowed(client, topic, 'write').catch(needs(`Write on topic ${topic}`, [], 'queue'));
}

async function create(
  client: KafkaClient,
  options: QueueOptions,
  configs: Record<string, string> = CONFIGS,
): Promise<void> {
  const { topic, partitions } = options;
  try {
    await createTopic(client, topic, { partitions, configs: missingDefaults([], configs) });
  } catch (error) {
    if (configs === CONFIGS && hasCode(error, ErrorCode.INVALID_CONFIG)) return create(client, options, PLAIN_CONFIGS);
    if (!hasCode(error, ErrorCode.TOPIC_ALREADY_EXISTS)) throw error;
  }
}
