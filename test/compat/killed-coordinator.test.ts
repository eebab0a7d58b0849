/** Transactions stay atomic while each broker, including their coordinator, is killed with SIGKILL. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import kafkajs, { type Producer } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { type ClaimedPorts, claimPorts } from '../support/claim-ports.ts';
import { until } from '../support/until.ts';

const { Kafka, logLevel, Partitioners } = kafkajs;
const IDS = [1, 2, 3];
const PARTITIONS = [0, 1, 2];
const WRITERS = ['a', 'b', 'c', 'd'];
const TOPIC = 'outcomes';

let directory: string;
let claimed: ClaimedPorts;
const brokers = new Map<number, BrokerProcess>();

const portOf = (id: number, kind: 0 | 1 | 2) => claimed.ports[3 * (id - 1) + kind]!;

async function start(id: number): Promise<void> {
  const broker = BrokerProcess.start(join(directory, `${id}.properties`), {
    'node.id': id,
    listeners: `PLAINTEXT://127.0.0.1:${portOf(id, 0)}`,
    'raft.listener': `127.0.0.1:${portOf(id, 1)}`,
    'http.listener': `127.0.0.1:${portOf(id, 2)}`,
    'controller.quorum.voters': IDS.map((each) => `${each}@127.0.0.1:${portOf(each, 1)}`).join(','),
    'log.dirs': join(directory, `${id}`),
    'raft.election.timeout.ms': 500,
    'raft.heartbeat.interval.ms': 100,
    'disk.reserve.bytes': 0,
    'wal.segment.bytes': 2 ** 22,
    'wal.max.bytes': 2 ** 25,
  });
  brokers.set(id, broker);
  await broker.serves();
  await until(async () => (await fetch(`http://127.0.0.1:${portOf(id, 2)}/readyz`)).status === 200);
}

const kafka = () =>
  new Kafka({
    brokers: IDS.map((id) => `127.0.0.1:${portOf(id, 0)}`),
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

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-killed-'));
  claimed = await claimPorts(3 * IDS.length);
});
afterAll(async () => {
  for (const broker of brokers.values()) broker.signal('SIGKILL');
  await Promise.all([...brokers.values()].map((broker) => broker.ended()));
  claimed.release();
  rmSync(directory, { recursive: true, force: true });
});

describe('transactions', () => {
  test('are atomic, whichever broker is killed', { timeout: 240_000 }, async () => {
    await Promise.all(IDS.map(start));
    const admin = kafka().admin();
    await admin.connect();
    await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: PARTITIONS.length }] });
    await admin.disconnect();

    const writers = WRITERS.map((name) => new Writer(name));
    const running = writers.map((writer) => writer.run());
    const count = () => writers.reduce((sum, { committed }) => sum + committed.size, 0);
    for (const id of IDS) {
      const before = count();
      await until(() => count() > before + 20);
      brokers.get(id)!.signal('SIGKILL');
      await brokers.get(id)!.ended();
      const after = count();
      await until(() => count() > after + 20);
      await start(id);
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
