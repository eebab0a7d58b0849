import { Argument, type Command } from 'commander';
import { alterConfigs, type ConfigChange, describeConfigs, expectKnownConfigs, ownConfigs } from '../client/configs.ts';
import type { KafkaClient, Metadata } from '../client/kafka-client.ts';
import { expectNone, RequestError } from '../client/request-error.ts';
import { createTopic, deleteTopics, setPartitionCount } from '../client/topics.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { counted } from '../std/counted.ts';
import { confirmDeletion, type DeletionOptions, YES_OPTION } from './confirm-deletion.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from './connection-options.ts';
import { collectConfig, wholeNumber } from './option-values.ts';
import { type Column, print, show, style, table } from './terminal.ts';

type Topic = Metadata['topics'][number];
type Partition = Topic['partitions'][number];

export function addTopicCommands(program: Command): void {
  const topics = program.command('topics').description('manage topics');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(topics.command(name).description(description));

  command('list', 'list topics with their partition and replica counts')
    .option('--internal', 'include internal topics', false)
    .option('--json', 'print JSON', false)
    .action((options: ConnectionOptions & { internal: boolean; json: boolean }) =>
      withClient(options, async (client) => {
        const all = await describe(client, null);
        show(options, all.filter(({ isInternal }) => options.internal || !isInternal).map(summary), SUMMARY);
      }),
    );
  command('describe', 'show the leaders, replicas, ISR and config overrides of topics')
    .argument('<TOPIC...>')
    .option('--json', 'print JSON', false)
    .action((names: string[], options: ConnectionOptions & { json: boolean }) =>
      withClient(options, (client) => describeTopics(client, names, options)),
    );
  command('create', "create a topic; omitted options use the cluster's defaults")
    .argument('<TOPIC>')
    .option('--partitions <N>', 'number of partitions', wholeNumber(1))
    .option('--replication-factor <N>', 'number of replicas per partition', wholeNumber(1))
    .option('--config <KEY=VALUE>', 'topic config (repeatable)', collectConfig, [])
    .option('--if-not-exists', 'succeed if the topic already exists', false)
    .action((name: string, options: ConnectionOptions & CreateOptions) =>
      withClient(options, (client) => create(client, name, options)),
    );
  command('alter', 'set topic configs (KEY= resets one), or add partitions')
    .argument('<TOPIC>')
    .addArgument(new Argument('[KEY=VALUE...]').argParser(collectConfig).default([], 'none'))
    .option('--partitions <N>', 'new total number of partitions', wholeNumber(1))
    .action((name: string, configs: ConfigChange[], options: ConnectionOptions & { partitions?: number }) =>
      withClient(options, (client) => alter(client, name, configs, options.partitions)),
    );
  command('delete', 'delete topics and all their records')
    .argument('<TOPIC...>')
    .option(...YES_OPTION)
    .action((names: string[], options: DeletionOptions) =>
      withClient(options, async (client) => {
        await confirmDeletion(`${names.join(', ')}, with all records,`, options);
        await deleteTopics(client, names);
        print(`Deleted ${names.join(', ')}`);
      }),
    );
}

async function describe(client: KafkaClient, names: readonly string[] | null): Promise<readonly Topic[]> {
  const { topics } = await client.metadata(names);
  for (const { name, errorCode } of topics) expectNone(`Topic ${name}`, errorCode);
  return topics.toSorted((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1));
}

interface Summary {
  readonly topic: string;
  readonly partitions: number;
  readonly replicationFactor: number;
  readonly leaderless: number;
  readonly underReplicated: number;
}

function summary({ name, partitions }: Topic): Summary {
  return {
    topic: name ?? '',
    partitions: partitions.length,
    replicationFactor: Math.max(0, ...partitions.map(({ replicaNodes }) => replicaNodes.length)),
    leaderless: partitions.filter(({ leaderId }) => leaderId < 0).length,
    underReplicated: partitions.filter(({ isrNodes, replicaNodes }) => isrNodes.length < replicaNodes.length).length,
  };
}

const alarm = (count: number): 'red' | undefined => (count > 0 ? 'red' : undefined);

