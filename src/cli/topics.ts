/** `flotilla topics`: list, describe, create, alter, delete. */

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
  const topics = program.command('topics').description('topics of a cluster');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(topics.command(name).description(description));

  command('list', 'names of all topics, with their partitions and replicas')
    .option('--internal', 'also the topics of the cluster itself', false)
    .option('--json', 'as JSON', false)
    .action((options: ConnectionOptions & { internal: boolean; json: boolean }) =>
      withClient(options, async (client) => {
        const all = await describe(client, null);
        show(options, all.filter(({ isInternal }) => options.internal || !isInternal).map(summary), SUMMARY);
      }),
    );
  command('describe', 'partitions of topics, with leaders and replicas, and configs of their own')
    .argument('<TOPIC...>')
    .option('--json', 'as JSON', false)
    .action((names: string[], options: ConnectionOptions & { json: boolean }) =>
      withClient(options, (client) => describeTopics(client, names, options)),
    );
  command('create', 'creates a topic; partitions and replicas that are not given follow the defaults of the cluster')
    .argument('<TOPIC>')
    .option('--partitions <N>', 'number of partitions', wholeNumber(1))
    .option('--replication-factor <N>', 'replicas of each', wholeNumber(1))
    .option('--config <KEY=VALUE>', 'config of the topic, several times if need be', collectConfig, [])
    .option('--if-not-exists', 'a topic that exists is no error', false)
    .action((name: string, options: ConnectionOptions & CreateOptions) =>
      withClient(options, (client) => create(client, name, options)),
    );
  command('alter', 'sets configs of a topic (KEY= alone goes back to the default), or adds partitions')
    .argument('<TOPIC>')
    .addArgument(new Argument('[KEY=VALUE...]').argParser(collectConfig).default([], 'none'))
    .option('--partitions <N>', 'number of partitions from now on', wholeNumber(1))
    .action((name: string, configs: ConfigChange[], options: ConnectionOptions & { partitions?: number }) =>
      withClient(options, (client) => alter(client, name, configs, options.partitions)),
    );
  command('delete', 'deletes topics with all their records')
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
  // A user may see a topic and not its configs.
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
    print(`Topic ${name} exists already`);
  }
}

async function alter(
  client: KafkaClient,
  name: string,
  configs: readonly ConfigChange[],
  partitions?: number,
): Promise<void> {
  if (configs.length === 0 && partitions === undefined) {
    throw new Error('There is nothing to change: give KEY=VALUE or --partitions N');
  }
  const topic = { kind: 'topic', name } as const;
  if (configs.some(({ value }) => value === null)) expectKnownConfigs(await describeConfigs(client, topic), configs);
  if (configs.length > 0) await alterConfigs(client, topic, configs);
  if (partitions !== undefined) await setPartitionCount(client, name, partitions);
  print(`Changed ${name}`);
}
