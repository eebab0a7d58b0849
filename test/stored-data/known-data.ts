/** Writes the data that later versions must open, and reads back a broker's contents. */
import kafkajs, { type Admin, type Kafka } from 'kafkajs';
import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../../src/kafka-protocol/api.ts';
import { incrementalAlterConfigsApi } from '../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { initProducerIdApi } from '../../src/kafka-protocol/messages/init-producer-id.ts';
import { offsetCommitApi } from '../../src/kafka-protocol/messages/offset-commit.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { openBareConnection } from '../support/clients/raw-client.ts';
import '../support/kafkajs-codecs.ts';

const { CompressionTypes, ConfigResourceTypes, Partitioners } = kafkajs;
const PRODUCE_VERSION = 7;
const TOPIC_CONFIG_SOURCE = 1;
const BROKER_DEFAULT_SOURCE = 3;
const FOREVER = { name: 'retention.ms', value: '-1' };

/** Topic → codec of its records. */
const CODECS = {
  plain: CompressionTypes.None,
  gzip: CompressionTypes.GZIP,
  snappy: CompressionTypes.Snappy,
  lz4: CompressionTypes.LZ4,
  zstd: CompressionTypes.ZSTD,
} as const;

/** An idempotent batch and its offset. A retry must return the same offset. */
export interface SentBatch {
  readonly topic: string;
  readonly batch: string;
  readonly offset: number;
}

export interface KnownData {
  readonly topics: Record<string, { readonly configs: Record<string, string>; readonly partitions: StoredPartition[] }>;
  /** Topic → offset and metadata by partition. */
  readonly committed: Record<string, (readonly [offset: string, metadata: string | null])[]>;
  readonly clusterConfigs: Record<string, string>;
}

interface StoredPartition {
  readonly start: number;
  readonly end: number;
  /** Offset, time, key, value, headers. */
  readonly records: (readonly [string, string, string | null, string | null, Record<string, string>])[];
}

export async function writeFirst(kafka: Kafka, port: number): Promise<SentBatch> {
  const admin = kafka.admin();
  await admin.connect();
  const topics = [...Object.keys(CODECS), 'trimmed', 'deleted'].map((topic) => ({
    topic,
    numPartitions: topic === 'plain' ? 3 : 1,
    configEntries: [FOREVER, ...(topic === 'plain' ? [{ name: 'segment.bytes', value: '16384' }] : [])],
  }));
  await admin.createTopics({ topics, waitForLeaders: true });
  await admin.deleteTopics({ topics: ['deleted'] });
  // kafkajs cannot set cluster-wide defaults.
  const configs = [{ name: 'log.retention.ms', configOperation: 0, value: '-1' }];
  const resources = [{ resourceType: ConfigResourceTypes.BROKER, resourceName: '', configs }];
  const { responses } = await ask(port, incrementalAlterConfigsApi, 0, { resources, validateOnly: false });
  if (responses[0]?.errorCode !== 0) throw new Error(`The default was not changed: ${responses[0]?.errorMessage}`);
  for (const topic of [...Object.keys(CODECS), 'trimmed']) await send(kafka, topic, 0, 60);
  await admin.fetchTopicOffsets('trimmed');
  await admin.deleteTopicRecords({ topic: 'trimmed', partitions: [{ partition: 0, offset: '25' }] });
  await commit(admin, port, 'plain', [7, 8, 9]);
  await admin.disconnect();
  return sendIdempotent(port, 'zstd');
}

/** Called after a restart, so that the earlier data is in checkpoints and this data in the WAL. */
export async function writeLast(kafka: Kafka, port: number): Promise<void> {
  const admin = kafka.admin();
  await admin.connect();
  for (const topic of Object.keys(CODECS)) await send(kafka, topic, 60, 80);
  await commit(admin, port, 'gzip', [70]);
  await admin.createPartitions({ topicPartitions: [{ topic: 'lz4', count: 2 }] });
  await admin.disconnect();
}

/** Sends a raw OffsetCommit, because kafkajs cannot commit metadata. */
async function commit(admin: Admin, port: number, name: string, offsets: readonly number[]): Promise<void> {
  // Ensures that the coordinator exists.
  await admin.fetchOffsets({ groupId: 'readers' });
  const partitions = offsets.map((committedOffset, partitionIndex) => ({
    partitionIndex,
    committedOffset,
    committedMetadata: `ü${committedOffset}`,
  }));
  const answer = await ask(port, offsetCommitApi, 2, {
    groupId: 'readers',
    memberId: '',
    topics: [{ name, partitions }],
  });
  const codes = answer.topics.flatMap((topic) => topic.partitions.map(({ errorCode }) => errorCode));
  if (codes.some((code) => code !== 0)) throw new Error(`The commit was answered with errors ${codes}`);
}

