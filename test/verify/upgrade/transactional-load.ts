import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel, Partitioners, type Producer } from 'kafkajs';
import { BOOTSTRAP } from './machines.ts';
import { PARTITIONS } from './numbered-load.ts';

const PAUSE_MS = 300;

/** An application whose transactions each write their number to all partitions. It aborts every third one. */
export class TransactionalLoad {
  readonly topic: string;
  readonly committed: number[] = [];
  /** kafkajs does not retry a commit, so these may or may not have been committed. */
  readonly unknown: number[] = [];
  readonly #ended: Promise<void>;
  #next = 0;
  #isWanted = true;

  constructor(topic: string) {
    this.topic = topic;
    this.#ended = this.#run();
  }

  get acknowledged(): number {
    return this.committed.length;
  }

  stop(): Promise<void> {
    this.#isWanted = false;
    return this.#ended;
  }

  async #run(): Promise<void> {
    const kafka = new Kafka({ brokers: BOOTSTRAP, logLevel: logLevel.NOTHING });
    while (this.#isWanted) {
      const producer = kafka.producer({
        transactionalId: this.topic,
        createPartitioner: Partitioners.DefaultPartitioner,
      });
      try {
        await producer.connect();
        for (; this.#isWanted; await sleep(PAUSE_MS)) await this.#transact(producer, this.#next++);
      } catch (error) {
        console.log(`The transactional producer is replaced after ${error}`);
      }
      await producer.disconnect();
    }
  }

  async #transact(producer: Producer, n: number): Promise<void> {
    const transaction = await producer.transaction();
    const messages = Array.from({ length: PARTITIONS }, (_, partition) => ({ partition, value: `{"n":${n}}` }));
    await transaction.send({ topic: this.topic, messages });
    if (n % 3 === 2) return transaction.abort();
    this.unknown.push(n);
    await transaction.commit();
    this.committed.push(this.unknown.pop()!);
  }
}
