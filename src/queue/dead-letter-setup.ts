/** Names, creates and enables a group's dead-letter topic. */
import { alterConfigs, type Config, type ConfigChange, describeConfigs, latestConfigs } from '../client/configs.ts';
import { readFeatureLevel, SOFTWARE } from '../client/feature-level.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { requireOffsets } from '../client/list-offsets.ts';
import { unlessRejected } from '../client/request-error.ts';
import { partitionsOf } from '../client/topic-partition.ts';
import { createTopic } from '../client/topics.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { apiVersionsApi } from '../kafka-protocol/messages/api-versions.ts';
import { flotillaCommand } from '../std/command-text.ts';
import { LEVEL } from '../std/feature-level.ts';
import { BATCH_BYTES_MAX } from '../std/size-limits.ts';
import { find, missingDefaults } from './own-configs.ts';
import { DENIED, hasCode, needs, SetupError } from './permissions.ts';
import type { WorkerOptions } from './queue.d.cts';

export const PREFIX = 'errors.deadletterqueue.topic.name.prefix';
export const DEFAULT_PREFIX = 'dlq.';
const ENABLE = 'errors.deadletterqueue.group.enable';
/** Dead letters are not compressed, so one can be far larger than its job's batch was. */
const TOPIC_DEFAULTS = { [ENABLE]: 'true', 'max.message.bytes': `${BATCH_BYTES_MAX}` };
const BACKUP = 'backup.enable';
const MONTH_MS = 30 * 86_400_000;
const NAME_LENGTH_MAX = 240;

export interface DeadLetterTopic {
  readonly name: string;
  /** The topic of the jobs. */
  readonly source: string;
  readonly isNewToGroup: boolean;
  /** The user has named it. Otherwise an existing topic of that name may serve another purpose. */
  readonly isChosen: boolean;
}

/** An upgraded Kafka accepts the configs before this feature is raised, and writes no letters. */
export async function expectDeadLetters(client: KafkaClient): Promise<void> {
  const { finalizedFeatures } = await client.ask({ api: apiVersionsApi, body: SOFTWARE });
  if (finalizedFeatures.some(({ name, maxVersionLevel }) => name === 'share.version' && maxVersionLevel >= 2)) return;
  throw new SetupError('Kafka writes them from 4.4 on, with the feature share.version=2');
}

/** Undefined if the worker may not see it. */
export async function clusterPrefix(client: KafkaClient): Promise<string | undefined> {
  const { brokers } = await client.metadata([]);
  // Several brokers are asked, because one may be silent.
  const own = client.fork();
  const asked = brokers
    .slice(0, 3)
    .map(({ nodeId }) => describeConfigs(own, { kind: 'broker', name: `${nodeId}` }, [PREFIX]).catch(unlessRejected));
  const configs = await Promise.any(asked).catch(() => undefined);
  own.close();
  return find(configs ?? [], PREFIX)?.value ?? undefined;
}

export function defaultName({ group, topic }: WorkerOptions, prefix: string | undefined): string {
  const name = `${prefix || DEFAULT_PREFIX}${group.replace(/[^\w.-]/g, '-')}`.slice(0, NAME_LENGTH_MAX);
  return name === topic ? `${name}.dead` : name;
}

export async function prepareDeadLetterTopic(client: KafkaClient, topic: DeadLetterTopic): Promise<void> {
  const { name, isNewToGroup } = topic;
  let configs: Config[];
  try {
    configs = await describeConfigs(client, { kind: 'topic', name }, [ENABLE, BACKUP]);
  } catch (error) {
    // An administrator has set the group up, and brokers write the letters.
    if (!isNewToGroup && hasCode(error, ...DENIED)) return;
    if (!hasCode(error, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)) needs(`DescribeConfigs on topic ${name}`)(error);
    return create(client, topic);
  }
  if (!isEnabled(configs)) return adopt(client, topic);
  if (!topic.isChosen && find(configs, BACKUP)?.source === 'default') await followBackup(client, topic);
}

