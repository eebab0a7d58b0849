import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { parseEndpoints } from '../../../src/cli/connection-options.ts';
import { initProducerIdApi } from '../../../src/kafka-protocol/messages/init-producer-id.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { Router } from '../../support/clients/router.ts';

const PARTITIONS = 3;
const PAUSE_MS = 200;
const WRITE_MS_MAX = 90_000;

/** Writes numbered records to a topic as an idempotent producer, and remembers which were acknowledged. */
export class Ledger {
  readonly #topic: string;
  readonly #router: Router;
  readonly #run: (script: string) => Promise<string>;
  readonly #acknowledged = new Set<number>();
  #next = 0;
  #lastError: unknown;

  /** `run` runs a script in which `flotilla` reaches these brokers. */
  constructor(topic: string, brokers: string[], run: (script: string) => Promise<string>) {
    this.#topic = topic;
    this.#router = new Router({
      bootstrap: parseEndpoints(brokers.join()),
      requestTimeoutMs: 5_000,
      deliveryTimeoutMs: 30_000,
    });
    this.#run = run;
  }

  async create(): Promise<void> {
    await this.#run(`flotilla topics create ${this.#topic} --partitions ${PARTITIONS}`);
    await this.write();
  }

  /** Resolves when further records are acknowledged, which go to the partitions in turn. */
  async write(): Promise<void> {
    const wanted = this.#acknowledged.size + 10 * PARTITIONS;
    const deadlineMs = performance.now() + WRITE_MS_MAX;
    await this.#writeWhile(() => this.#acknowledged.size < wanted && performance.now() < deadlineMs, 0);
    expect(this.#acknowledged.size, `acknowledged records (${this.#lastError})`).toBe(wanted);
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
      await this.#runProducer(goesOn, pauseMs).catch((error: unknown) => {
        this.#lastError = error;
        return sleep(PAUSE_MS);
      });
    }
    this.#router.close();
  }

  async #runProducer(goesOn: () => boolean, pauseMs: number): Promise<void> {
    const topic = this.#topic;
    const { producerId, producerEpoch } = await this.#router.ask(
      { topic, partition: 0 },
      {
        api: initProducerIdApi,
        version: 1,
        body: { transactionalId: null, transactionTimeoutMs: 60_000 },
        codeOf: ({ errorCode }) => errorCode,
      },
    );
    for (let sent = 0; goesOn(); sent++) {
      const value = this.#next++;
      const partition = value % PARTITIONS;
      const producer = { producerId, producerEpoch, baseSequence: Math.floor(sent / PARTITIONS) };
      const records = encodeRecordBatch([{ timestamp: Date.now(), value: Buffer.from(`${value}`) }], producer);
      await this.#router.ask(
        { topic, partition },
        {
          api: produceApi,
          version: 9,
          body: {
            acks: -1,
            timeoutMs: 5_000,
            topicData: [{ name: topic, partitionData: [{ index: partition, records }] }],
          },
          codeOf: ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode,
        },
      );
      this.#acknowledged.add(value);
      await sleep(pauseMs);
    }
  }
}
