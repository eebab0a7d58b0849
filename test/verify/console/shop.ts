/** A sample workload: a shop produces orders, and its billing consumer fails on one of them. */
import kafkajs from 'kafkajs';
import { commitOffsets } from '../../../src/client/admin/group-positions.ts';
import type { KafkaClient } from '../../../src/client/kafka-client.ts';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { HOUR_MS } from '../../../src/console/format.ts';
import { createTopicsApi } from '../../../src/kafka-protocol/messages/create-topics.ts';

export const ORDERS = 'orders.placed';
export const POISON = { partition: 3, offset: 470, id: '7210194211959418844' };
const PARTITIONS = 6;
const OLD_ORDERS = 480;
const OLD_ORDER_MS = 160_000;

export class Shop {
  /** The offsets that billing has processed in the partition of the bad order. */
  readonly billed: number[] = [];
  readonly #client: KafkaClient;
  readonly #bootstrap: string;
  readonly #consumers = new Map<string, kafkajs.Consumer>();
  #writing: Promise<void> | undefined;
  #isOpen = true;

  constructor({ client, bootstrap }: { client: KafkaClient; bootstrap: string }) {
    this.#client = client;
    this.#bootstrap = bootstrap;
  }

  async open(): Promise<void> {
    for (const topic of [ORDERS, 'payments.settled', 'mail.outbox'])
      await createTopic(this.#client, topic, { partitions: PARTITIONS });
    const producer = await Producer.open(this.#client, ORDERS);
    const old = Array.from({ length: OLD_ORDERS * PARTITIONS }, (_, i) =>
      order(i, Date.now() - (OLD_ORDERS - i / PARTITIONS) * OLD_ORDER_MS),
    );
    old[POISON.offset * PARTITIONS + POISON.partition]!.value = Buffer.from(
      `{"orderId":${POISON.id},"status":"held","total":"1,940.00"}`,
    );
    await producer.send(old);
    await this.#writePayments();
    await commitOffsets(this.#client, 'monthly-report', [{ topic: ORDERS, partition: 0, offset: 100 }]);
    await Promise.all([this.start('billing-worker'), this.start('warehouse-sync')]);
    this.#writing = this.#write(producer, old.length);
  }

  async start(group: string): Promise<void> {
    const consumer = new kafkajs.Kafka({ brokers: [this.#bootstrap], clientId: `${group}-1`, logLevel: 0 }).consumer({
      groupId: group,
      maxWaitTimeInMs: 500,
    });
    this.#consumers.set(group, consumer);
    await consumer.subscribe({ topics: [ORDERS], fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ partition, message, pause }) => {
        if (group !== 'billing-worker' || partition !== POISON.partition) return;
        if (typeof JSON.parse(`${message.value}`).total !== 'number') {
          pause();
          throw new Error('The total is not a number');
        }
        this.billed.push(Number(message.offset));
      },
    });
  }

  async stop(group: string): Promise<void> {
    await this.#consumers.get(group)?.disconnect();
  }

  async stopWriting(): Promise<void> {
    this.#isOpen = false;
    await this.#writing;
  }

  async close(): Promise<void> {
    await Promise.all([this.stopWriting(), ...[...this.#consumers.keys()].map((group) => this.stop(group))]);
  }

  /** In the last hour, and around the same hour yesterday. */
  async #writePayments(): Promise<void> {
    const producer = await Producer.open(this.#client, 'payments.settled');
    const value = Buffer.from('paid');
    for (const endMs of [Date.now() - 23.8 * HOUR_MS, Date.now()]) {
      const records = [];
      for (let ms = endMs - 1.3 * HOUR_MS; ms < endMs; ms += 90 + 25 * Math.sin(ms / 400_000))
        records.push({ partition: 0, value, timestamp: Math.round(ms) });
      await producer.send(records);
    }
  }

  async #write(producer: Producer, count: number): Promise<void> {
    while (this.#isOpen) {
      await producer.send(Array.from({ length: 20 + (count % 17) }, () => order(count++, Date.now())));
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  }
}

export function order(number: number, timeMs: number) {
  const customer = `c-${48_000 + ((number * 37) % 900)}`;
  const id = 7_210_194_211_959_421_178n + BigInt(number);
  const value = `{"orderId":${id},"customer":"${customer}","status":"${number % 41 === 0 ? 'held' : 'paid'}","total":${(number * 7) % 400}.50,"lines":[{"sku":"SKU-${number % 9973}","count":2}]}`;
  const headers = [{ key: 'source', value: Buffer.from('web-shop') }];
  return {
    partition: number % PARTITIONS,
    timestamp: Math.round(timeMs),
    key: Buffer.from(customer),
    value: Buffer.from(value),
    headers,
  };
}

/** Creates empty topics with one partition and one replica, and returns their names. */
export async function createShopTopics(client: KafkaClient, length: number): Promise<string[]> {
  const names = Array.from({ length }, (_, i) => `shop-${1000 + i}.orders`);
  const topics = names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }));
  await client.askController({ api: createTopicsApi, body: { topics, timeoutMs: 60_000 } });
  return names;
}
