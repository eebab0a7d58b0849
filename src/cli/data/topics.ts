import { Argument, type Command } from 'commander';
import { alterConfigs, type ConfigChange, describeConfigs, expectKnownConfigs } from '../../client/configs.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { RequestError } from '../../client/request-error.ts';
import { createTopic, deleteTopic, setPartitionCount, topicIdOf } from '../../client/topics.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { counted } from '../../std/counted.ts';
import { type DeletionOptions, YES_OPTION } from '../confirm-deletion.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { collectConfig, wholeNumber } from '../option-values.ts';
import { print } from '../terminal.ts';
import { addConfirmRetentionCommand } from './confirm-retention.ts';
import { deleteEach } from './delete-each.ts';
import { failWith } from './fail-with.ts';
import { describeTopics, listTopics } from './topic-views.ts';
import { addTrimCommand } from './trim-topic.ts';
import { warnOfCodec } from './warn-of-codec.ts';

export function addTopicCommands(program: Command): void {
  const topics = program.command('topics').description('manage topics');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(topics.command(name).description(description));

  command('list', 'list topics with their partition and replica counts')
    .option('--internal', 'include internal topics', false)
    .option('--json', 'print JSON', false)
    .action((options: ConnectionOptions & { internal: boolean; json: boolean }) =>
      withClient(options, (client) => listTopics(client, options)),
    );
  command('describe', 'show the leaders, replicas, ISR, offsets and config overrides of topics')
    .argument('<TOPIC...>')
    .option('--json', 'print JSON', false)
    .action((names: string[], options: ConnectionOptions & { json: boolean }) =>
      withClient(options, (client) => describeTopics(client, names, options)),
    );
  command('create', "create a topic; omitted options use the cluster's defaults")
    .argument('<TOPIC>')
    .option('-p, --partitions <N>', 'number of partitions', wholeNumber(1))
    .option('--replication-factor <N>', 'number of replicas per partition', wholeNumber(1))
    .option('--config <KEY=VALUE>', 'topic config (repeatable)', collectConfig, [])
    .option('--if-not-exists', 'succeed if the topic already exists', false)
    .option('--json', 'print JSON', false)
    .action((name: string, options: ConnectionOptions & CreateOptions) =>
      withClient(options, (client) => create(client, name, options)),
    );
  command('alter', 'set topic configs (KEY= resets one), or add partitions')
    .argument('<TOPIC>')
    .addArgument(new Argument('[KEY=VALUE...]').argParser(collectConfig).default([], 'none'))
    .option('-p, --partitions <N>', 'new total number of partitions', wholeNumber(1))
    .option('--force', 'add partitions even if that moves job ids, or the keys of an ordered queue', false)
    .action((name: string, configs: ConfigChange[], options: ConnectionOptions & AlterOptions) =>
      withClient(options, (client) => alter(client, name, configs, options)),
    );
  addTrimCommand(topics);
  addConfirmRetentionCommand(topics);
  command('delete', 'delete topics and all their records')
    .argument('<TOPIC...>')
    .option(...YES_OPTION)
    .action((names: string[], options: DeletionOptions) =>
      withClient(options, (client) =>
        deleteEach(names, options, {
          contents: 'all records',
          check: (name) => topicIdOf(client, name),
          delete: (name, topicId) => deleteTopic(client, name, topicId),
        }),
      ),
    );
}

interface CreateOptions {
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly config: readonly ConfigChange[];
  readonly ifNotExists: boolean;
  readonly json: boolean;
}

async function create(client: KafkaClient, name: string, options: ConnectionOptions & CreateOptions): Promise<void> {
  try {
    const { partitions, replicationFactor } = await createTopic(client, name, { ...options, configs: options.config });
    if (options.json) return print(JSON.stringify({ topic: name, isCreated: true, partitions, replicationFactor }));
    const shape = `: ${counted(partitions, 'partition')}, ${counted(replicationFactor, 'replica')} each`;
    print(`Created ${name}${partitions > 0 ? shape : ''}`);
  } catch (error) {
    const exists = error instanceof RequestError && error.code === ErrorCode.TOPIC_ALREADY_EXISTS;
    if (!exists || !options.ifNotExists) throw error;
    print(options.json ? JSON.stringify({ topic: name, isCreated: false }) : `Topic ${name} already exists`);
  }
}

interface AlterOptions {
  readonly partitions?: number;
  readonly force: boolean;
}

async function alter(
  client: KafkaClient,
  name: string,
  configs: readonly ConfigChange[],
  { partitions, force: isForced }: AlterOptions,
): Promise<void> {
  if (configs.length === 0 && partitions === undefined) {
    throw new Error('There is nothing to change: specify KEY=VALUE or --partitions N');
  }
  const topic = { kind: 'topic', name } as const;
  if (configs.some(({ value }) => value === null)) expectKnownConfigs(await describeConfigs(client, topic), configs);
  const isTwoSteps = configs.length > 0 && partitions !== undefined;
  if (isTwoSteps)
    await setPartitionCount(client, name, partitions, { validateOnly: true, isForced }).catch(
      failWith('Nothing was changed'),
    );
  if (configs.length > 0) await alterConfigs(client, topic, configs);
  warnOfCodec(configs);
  if (partitions !== undefined)
    await setPartitionCount(client, name, partitions, { isForced }).catch(
      failWith(isTwoSteps ? 'The configs were changed' : ''),
    );
  print(`Changed ${name}`);
}
