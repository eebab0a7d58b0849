/**
 * Clients and topics that come and go, beside a steady stream that makes the WAL wrap. Each round removes what Kafka
 * would keep for days, so whatever the brokers still hold afterwards is a leak.
 */
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs, { type Admin, type Kafka } from 'kafkajs';
import { apiVersionsApi } from '../../src/kafka-protocol/messages/api-versions.ts';
import { incrementalAlterConfigsApi } from '../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { startWorker } from '../../src/queue/queue.ts';
import { messageOf } from '../../src/std/message-of.ts';
import { type Endpoint, openConnection } from '../../test/support/clients/raw-client.ts';

const STREAM = 'stream';
const STREAM_VALUE = Buffer.alloc(500_000, 'x');
/** More than the tail cache holds, whose size would otherwise swing with each deletion. */
const STREAM_CONFIGS = [
  { name: 'retention.bytes', value: '100000000' },
  { name: 'segment.bytes', value: '10000000' },
];
const STREAM_MS = 1_000;
const CONNECTION_MS = 500;
const ROUND_MS = 5_000;
const TIMEOUT_MS = 60_000;
const PARTITIONS = 3;
const TRANSACTIONAL_IDS = 10;
const GROUP_RESOURCE = 32;
const DELETE_CONFIG = 1;
/** The configs that a worker gives its group. As in Kafka, they outlive the group. */
const WORKER_CONFIGS = ['share.auto.offset.reset', 'share.isolation.level'];

export class ChurnLoad {
  readonly counts = { topics: 0, groups: 0, workers: 0, connections: 0, streamedBytes: 0 };
  /** Error counts by message. */
  readonly failures = new Map<string, number>();
  readonly #endpoints: readonly Endpoint[];
  readonly #brokers: string[];
  readonly #admin: Admin;
  #isStopped = false;

  constructor(endpoints: readonly Endpoint[]) {
    this.#endpoints = endpoints;
    this.#brokers = endpoints.map(({ host, port }) => `${host}:${port}`);
    this.#admin = this.#client('admin').admin();
  }

  /** Resolves after {@link stop}. */
  async run(): Promise<void> {
    const producer = this.#client(STREAM).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
    await Promise.all([this.#admin.connect(), producer.connect()]);
    await this.#admin.createTopics({
      topics: [{ topic: STREAM, numPartitions: PARTITIONS, configEntries: STREAM_CONFIGS }],
    });
    await Promise.all([
      this.#repeat(ROUND_MS, (round) => this.#useTopic(round)),
      this.#repeat(CONNECTION_MS, (round) => this.#connect(round)),
      this.#repeat(STREAM_MS, async () => {
        await producer.send({ topic: STREAM, messages: [{ value: STREAM_VALUE }] });
        this.counts.streamedBytes += STREAM_VALUE.length;
      }),
    ]);
    await Promise.all([this.#admin.disconnect(), producer.disconnect()]);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #repeat(intervalMs: number, work: (round: number) => Promise<void>): Promise<void> {
    for (let round = 0; !this.#isStopped; round++) {
      await Promise.all([work(round).catch((error: unknown) => this.#failed(error)), sleep(intervalMs)]);
    }
  }

  async #connect(round: number): Promise<void> {
    const connection = await openConnection(this.#endpoints[round % this.#endpoints.length]!);
    await connection.request(apiVersionsApi, 0, {}, TIMEOUT_MS).finally(() => connection.close());
    this.counts.connections++;
  }

  async #useTopic(round: number): Promise<void> {
    const topic = `topic-${round}`;
    const kafka = this.#client(`client-${round}`);
    const [readers, workers] = [`readers-${round}`, `workers-${round}`];
    await this.#admin.createTopics({ topics: [{ topic, numPartitions: PARTITIONS }] });
    try {
      await this.#produce(kafka, topic, `writer-${round % TRANSACTIONAL_IDS}`);
      await Promise.all([
        this.#consume(kafka, topic, readers),
        this.#work(topic, workers),
        this.#work(topic, 'lasting-workers'),
      ]);
      await this.#admin.deleteGroups([readers, workers]);
      await this.#deleteConfigs(workers);
      this.counts.groups += 2;
    } finally {
      await this.#admin.deleteTopics({ topics: [topic], timeout: TIMEOUT_MS });
      this.counts.topics++;
    }
  }

  async #produce(kafka: Kafka, topic: string, transactionalId: string): Promise<void> {
    const producer = kafka.producer({ transactionalId, createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
    try {
      await producer.connect();
      const transaction = await producer.transaction();
      const messages = Array.from({ length: PARTITIONS }, (_, partition) => ({ partition, value: topic }));
      await transaction.send({ topic, messages });
      await transaction.commit();
    } finally {
      await producer.disconnect();
    }
  }

  async #consume(kafka: Kafka, topic: string, groupId: string): Promise<void> {
    const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 500, allowAutoTopicCreation: false });
    try {
      await consumer.connect();
      await consumer.subscribe({ topic, fromBeginning: true });
      await untilRecord((eachMessage) => consumer.run({ eachMessage }));
    } finally {
      await consumer.disconnect();
    }
  }

  async #work(topic: string, group: string): Promise<void> {
    const options = { brokers: this.#brokers, topic, group, onError: (error: unknown) => this.#failed(error) };
    let stop: (() => Promise<void>) | undefined;
    await untilRecord(async (handler) => {
      ({ stop } = await startWorker({ ...options, deadLetterTopic: false }, handler));
    }).finally(() => stop?.());
    this.counts.workers++;
  }

  async #deleteConfigs(group: string): Promise<void> {
    const configs = WORKER_CONFIGS.map((name) => ({ name, configOperation: DELETE_CONFIG, value: null }));
    const request = {
      resources: [{ resourceType: GROUP_RESOURCE, resourceName: group, configs }],
      validateOnly: false,
    };
    const connection = await openConnection(this.#endpoints[0]!);
    await connection.request(incrementalAlterConfigsApi, 1, request, TIMEOUT_MS).finally(() => connection.close());
  }

  #client(clientId: string): Kafka {
    return new kafkajs.Kafka({ brokers: this.#brokers, clientId, logLevel: 0, connectionTimeout: TIMEOUT_MS });
  }

  #failed(error: unknown): void {
    const message = messageOf(error);
    this.failures.set(message, (this.failures.get(message) ?? 0) + 1);
  }
}

/** Starts a reader, and resolves once it has called its handler. */
async function untilRecord(start: (handler: () => Promise<void>) => Promise<void>): Promise<void> {
  const events = new EventEmitter();
  const first = once(events, 'record', { signal: AbortSignal.timeout(TIMEOUT_MS) });
  await Promise.all([first, start(async () => void events.emit('record'))]);
}