const SUMMARY: readonly Column<Summary>[] = [
  { title: 'TOPIC', text: ({ topic }) => topic },
  { title: 'PARTITIONS', align: 'right', text: ({ partitions }) => `${partitions}` },
  { title: 'REPLICAS', align: 'right', text: ({ replicationFactor }) => `${replicationFactor}` },
  {
    title: 'LEADERLESS',
    align: 'right',
    text: ({ leaderless }) => `${leaderless}`,
    format: ({ leaderless }) => alarm(leaderless),
  },
  {
    title: 'UNDER-REPLICATED',
    align: 'right',
    text: ({ underReplicated }) => `${underReplicated}`,
    format: ({ underReplicated }) => alarm(underReplicated),
  },
];

const PARTITIONS: readonly Column<Partition>[] = [
  { title: 'PARTITION', align: 'right', text: ({ partitionIndex }) => `${partitionIndex}` },
  {
    title: 'LEADER',
    align: 'right',
    text: ({ leaderId }) => (leaderId < 0 ? 'none' : `${leaderId}`),
    format: ({ leaderId }) => alarm(leaderId < 0 ? 1 : 0),
  },
  { title: 'REPLICAS', text: ({ replicaNodes }) => replicaNodes.join(',') },
  {
    title: 'IN SYNC',
    text: ({ isrNodes }) => isrNodes.toSorted((a, b) => a - b).join(','),
    format: ({ isrNodes, replicaNodes }) => alarm(replicaNodes.length - isrNodes.length),
  },
];

async function describeTopics(client: KafkaClient, names: readonly string[], options: { json: boolean }) {
  const topics = await describe(client, names);
  // A user may have permission to describe a topic but not its configs.
  const own = await Promise.all(names.map((name) => ownConfigs(client, name).catch(unlessRefused)));
  const configsOf = ({ name }: Topic) => own[names.indexOf(name ?? '')] ?? {};
  if (options.json) {
    const shown = topics.map((topic) => ({
      topic: topic.name,
      id: topic.topicId,
      configs: configsOf(topic),
      partitions: topic.partitions.map(({ partitionIndex, leaderId, leaderEpoch, replicaNodes, isrNodes }) => ({
        partition: partitionIndex,
        leader: leaderId < 0 ? null : leaderId,
        leaderEpoch,
        replicas: replicaNodes,
        inSync: isrNodes,
      })),
    }));
    print(JSON.stringify(shown));
    return;
  }
  for (const [index, topic] of topics.entries()) {
    if (index > 0) print();
    const configs = Object.entries(configsOf(topic)).map(([name, value]) => `${name}=${value}`);
    print(`${style('bold', topic.name ?? '')}${configs.length === 0 ? '' : `  ${configs.join(' ')}`}`);
    print(
      table(
        PARTITIONS,
        topic.partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex),
      ),
    );
  }
}

function unlessRefused(error: unknown): undefined {
  if (!(error instanceof RequestError)) throw error;
}

interface CreateOptions {
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly config: readonly ConfigChange[];
  readonly ifNotExists: boolean;
}

async function create(client: KafkaClient, name: string, options: ConnectionOptions & CreateOptions): Promise<void> {
  try {
    const { partitions, replicationFactor } = await createTopic(client, name, { ...options, configs: options.config });
    const shape = `: ${counted(partitions, 'partition')}, ${counted(replicationFactor, 'replica')} each`;
    print(`Created ${name}${partitions > 0 ? shape : ''}`);
  } catch (error) {
    const exists = error instanceof RequestError && error.code === ErrorCode.TOPIC_ALREADY_EXISTS;
    if (!exists || !options.ifNotExists) throw error;
    print(`Topic ${name} already exists`);
  }
}

async function alter(
  client: KafkaClient,
  name: string,
  configs: readonly ConfigChange[],
  partitions?: number,
): Promise<void> {
  if (configs.length === 0 && partitions === undefined) {
    throw new Error('There is nothing to change: specify KEY=VALUE or --partitions N');
  }
  const topic = { kind: 'topic', name } as const;
  if (configs.some(({ value }) => value === null)) expectKnownConfigs(await describeConfigs(client, topic), configs);
  if (configs.length > 0) await alterConfigs(client, topic, configs);
  if (partitions !== undefined) await setPartitionCount(client, name, partitions);
  print(`Changed ${name}`);
}