async function create(client: KafkaClient, topic: DeadLetterTopic): Promise<void> {
  try {
    await createTopic(client, topic.name, { configs: missingDefaults([], await newConfigs(client, topic)) });
  } catch (error) {
    if (!hasCode(error, ErrorCode.TOPIC_ALREADY_EXISTS)) needs(`Create on topic ${topic.name}`)(error);
    await adopt(client, topic);
  }
}

/** A reader of the letters creates their topic if it starts first. Any other topic needs its owner's consent. */
async function adopt(client: KafkaClient, topic: DeadLetterTopic): Promise<void> {
  const { name, isChosen } = topic;
  // Before the configs are read, because another worker may enable the topic and fill it meanwhile.
  const isUnused = isChosen ? false : await isEmpty(client, name);
  const configs = await latestConfigs(client, { kind: 'topic', name });
  if (isEnabled(configs)) return;
  if (find(configs, ENABLE)?.source === 'topic') throw new SetupError(`Topic ${name} has ${ENABLE}=false`);
  if (!isChosen && (!isUnused || configs.some(({ source }) => source === 'topic'))) {
    const command = flotillaCommand('topics', 'alter', { operand: name }, `${ENABLE}=true`);
    throw new SetupError(`Topic ${name} has records or configs already. To use it anyway, run ${command}`);
  }
  await alterTopic(client, name, missingDefaults(configs, isChosen ? TOPIC_DEFAULTS : await newConfigs(client, topic)));
}

/** The jobs' topic may have left the backup since its dead-letter topic was created. */
async function followBackup(client: KafkaClient, { name, source }: DeadLetterTopic): Promise<void> {
  const wanted = backupConfigs(await visibleConfigs(client, source));
  if (Object.keys(wanted).length === 0) return;
  await alterTopic(client, name, missingDefaults(await latestConfigs(client, { kind: 'topic', name }), wanted));
}

/** Brokers keep open letters. If the jobs' topic has its own retention, the letters get a month more instead. */
async function newConfigs(client: KafkaClient, { source }: DeadLetterTopic): Promise<Record<string, string>> {
  const jobs = await visibleConfigs(client, source);
  const configs = { ...TOPIC_DEFAULTS, 'cleanup.policy': 'delete', ...backupConfigs(jobs) };
  const retention = find(jobs, 'retention.ms');
  if (retention?.source !== 'topic' && (await readFeatureLevel(client)).before >= LEVEL.keptJobs) return configs;
  const jobsMs = Number(retention?.value ?? 0);
  const retentionMs = jobsMs >= 0 && Number.isSafeInteger(jobsMs + MONTH_MS) ? jobsMs + MONTH_MS : -1;
  return { ...configs, 'retention.ms': `${retentionMs}` };
}

/** A letter has its job's record, so it must not bring that into the backup. */
function backupConfigs(jobs: readonly Config[]): Record<string, string> {
  return find(jobs, BACKUP)?.value?.trim().toLowerCase() === 'false' ? { [BACKUP]: 'false' } : {};
}

function isEnabled(configs: readonly Config[]): boolean {
  return find(configs, ENABLE)?.value?.toLowerCase() === 'true';
}

async function isEmpty(client: KafkaClient, name: string): Promise<boolean> {
  const ends = await partitionsOf(client, name)
    .then((partitions) => requireOffsets(client, partitions, 'latest'))
    .catch(needs(`Describe on topic ${name}`));
  return ends.every((end) => end === 0);
}

async function visibleConfigs(client: KafkaClient, name: string): Promise<readonly Config[]> {
  return (await describeConfigs(client, { kind: 'topic', name }).catch(unlessRejected)) ?? [];
}

async function alterTopic(client: KafkaClient, name: string, changes: readonly ConfigChange[]): Promise<void> {
  if (changes.length === 0) return;
  await alterConfigs(client, { kind: 'topic', name }, changes).catch(needs(`AlterConfigs on topic ${name}`, changes));
}
