import type { NewTopic } from '../../broker/cluster/controller/change-requests.ts';
import type { TopicImage } from '../../broker/cluster/metadata/metadata-image.ts';
import type { KafkaClient, Metadata } from '../../client/kafka-client.ts';
import type { OutgoingRecord } from '../../client/outgoing-record.ts';
import { Producer } from '../../client/producer.ts';
import { expectNone } from '../../client/request-error.ts';
import { noSuchPartition } from '../../client/topic-partition.ts';
import { metadataApi } from '../../kafka-protocol/messages/metadata.ts';
import { counted } from '../../std/counted.ts';
import type { PartitionRecord } from '../messages.ts';
import type { Topic } from '../testing.d.cts';
import type { TestBrokers } from './test-brokers.ts';
import { TopicReader } from './topic-reader.ts';
import { type Obstacle, PATIENCE_MS, WAIT_MS } from './wait-until.ts';

/** Creates, writes and reads the topics of a test cluster. */
export class TestTopics {
  readonly #brokers: TestBrokers;
  readonly #client: KafkaClient;
  /** Kept, because a partition limits the number of its producers. */
  readonly #producers = new Map<string, { readonly shape: string; readonly producer: Producer }>();
  /** Calls write in their order, even if the test does not await each one. */
  #written: Promise<unknown> = Promise.resolve();

  constructor(brokers: TestBrokers, client: KafkaClient) {
    this.#brokers = brokers;
    this.#client = client;
  }

  /**
   * The internal topics are created too, so that no client's first request is told to try again. They get the same
   * leader, because kafkajs would run an idle fetcher for a second one. It is the last broker, which is nobody's seed.
   */
  createFirst(topics: Readonly<Record<string, Topic>>): Promise<void> {
    const { coordinators } = this.#brokers.majority()[0]!;
    const internal = coordinators.map(({ definition: { topic, partitionCount }, replicationFactor }) => {
      const brokerIds = this.#brokers.cluster.ids.toReversed().slice(0, replicationFactor);
      const assignments = Array.from({ length: partitionCount }, (_, partition) => ({ partition, brokerIds }));
      return { ...newTopic(topic, {}), assignments };
    });
    const own = Object.entries(topics).map(([name, topic]) => newTopic(name, topic));
    const isMissing = ({ name }: NewTopic): boolean => this.#find(name) === undefined;
    const created = [this.#create(internal.filter(isMissing), true), this.#create(own.filter(isMissing), false)];
    return Promise.all(created).then(() => this.#brokers.settle());
  }

  async create(name: string, topic: Topic): Promise<void> {
    await this.#create([newTopic(name, topic)], false);
    await this.#brokers.settle();
  }

  produce(topic: string, records: readonly OutgoingRecord[]): Promise<void> {
    const written = this.#written.then(async () => void (await (await this.#producerOf(topic)).send(records)));
    this.#written = written.catch(() => this.#producers.delete(topic));
    return written;
  }

  async records(topic: string, uncommitted: boolean): Promise<PartitionRecord[]> {
    const pieces: PartitionRecord[][] = [];
    for await (const piece of new TopicReader(this.#client, topic, uncommitted).read()) pieces.push(piece);
    return inOrder(pieces);
  }

  /** `check` reads on, and says how many records are missing. The topic need not exist yet. */
  follow(
    topic: string,
    count: number,
    uncommitted: boolean,
  ): { check(): Promise<Obstacle>; records(): PartitionRecord[] } {
    const reader = new TopicReader(this.#client, topic, uncommitted);
    const pieces: PartitionRecord[][] = [];
    let found = 0;
    return {
      async check() {
        for await (const piece of reader.read()) {
          pieces.push(piece);
          found += piece.length;
        }
        return found >= count ? undefined : `${found} of ${counted(count, 'record')} in ${topic}`;
      },
      records: () => inOrder(pieces),
    };
  }

  async leader(topic: string, partition: number): Promise<number> {
    const partitions = this.#find(topic)?.partitions;
    if (partitions === undefined) throw new Error(`Topic ${topic} does not exist on any running broker`);
    const placement = partitions[partition];
    if (placement === undefined) throw noSuchPartition({ topic, partition }, partitions.length);
    let leader: number | undefined;
    await this.#brokers.until(() => {
      leader = this.#brokers.leaderOf(placement.groupId)?.id;
      return leader === undefined ? `${topic}-${partition} has no leader` : undefined;
    }, WAIT_MS);
    return leader!;
  }

  async #create(topics: readonly NewTopic[], internal: boolean): Promise<void> {
    const { controller } = this.#brokers.majority()[0]!.services;
    const outcomes = await controller.createTopics(topics, { validateOnly: false, timeoutMs: PATIENCE_MS, internal });
    for (const { name, errorCode, errorMessage } of outcomes) expectNone(`Topic ${name}`, errorCode, errorMessage);
  }

  #find(topic: string): TopicImage | undefined {
    return this.#brokers.mainSide().flatMap(({ stateMachine }) => stateMachine.image.topics.get(topic) ?? [])[0];
  }

  async #producerOf(topic: string): Promise<Producer> {
    // As for any producer, this creates a missing topic if auto.create.topics.enable allows it.
    const body = { topics: [{ name: topic }], allowAutoTopicCreation: true };
    const lookUp = async (): Promise<Metadata['topics'][number]> =>
      (await this.#client.ask({ api: metadataApi, body })).topics[0]!;
    if (this.#find(topic) === undefined) await lookUp().then(() => this.#brokers.settle());
    // A producer serves one topic id with one number of partitions.
    const { topicId, partitions } = await lookUp();
    const shape = `${topicId} ${partitions.length}`;
    const known = this.#producers.get(topic);
    const producer = known?.shape === shape ? known.producer : await Producer.open(this.#client, topic);
    this.#producers.set(topic, { shape, producer });
    // The test may have frozen a leader a moment ago.
    producer.forgetLeaders();
    return producer;
  }
}

function newTopic(name: string, topic: Topic): NewTopic {
  const { partitions = -1, replicas = -1, configs = {} } = typeof topic === 'number' ? { partitions: topic } : topic;
  return {
    name,
    partitionCount: partitions,
    replicationFactor: replicas,
    assignments: [],
    configs: Object.entries(configs).map(([config, value]) => ({ name: config, value: `${value}` })),
  };
}

function inOrder(pieces: readonly PartitionRecord[][]): PartitionRecord[] {
  return pieces.flat().sort((a, b) => a.partition - b.partition);
}
