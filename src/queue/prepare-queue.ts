/**
 * Turns the options into the group's configs and its dead-letter topic. What is already right needs no permission to
 * alter.
 */
import { alterConfigs, type Config, type ConfigChange, describeConfigs } from '../client/configs.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { RequestError, unlessRejected } from '../client/request-error.ts';
import { createTopic } from '../client/topics.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { metadataApi } from '../kafka-protocol/messages/metadata.ts';
import { BATCH_BYTES_MAX } from '../std/size-limits.ts';
import type { WorkerOptions } from './queue.d.cts';

const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name';
const PREFIX = 'errors.deadletterqueue.topic.name.prefix';
const ENABLE = 'errors.deadletterqueue.group.enable';
const GROUP_DEFAULTS = { 'share.auto.offset.reset': 'earliest', 'share.isolation.level': 'read_committed' };
/** Dead letters are not compressed, so one can be far larger than its job's batch was. */
const TOPIC_DEFAULTS = { [ENABLE]: 'true', 'max.message.bytes': `${BATCH_BYTES_MAX}` };
const DENIED = [ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.GROUP_AUTHORIZATION_FAILED];
const READ_BIT = 1 << 3;

export async function prepareQueue(
  client: KafkaClient,
  options: WorkerOptions,
  report: (error: Error) => void,
): Promise<void> {
  const { topic, group, deadLetterTopic } = options;
  await expectReadable(client, topic).catch(needs(`Read on topic ${topic}`));
  const resource = { kind: 'group', name: group } as const;
  const configs = await describeConfigs(client, resource).catch(needs(`DescribeConfigs on group ${group}`));
  const changes = [...missingDefaults(configs, GROUP_DEFAULTS), ...changesFor(options, configs)];
  if (deadLetterTopic !== undefined) {
    const isNew = find(configs, DEAD_LETTER_TOPIC)?.value !== deadLetterTopic;
    if (isNew) await expectPrefix(client, deadLetterTopic, report);
    await prepareDeadLetterTopic(client, deadLetterTopic, isNew);
  }
  if (changes.length > 0)
    await alterConfigs(client, resource, changes).catch(needs(`AlterConfigs on group ${group}`, changes));
}

/** A `catch` handler that names the permission if the request was denied. */
export function needs(permission: string, changes: readonly ConfigChange[] = []): (cause: unknown) => never {
  const purpose = changes.map(({ name, value }) => `${name}=${value}`).join(' ');
  return (cause) => {
    if (!hasCode(cause, ...DENIED)) throw cause;
    throw new Error(`The worker needs the permission ${permission}${purpose && `, to set ${purpose}`}`, { cause });
  };
}

async function expectReadable(client: KafkaClient, name: string): Promise<void> {
  const body = { topics: [{ name }], allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true };
  const { errorCode, topicAuthorizedOperations } = (await client.ask({ api: metadataApi, body })).topics[0]!;
  const denied = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  if (errorCode === denied || (errorCode === ErrorCode.NONE && (topicAuthorizedOperations & READ_BIT) === 0))
    throw new RequestError(`Topic ${name}`, denied);
}

function changesFor(options: WorkerOptions, configs: readonly Config[]): ConfigChange[] {
  const wanted = [
    // Brokers allow no limit below 2, so with one attempt the worker rejects a job that fails.
    ['attempts', 'share.delivery.count.limit', Math.max(2, options.attempts ?? 0)],
    ['backoffMs', 'share.retry.backoff.ms', options.backoffMs],
    ['maxBackoffMs', 'share.retry.backoff.max.ms', options.maxBackoffMs],
    ['deadLetterTopic', DEAD_LETTER_TOPIC, options.deadLetterTopic],
    ['deadLetterTopic', 'errors.deadletterqueue.copy.record.enable', true],
  ] as const;
  return wanted.flatMap(([option, name, value]) => {
    const config = find(configs, name);
    if (options[option] === undefined || (config?.value ?? '0') === `${value}`) return [];
    if (config === undefined)
      throw new Error(`The option ${option} needs the group config ${name}, which this cluster lacks`);
    return { name, value: `${value}` };
  });
}

async function expectPrefix(client: KafkaClient, topic: string, report: (error: Error) => void): Promise<void> {
  const { brokers } = await client.metadata([]);
  // Any one of them may be silent.
  const own = client.fork();
  const asked = brokers
    .slice(0, 3)
    .map(({ nodeId }) => describeConfigs(own, { kind: 'broker', name: `${nodeId}` }).catch(unlessRejected));
  const prefix = find((await Promise.any(asked).catch(() => undefined)) ?? [], PREFIX)?.value ?? undefined;
  own.close();
  if (topic.startsWith(prefix ?? 'dlq.')) return;
  if (prefix !== undefined)
    throw new Error(`The option deadLetterTopic must start with "${prefix}", the cluster's ${PREFIX}`);
  report(new Error(`Topic ${topic} gets no dead letters unless the cluster's ${PREFIX} was changed from "dlq."`));
}

async function prepareDeadLetterTopic(client: KafkaClient, name: string, isNewToGroup: boolean): Promise<void> {
  const resource = { kind: 'topic', name } as const;
  let configs: Config[];
  try {
    configs = await describeConfigs(client, resource);
  } catch (error) {
    // An administrator has set the group up, and brokers write the letters.
    if (!isNewToGroup && hasCode(error, ...DENIED)) return;
    if (!hasCode(error, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)) needs(`DescribeConfigs on topic ${name}`)(error);
    await createTopic(client, name, { configs: missingDefaults([], TOPIC_DEFAULTS) }).catch((cause) => {
      if (!hasCode(cause, ErrorCode.TOPIC_ALREADY_EXISTS)) needs(`Create on topic ${name}`)(cause);
    });
    return;
  }
  const enable = find(configs, ENABLE);
  if (enable?.value?.toLowerCase() === 'true') return;
  if (enable?.source === 'topic') throw new Error(`The option deadLetterTopic names a topic with ${ENABLE}=false`);
  const changes = missingDefaults(configs, TOPIC_DEFAULTS);
  await alterConfigs(client, resource, changes).catch(needs(`AlterConfigs on topic ${name}`, changes));
}

/** A value that somebody has set for the group or topic stays. */
function missingDefaults(configs: readonly Config[], defaults: Readonly<Record<string, string>>): ConfigChange[] {
  return Object.entries(defaults)
    .filter(([name]) => !['group', 'topic'].includes(find(configs, name)?.source ?? 'default'))
    .map(([name, value]) => ({ name, value }));
}

function find(configs: readonly Config[], name: string): Config | undefined {
  return configs.find((config) => config.name === name);
}

function hasCode(error: unknown, ...codes: readonly number[]): boolean {
  return error instanceof RequestError && codes.includes(error.code);
}
