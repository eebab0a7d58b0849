import type { Command } from 'commander';
import { type ConfigChange, describeConfigs } from '../../client/configs.ts';
import type { KafkaClient, Metadata } from '../../client/kafka-client.ts';
import { expectNone, RequestError } from '../../client/request-error.ts';
import { createTopic, deleteTopics, setPartitionCount } from '../../client/topics.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { keyAndValue, wholeNumber } from '../option-values.ts';
import { print } from '../terminal.ts';
import { ToolCommand, type ToolOptions, withActions } from './tool-command.ts';

interface Options extends ToolOptions {
  readonly topic?: string;
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly config?: readonly ConfigChange[];
  readonly ifExists?: boolean;
  readonly ifNotExists?: boolean;
  readonly excludeInternal?: boolean;
}

type Topic = Metadata['topics'][number];

export function topicsTool(name: string): Command {
  const command = new ToolCommand(name, 'list, describe, create, grow and delete topics')
    .option('--topic <TOPIC>', 'a name for --create, and otherwise a regular expression')
    .option('--partitions <N>', 'number of partitions', wholeNumber(1))
    .option('--replication-factor <N>', 'number of replicas per partition', wholeNumber(1))
    .option('--config <KEY=VALUE>', 'topic config (repeatable)', addConfig)
    .option('--if-exists', 'succeed if no topic matches')
    .option('--if-not-exists', 'succeed if the topic already exists')
    .option('--exclude-internal', 'leave out internal topics');
  return withActions<Options>(command, {
    list: { description: 'print the names of topics', options: ['topic', 'excludeInternal'], run: list },
    describe: {
      description: 'print their partitions',
      options: ['topic', 'excludeInternal', 'ifExists'],
      run: describe,
    },
    create: {
      description: 'create a topic',
      options: ['topic', 'partitions', 'replicationFactor', 'config', 'ifNotExists'],
      run: create,
    },
    alter: { description: 'add partitions', options: ['topic', 'partitions', 'ifExists'], run: alter },
    delete: { description: 'delete topics and all their records', options: ['topic', 'ifExists'], run: remove },
  });
}

function addConfig(text: string, previous: readonly ConfigChange[] = []): ConfigChange[] {
  const [name, value] = keyAndValue(text);
  return [...previous, { name: name.trim(), value: value.trim() }];
}

async function list(client: KafkaClient, options: Options): Promise<void> {
  for (const { name } of await matching(client, { ...options, ifExists: true })) print(name!);
}

async function describe(client: KafkaClient, options: Options): Promise<void> {
  for (const { name, topicId, partitions, errorCode } of await matching(client, options)) {
    expectNone(`Topic ${name}`, errorCode);
    const configs = (await describeConfigs(client, { kind: 'topic', name: name! }))
      .filter(({ source }) => source !== 'default')
      .map((config) => `${config.name}=${config.value}`);
    const shape = `PartitionCount: ${partitions.length}\tReplicationFactor: ${partitions[0]?.replicaNodes.length}`;
    print(`Topic: ${name}\tTopicId: ${topicId}\t${shape}\tConfigs: ${configs}`);
    for (const each of partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex)) {
      const brokers = `Leader: ${each.leaderId < 0 ? 'none' : each.leaderId}\tReplicas: ${each.replicaNodes}\tIsr: ${each.isrNodes}`;
      print(`\tTopic: ${name}\tPartition: ${each.partitionIndex}\t${brokers}`);
    }
  }
}

async function create(client: KafkaClient, options: Options): Promise<void> {
  const topic = required(options.topic, '--topic');
  try {
    await createTopic(client, topic, { ...options, configs: options.config });
    print(`Created topic ${topic}.`);
  } catch (error) {
    const exists = error instanceof RequestError && error.code === ErrorCode.TOPIC_ALREADY_EXISTS;
    if (!exists || !options.ifNotExists) throw error;
  }
}

async function alter(client: KafkaClient, options: Options): Promise<void> {
  required(options.topic, '--topic');
  const count = required(options.partitions, '--partitions');
  for (const { name } of await matching(client, options)) await setPartitionCount(client, name!, count);
}

async function remove(client: KafkaClient, options: Options): Promise<void> {
  required(options.topic, '--topic');
  const names = (await matching(client, options)).map(({ name }) => name!);
  if (names.length > 0) await deleteTopics(client, names);
}

/** As in Kafka's tool, a comma separates alternatives. */
async function matching(client: KafkaClient, { topic, ifExists, excludeInternal }: Options): Promise<Topic[]> {
  const pattern = new RegExp(`^(?:${(topic ?? '.*').replaceAll(' ', '').replaceAll(',', '|')})$`);
  const { topics } = await client.metadata(null);
  const found = topics.filter(({ name, isInternal }) => pattern.test(name!) && !(isInternal && excludeInternal));
  if (found.length === 0 && topic !== undefined && !ifExists) throw new Error(`Topic '${topic}' does not exist`);
  return found.sort((a, b) => (a.name! < b.name! ? -1 : 1));
}

function required<Value>(value: Value | undefined, option: string): Value {
  if (value === undefined) throw new Error(`${option} is required`);
  return value;
}
