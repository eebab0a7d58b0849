import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { expect } from 'vitest';

/** The brokers need this, because a gateway retries for kafkajs and may then store a record twice. */
export const LEDGER_PROPERTY = 'gateway.exempt.client.ids=ledger';

const PARTITIONS = 3;
const PAUSE_MS = 200;
const WRITE_MS_MAX = 90_000;

/** Writes numbered records to a topic, and remembers which were acknowledged. No record is sent twice. */
export class Ledger {
  readonly #topic: string;
  readonly #kafka: Kafka;
  readonly #run: (script: string) => Promise<string>;
  readonly #acknowledged = new Set<number>();
  #next = 0;

  /** `run` runs a script in which `flotilla` reaches these brokers. */
  constructor(topic: string, brokers: string[], run: (script: string) => Promise<string>) {
    this.#topic = topic;
    this.#kafka = new Kafka({
      brokers,
      clientId: 'ledger',
      logLevel: logLevel.NOTHING,
      requestTimeout: 5_000,
      retry: { retries: 0 },
    });
    this.#run = run;
  }

  async create(): Promise<void> {
    await this.#run(`flotilla topics create ${this.#topic} --partitions ${PARTITIONS}`);
    await this.write();
  }

  /** Resolves when each partition has acknowledged further records. */
  async write(): Promise<void> {
    const wanted = this.#acknowledged.size + 10 * PARTITIONS;
    const deadlineMs = performance.now() + WRITE_MS_MAX;
    await this.#writeWhile(() => this.#acknowledged.size < wanted && performance.now() < deadlineMs, 0);
    expect(this.#acknowledged.size, 'acknowledged records').toBe(wanted);
  }

  /** Writes during and after the procedure, and then expects all records since the topic's creation. */
  async during(procedure: () => Promise<unknown>): Promise<void> {
    let isRunning = true;
    await Promise.all([this.#writeWhile(() => isRunning, PAUSE_MS), procedure().finally(() => (isRunning = false))]);
    await this.write();
    await this.expectAll();
  }

  /** Expects each acknowledged record once, and in its partition's order. */
  async expectAll(topic = this.#topic): Promise<void> {
    const lines = (await this.#run(`flotilla consume ${topic}`)).match(/^\d+$/gm) ?? [];
    const stored = lines.map(Number).filter((value) => this.#acknowledged.has(value));
    const byPartition = (values: number[]): number[] => values.sort((a, b) => (a % PARTITIONS) - (b % PARTITIONS));
    expect(byPartition(stored)).toEqual(byPartition([...this.#acknowledged]));
  }

  async #writeWhile(goesOn: () => boolean, pauseMs: number): Promise<void> {
    while (goesOn()) {
      const producer = this.#kafka.producer({
        allowAutoTopicCreation: false,
        createPartitioner: Partitioners.DefaultPartitioner,
      });
      try {
        await producer.connect();
        for (; goesOn(); await sleep(pauseMs)) {
          const values = Array.from({ length: PARTITIONS }, () => this.#next++);
          const messages = values.map((value) => ({ value: `${value}`, partition: value % PARTITIONS }));
          await producer.send({ topic: this.#topic, messages });
          for (const value of values) this.#acknowledged.add(value);
        }
      } catch {
        await sleep(PAUSE_MS);
      } finally {
        await producer.disconnect();
      }
    }
  }
}
