/** Transactions stay atomic while each broker, including their coordinator, is killed with SIGKILL. */
import kafkajs, { type Producer } from 'kafkajs';
import { afterAll, describe, expect, test } from 'vitest';
import { FROM_SOURCES, withFewThreads } from '../support/broker-process.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { until } from '../support/until.ts';

const { Kafka, logLevel, Partitioners } = kafkajs;
const PARTITIONS = [0, 1, 2];
const WRITERS = ['a', 'b', 'c', 'd'];
const TOPIC = 'outcomes';

const cluster = await ProcessCluster.create({
  program: withFewThreads(FROM_SOURCES),
  properties: () => ({
    'raft.election.timeout.ms': 500,
    'raft.heartbeat.interval.ms': 100,
    'disk.reserve.bytes': 0,
    'wal.segment.bytes': 2 ** 22,
    'wal.max.bytes': 2 ** 25,
  }),
});
afterAll(() => cluster.close());

const kafka = () =>
  new Kafka({
    brokers: cluster.bootstrap,
    logLevel: logLevel.NOTHING,
    retry: { retries: 10, initialRetryTime: 50, maxRetryTime: 500 },
  });

/** Writes one transaction after the other, with a new producer after each failure. */
class Writer {
  readonly committed = new Set<string>();
  /** Transactions whose outcome the producer never learned. */
  readonly unknown = new Set<string>();
  isStopped = false;
  readonly #name: string;
  #number = 0;
  #producer: Producer | undefined;

  constructor(name: string) {
    this.#name = name;
  }

  async run(): Promise<void> {
    while (!this.isStopped) await this.write(`${this.#name}${this.#number++}`);
    // The last transaction may still be open, which would block consumers.
    while (!(await this.write(`${this.#name}-end`)));
    await this.#producer?.disconnect();
  }

  async write(value: string): Promise<boolean> {
    let isDecided = true;
    try {
      this.#producer ??= await this.#connect();
      const transaction = await this.#producer.transaction();
      for (const partition of PARTITIONS) {
        await transaction.send({ topic: TOPIC, messages: [{ partition, value }] });
      }
      isDecided = false;
      await transaction.commit();
      this.committed.add(value);
      return true;
    } catch {
      if (!isDecided) this.unknown.add(value);
      await this.#producer?.disconnect().catch(() => undefined);
      this.#producer = undefined;
      return false;
    }
  }

  async #connect(): Promise<Producer> {
    const producer = kafka().producer({
      transactionalId: `writer-${this.#name}`,
      maxInFlightRequests: 1,
      idempotent: true,
      createPartitioner: Partitioners.DefaultPartitioner,
    });
    await producer.connect();
    return producer;
  }
}

describe('transactions', () => {
  test('are atomic, whichever broker is killed', { timeout: 240_000 }, async () => {
    await cluster.start();
    const admin = kafka().admin();
    await admin.connect();
    await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: PARTITIONS.length }] });
    await admin.disconnect();

    const writers = WRITERS.map((name) => new Writer(name));
    const running = writers.map((writer) => writer.run());
    const count = () => writers.reduce((sum, { committed }) => sum + committed.size, 0);
    for (const id of cluster.ids) {
      const before = count();
      await until(() => count() > before + 20);
      await cluster.broker(id).end('SIGKILL');
      const after = count();
      await until(() => count() > after + 20);
      await cluster.start([id]);
    }
    for (const writer of writers) writer.isStopped = true;
    await Promise.all(running);

    const consumer = kafka().consumer({ groupId: 'reader', maxWaitTimeInMs: 100 });
    await consumer.connect();
    await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
    const seen = new Map<string, number[]>();
    await consumer.run({
      eachMessage: async ({ partition, message }) => {
        seen.set(`${message.value}`, [...(seen.get(`${message.value}`) ?? []), partition].sort());
      },
    });
    await until(() => WRITERS.every((name) => (seen.get(`${name}-end`)?.length ?? 0) >= PARTITIONS.length));
    await consumer.disconnect();

    const committed = new Set(writers.flatMap((writer) => [...writer.committed]));
    const unknown = new Set(writers.flatMap((writer) => [...writer.unknown]));
    for (const value of committed)
      if (!unknown.has(value)) expect([value, seen.get(value)]).toEqual([value, PARTITIONS]);
    for (const [value, partitions] of seen) {
      if (value.endsWith('-end')) continue;
      expect([value, partitions]).toEqual([value, PARTITIONS]);
      expect(committed.has(value) || unknown.has(value)).toBe(true);
    }
  });
});
