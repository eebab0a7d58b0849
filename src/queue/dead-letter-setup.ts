/** Names, creates and enables a group's dead-letter topic. */
import { alterConfigs, type Config, describeConfigs, latestConfigs, visibleTopicConfigs } from '../client/configs.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { unlessRejected } from '../client/request-error.ts';
import { createTopic } from '../client/topics.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { BATCH_BYTES_MAX } from '../std/size-limits.ts';
import { find, missingDefaults } from './own-configs.ts';
import { DENIED, hasCode, needs, SetupError } from './permissions.ts';
import type { WorkerOptions } from './queue.d.cts';

export const PREFIX = 'errors.deadletterqueue.topic.name.prefix';
export const DEFAULT_PREFIX = 'dlq.';
const ENABLE = 'errors.deadletterqueue.group.enable';
/** Dead letters are not compressed, so one can be far larger than its job's batch was. */
const TOPIC_DEFAULTS = { [ENABLE]: 'true', 'max.message.bytes': `${BATCH_BYTES_MAX}` };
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
  const { name, isNewToGroup, isChosen } = topic;
  const resource = { kind: 'topic', name } as const;
  let configs: Config[];
  try {
    configs = await describeConfigs(client, resource, Object.keys(TOPIC_DEFAULTS));
  } catch (error) {
    // An administrator has set the group up, and brokers write the letters.
    if (!isNewToGroup && hasCode(error, ...DENIED)) return;
    if (!hasCode(error, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)) needs(`DescribeConfigs on topic ${name}`)(error);
    return create(client, topic).catch((cause) => {
      if (!hasCode(cause, ErrorCode.TOPIC_ALREADY_EXISTS)) needs(`Create on topic ${name}`)(cause);
    });
  }
  const enable = find(configs, ENABLE);
  if (enable?.value?.toLowerCase() === 'true') return;
  if (!isChosen) throw new SetupError(`Topic ${name} exists, and lacks ${ENABLE}=true`);
  if (enable?.source === 'topic') throw new SetupError(`The option deadLetterTopic names a topic with ${ENABLE}=false`);
  const changes = missingDefaults(await latestConfigs(client, resource), TOPIC_DEFAULTS);
  if (changes.length === 0) return;
  await alterConfigs(client, resource, changes).catch(needs(`AlterConfigs on topic ${name}`, changes));
}

/** Letters stay a month longer than jobs, and another month if a share group has started on them and not finished. */
async function create(client: KafkaClient, { name, source }: DeadLetterTopic): Promise<void> {
  const jobsMs = Number((await visibleTopicConfigs(client, source)).get('retention.ms') ?? 0);
  const retentionMs = jobsMs >= 0 && Number.isSafeInteger(jobsMs + MONTH_MS) ? jobsMs + MONTH_MS : -1;
  const configs = missingDefaults([], { ...TOPIC_DEFAULTS, 'retention.ms': `${retentionMs}` });
  const unfinished = { name: 'retention.unfinished.ms', value: `${MONTH_MS}` };
  await createTopic(client, name, { configs: [...configs, unfinished] }).catch((error) => {
    // Clusters below feature level 16 do not have that config.
    if (!hasCode(error, ErrorCode.INVALID_CONFIG)) throw error;
    return createTopic(client, name, { configs });
  });
}