async function send(kafka: Kafka, topic: string, from: number, to: number): Promise<void> {
  const producer = kafka.producer({
    idempotent: true,
    maxInFlightRequests: 1,
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  const compression = CODECS[topic as keyof typeof CODECS] ?? CompressionTypes.None;
  const partitions = topic === 'plain' ? [0, 1, 2] : [0];
  for (let first = from; first < to; first += 10) {
    const messages = partitions.flatMap((partition) =>
      Array.from({ length: 10 }, (_, step) => first + step).map((number) => ({
        partition,
        key: number % 7 === 0 ? null : `key ${number}`,
        value: number % 11 === 0 ? null : `${topic} ${partition} ${number} ${'ß'.repeat((number * 13) % 90)}`,
        timestamp: `${1_765_000_000_000 + 1000 * number}`,
        headers: number % 5 === 0 ? { number: `${number}`, ü: '' } : {},
      })),
    );
    await producer.send({ topic, compression, acks: -1, messages });
  }
  await producer.disconnect();
}

/** Leader epoch 0 marks a batch as coming from kafkajs. */
export async function sendIdempotent(port: number, topic: string, leaderEpoch = -1): Promise<SentBatch> {
  const request = { transactionalId: null, transactionTimeoutMs: 60_000 };
  const { producerId, producerEpoch } = await ask(port, initProducerIdApi, 1, request);
  const value = Buffer.from('once');
  const records = [{ timestamp: 1_765_000_100_000, key: null, value, headers: [] }];
  const bytes = encodeRecordBatch(records, { producerId, producerEpoch, baseSequence: 0, leaderEpoch });
  const batch = Buffer.from(bytes).toString('base64');
  return { topic, batch, offset: await sendBatch(port, { topic, batch }) };
}

/** Returns the batch's base offset. */
export async function sendBatch(port: number, { topic, batch }: Omit<SentBatch, 'offset'>): Promise<number> {
  const partitionData = [{ index: 0, records: Buffer.from(batch, 'base64') }];
  const answer = await ask(port, produceApi, PRODUCE_VERSION, {
    transactionalId: null,
    acks: -1,
    timeoutMs: 10_000,
    topicData: [{ name: topic, partitionData }],
  });
  const partition = answer.responses[0]?.partitionResponses[0];
  if (partition?.errorCode !== 0) throw new Error(`Produce was answered with error ${partition?.errorCode}`);
  return partition.baseOffset;
}

export async function ask<A extends AnyApi>(
  port: number,
  api: A,
  version: number,
  body: EncodableRequestOf<A>,
): Promise<DecodedResponseOf<A>> {
  const connection = await openBareConnection({ host: '127.0.0.1', port });
  try {
    return await connection.request(api, version, body);
  } finally {
    connection.close();
  }
}

/** Everything that clients can see. */
export async function readData(kafka: Kafka, brokerId = 1): Promise<KnownData> {
  const admin = kafka.admin();
  await admin.connect();
  const names = (await admin.listTopics()).filter((name) => !name.startsWith('__')).sort();
  const topics: KnownData['topics'] = {};
  for (const name of names) {
    const offsets = (await admin.fetchTopicOffsets(name)).sort((a, b) => a.partition - b.partition);
    topics[name] = {
      configs: await configsOf(admin, ConfigResourceTypes.TOPIC, name, TOPIC_CONFIG_SOURCE),
      partitions: offsets.map(({ low, high }) => ({ start: Number(low), end: Number(high), records: [] })),
    };
  }
  const committed: KnownData['committed'] = {};
  for (const { topic, partitions } of await admin.fetchOffsets({ groupId: 'readers' })) {
    partitions.sort((a, b) => a.partition - b.partition);
    committed[topic] = partitions.map(({ offset, metadata }) => [offset, metadata]);
  }
  const clusterConfigs = await configsOf(admin, ConfigResourceTypes.BROKER, `${brokerId}`, BROKER_DEFAULT_SOURCE);
  await admin.disconnect();
  await readRecords(kafka, topics);
  return { topics, committed, clusterConfigs };
}

async function configsOf(admin: Admin, type: number, name: string, source: number): Promise<Record<string, string>> {
  const { resources } = await admin.describeConfigs({ includeSynonyms: false, resources: [{ type, name }] });
  const entries = resources[0]!.configEntries.filter(({ configSource }) => (configSource as number) === source);
  return Object.fromEntries(entries.map(({ configName, configValue }) => [configName, configValue]));
}

async function readRecords(kafka: Kafka, topics: KnownData['topics']): Promise<void> {
  const consumer = kafka.consumer({ groupId: `reader-${Date.now()}`, maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topics: Object.keys(topics), fromBeginning: true });
  const partitions = Object.values(topics).flatMap((topic) => topic.partitions);
  let missing = partitions.filter(({ start, end }) => end > start).length;
  await new Promise<void>((resolve, reject) => {
    consumer.on('consumer.crash', ({ payload }) => reject(payload.error));
    const eachMessage: Parameters<typeof consumer.run>[0] = {
      eachMessage: ({ topic, partition, message: { offset, timestamp, key, value, headers } }) => {
        const texts = Object.entries(headers ?? {}).map(([name, header]) => [name, `${header}`]);
        const record = [offset, timestamp, key?.toString() ?? null, value?.toString() ?? null] as const;
        const { records, end } = topics[topic]!.partitions[partition]!;
        // Compaction progress depends on timing, so keep only the last record of each key.
        const isCompacted = topics[topic]!.configs['cleanup.policy'] === 'compact';
        const older = isCompacted ? records.findIndex(([, , other]) => other === record[2]) : -1;
        if (older >= 0) records.splice(older, 1);
        if (!isCompacted || value !== null) records.push([...record, Object.fromEntries(texts)]);
        if (Number(offset) === end - 1 && --missing === 0) resolve();
        return Promise.resolve();
      },
    };
    consumer.run(eachMessage).catch(reject);
  });
  await consumer.disconnect();
}
