/** Creates a queue's topic if it is missing, and lets retention know that it has jobs. */

import { alterConfigs, type Config, describeConfigs, latestConfigs } from '../../client/configs.ts';
import { DELAY_MAX, DELAYS } from '../../client/expect-delays.ts';
import type { KafkaClient, Metadata } from '../../client/kafka-client.ts';
import { unlessRejected } from '../../client/request-error.ts';
import { createTopic } from '../../client/topics.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { QUEUE_UNFINISHED_MS } from '../../std/job-retention.ts';
import { find, missingDefaults } from '../own-configs.ts';
import { expectAllowed, hasCode, needs } from '../permissions.ts';
import type { QueueOptions } from '../queue.d.cts';

const MARK = { name: 'retention.unfinished.ms', value: `${QUEUE_UNFINISHED_MS}` };
const CONFIGS = { [DELAYS]: 'true', [MARK.name]: MARK.value };
/** For Kafka. The cluster's default could be to compact the jobs. */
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
  const metadata = await expectAllowed(client, topic, 'write').catch(needs(`Write on topic ${topic}`, [], 'queue'));
  await markAsQueue(client, topic).catch(unlessRejected);
  if (options.maxDelayMs !== undefined) await allowDelay(client, topic, options.maxDelayMs);
  return metadata;
}

/** It never lowers the limit, because another process may need it. Kafka has none. */
async function allowDelay(client: KafkaClient, name: string, delayMs: number): Promise<void> {
  const resource = { kind: 'topic', name } as const;
  const configs = await latestConfigs(client, resource).catch(needs(`DescribeConfigs on topic ${name}`, [], 'queue'));
  if (!(Number(find(configs, DELAY_MAX)?.value) < delayMs)) return;
  const changes = [{ name: DELAY_MAX, value: `${delayMs}` }];
  await alterConfigs(client, resource, changes).catch(needs(`AlterConfigs on topic ${name}`, changes, 'queue'));
}

/** Until a worker has fetched from it, nothing else tells a broker that a topic from another tool has jobs. */
async function markAsQueue(client: KafkaClient, name: string): Promise<void> {
  const resource = { kind: 'topic', name } as const;
  if (!needsMark(await describeConfigs(client, resource))) return;
  // One broker may not have heard of a retention that was just chosen.
  if (needsMark(await latestConfigs(client, resource))) await alterConfigs(client, resource, [MARK]);
}

function needsMark(configs: readonly Config[]): boolean {
  const isChosen = (name: string): boolean => find(configs, name)?.source === 'topic';
  const canHaveMark = find(configs, MARK.name) !== undefined && find(configs, 'cleanup.policy')?.value === 'delete';
  return canHaveMark && ![MARK.name, 'retention.ms'].some(isChosen);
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
