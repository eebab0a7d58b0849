/** One kafkajs application with its own topic and group, and the record of what it sent and handled. */
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs, { type Consumer, type ConsumerConfig, type EachMessagePayload, type KafkaConfig } from 'kafkajs';
import { vi } from 'vitest';
import { PATIENTLY } from '../killable-cluster.ts';

/** Each of two members gets one partition on each broker. */
const PARTITIONS = [0, 1, 2, 3, 4, 5];
const SEND_EVERY_MS = 250;
const DRAIN = { timeout: 60_000, interval: 100 };

export interface Outcome {
  /** Acknowledged records that no handler finished. */
  readonly skipped: number;
  readonly repeats: number;
  readonly rejoins: number;
  /** The longest time from an acknowledgement to the end of the record's handler. */
  readonly pauseMs: number;
  readonly slowestSendMs: number;
}

interface ConsumerOptions extends Partial<ConsumerConfig> {
  readonly handle?: (payload: EachMessagePayload) => unknown;
  readonly concurrency?: number;
}

export class Trial {
  readonly topic: string;
  /** The program itself holds these partitions back, so their delays do not count. */
  readonly heldBack = new Set<number>();
  readonly #config: KafkaConfig;
  readonly #clients: { disconnect(): Promise<void> }[] = [];
  readonly #producerSockets: Socket[] = [];
  readonly #acknowledged: { readonly value: string; readonly partition: number; readonly atMs: number }[] = [];
  readonly #handledMs = new Map<string, number>();
  #counts = { repeats: 0, rejoins: 0, slowestSendMs: 0 };
  #measuredFromMs = 0;
  #sending: Promise<void> | undefined;
  #isSending = true;

  constructor(bootstrap: string, name: string) {
    this.topic = name.replaceAll(/\W+/g, '-');
    this.#config = { brokers: bootstrap.split(','), clientId: this.topic, logLevel: kafkajs.logLevel.NOTHING };
  }

  async createTopic(): Promise<void> {
    const admin = await this.#connected(new kafkajs.Kafka(this.#config).admin());
    const replicaAssignment = PARTITIONS.map((partition) => ({
      partition,
      replicas: [0, 1, 2].map((rank) => ((partition + rank) % 3) + 1),
    }));
    await admin.createTopics({
      timeout: 25_000,
      waitForLeaders: false,
      topics: [{ topic: this.topic, replicaAssignment }],
    });
    await vi.waitFor(() => admin.fetchTopicOffsets(this.topic), PATIENTLY);
    await vi.waitFor(() => admin.fetchOffsets({ groupId: this.topic }), PATIENTLY);
    await admin.disconnect();
  }

  async consume({ handle, concurrency = 1, ...config }: ConsumerOptions = {}): Promise<Consumer> {
    const consumer = await this.#connected(
      new kafkajs.Kafka(this.#config).consumer({ groupId: this.topic, ...config }),
    );
    await consumer.subscribe({ topic: this.topic, fromBeginning: true });
    await consumer.run({
      partitionsConsumedConcurrently: concurrency,
      eachMessage: async (payload) => {
        await handle?.(payload);
        const value = `${payload.message.value}`;
        if (this.#handledMs.has(value)) this.#counts.repeats++;
        else this.#handledMs.set(value, Date.now());
      },
    });
    consumer.on(consumer.events.GROUP_JOIN, () => this.#counts.rejoins++);
    return consumer;
  }

  /** Starts an idempotent producer that awaits each send. */
  async produce(config: Partial<KafkaConfig> = {}): Promise<void> {
    const socketFactory: KafkaConfig['socketFactory'] = ({ host, port, onConnect }) => {
      this.#producerSockets.push(connect({ host, port }, onConnect));
      return this.#producerSockets.at(-1)!;
    };
    const kafka = new kafkajs.Kafka({ ...this.#config, ...config, socketFactory });
    const producer = kafka.producer({ idempotent: true, createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
    await vi.waitFor(() => this.#connected(producer), PATIENTLY);
    this.#sending = this.#keepSending(producer);
  }

  async delayResponses(ms: number): Promise<void> {
    for (const socket of this.#producerSockets) socket.pause();
    await sleep(ms);
    for (const socket of this.#producerSockets) socket.resume();
  }

  /** Leaves out everything that has happened so far, except skipped records. */
  measureFromNow(): void {
    this.#measuredFromMs = Date.now();
    this.#counts = { repeats: 0, rejoins: 0, slowestSendMs: 0 };
  }

  async finish(): Promise<Outcome> {
    this.#isSending = false;
    await this.#sending;
    const skipped = (): number => this.#acknowledged.filter(({ value }) => !this.#handledMs.has(value)).length;
    await vi.waitUntil(() => skipped() === 0, DRAIN).catch(() => undefined);
    const delays = this.#acknowledged
      .filter(({ partition, atMs }) => atMs >= this.#measuredFromMs && !this.heldBack.has(partition))
      .map(({ value, atMs }) => (this.#handledMs.get(value) ?? atMs) - atMs);
    if (delays.length === 0) throw new Error(`No send to ${this.topic} was acknowledged`);
    const outcome = { skipped: skipped(), ...this.#counts, pauseMs: Math.max(0, ...delays) };
    // A consumer with a hung handler never disconnects.
    await Promise.race([Promise.all(this.#clients.map((client) => client.disconnect())), sleep(6_000)]);
    return outcome;
  }

  async #keepSending(producer: kafkajs.Producer): Promise<void> {
    for (let count = 0; this.#isSending; count++) {
      const messages = PARTITIONS.map((partition) => ({ partition, value: `${count}.${partition}` }));
      const beganMs = Date.now();
      const result = await producer.send({ topic: this.topic, messages }).catch(() => undefined);
      const atMs = Date.now();
      if (result !== undefined) this.#acknowledged.push(...messages.map((message) => ({ ...message, atMs })));
      this.#counts.slowestSendMs = Math.max(this.#counts.slowestSendMs, atMs - beganMs);
      await sleep(SEND_EVERY_MS);
    }
  }

  async #connected<Client extends { connect(): Promise<void>; disconnect(): Promise<void> }>(client: Client) {
    await client.connect();
    this.#clients.push(client);
    return client;
  }
}
