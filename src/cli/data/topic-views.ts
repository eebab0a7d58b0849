/** The output of `flotilla topics list` and `topics describe`. */
import { ownConfigs } from '../../client/configs.ts';
import type { KafkaClient, Metadata } from '../../client/kafka-client.ts';
import { attemptMs } from '../../client/leaders.ts';
import { listOffsets } from '../../client/list-offsets.ts';
import { expectNone, unlessRejected } from '../../client/request-error.ts';
import { type Column, print, show, style, table } from '../terminal.ts';

type Topic = Metadata['topics'][number];
/** The offsets are null if no leader responds. */
type Partition = Topic['partitions'][number] & { readonly start: number | null; readonly end: number | null };

export async function listTopics(client: KafkaClient, options: { internal: boolean; json: boolean }): Promise<void> {
  const all = await describe(client, null);
  show(options, all.filter(({ isInternal }) => options.internal || !isInternal).map(summary), SUMMARY);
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
  { title: 'START', align: 'right', text: ({ start }) => `${start ?? '-'}` },
  { title: 'END', align: 'right', text: ({ end }) => `${end ?? '-'}` },
];

export async function describeTopics(
  client: KafkaClient,
  names: readonly string[],
  options: { json: boolean },
): Promise<void> {
  const topics = await Promise.all((await describe(client, names)).map((topic) => withOffsets(client, topic)));
  // A user may have permission to describe a topic but not its configs.
  const own = await Promise.all(names.map((name) => ownConfigs(client, name).catch(unlessRejected)));
  const configsOf = ({ name }: Topic) => own[names.indexOf(name ?? '')] ?? {};
  if (options.json) {
    const shown = topics.map((topic) => ({
      topic: topic.name,
      id: topic.topicId,
      configs: configsOf(topic),
      partitions: topic.partitions.map(
        ({ partitionIndex, leaderId, leaderEpoch, replicaNodes, isrNodes, start, end }) => ({
          partition: partitionIndex,
          leader: leaderId < 0 ? null : leaderId,
          leaderEpoch,
          replicas: replicaNodes,
          inSync: isrNodes,
          start,
          end,
        }),
      ),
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

async function withOffsets(
  client: KafkaClient,
  topic: Topic,
): Promise<Omit<Topic, 'partitions'> & { partitions: Partition[] }> {
  const led = topic.partitions.filter(({ leaderId }) => leaderId >= 0);
  const asked = led.map(({ partitionIndex }) => ({ topic: topic.name ?? '', partition: partitionIndex }));
  const options = { timeoutMs: attemptMs(client) };
  const [starts, ends] = await Promise.all([
    listOffsets(client, asked, 'earliest', options),
    listOffsets(client, asked, 'latest', options),
  ]);
  const partitions = topic.partitions.map((each) => {
    const at = led.indexOf(each);
    return { ...each, start: starts[at] ?? null, end: ends[at] ?? null };
  });
  return { ...topic, partitions };
}
