import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { BOOTSTRAP } from './machines.ts';

export const PARTITIONS = 3;
const RECORDS_PER_SEND = 30;
const PAUSE_MS = 500;

/** An application that writes the numbers from 0 to a topic, each to the partition of its remainder. */
export class NumberedLoad {
  readonly topic: string;
  readonly #ended: Promise<void>;
  #acknowledged = 0;
  #failure: unknown;
  #isWanted = true;

  constructor(topic: string, encode: (n: number) => Promise<Buffer> | string) {
    this.topic = topic;
    this.#ended = this.#write(encode).catch((error: unknown) => {
      this.#failure = error;
    });
  }

  /** Throws if a send has failed. */
  get acknowledged(): number {
    if (this.#failure !== undefined) throw this.#failure;
    return this.#acknowledged;
  }

  stop(): Promise<void> {
    this.#isWanted = false;
    return this.#ended;
  }

  async #write(encode: (n: number) => Promise<Buffer> | string): Promise<void> {
    const producer = new Kafka({ brokers: BOOTSTRAP, logLevel: logLevel.NOTHING }).producer({
      idempotent: true,
      maxInFlightRequests: 1,
      createPartitioner: Partitioners.DefaultPartitioner,
      retry: { retries: 30, maxRetryTime: 1000 },
    });
    await producer.connect();
    try {
      while (this.#isWanted) {
        const messages = [];
        for (let n = this.#acknowledged; messages.length < RECORDS_PER_SEND; n++) {
          messages.push({ partition: n % PARTITIONS, value: await encode(n) });
        }
        await producer.send({ topic: this.topic, messages });
        this.#acknowledged += RECORDS_PER_SEND;
        await sleep(PAUSE_MS);
      }
    } finally {
      await producer.disconnect();
    }
  }
}
