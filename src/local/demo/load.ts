/** The demo's producers, one of each style, and the ledger of their acknowledgements. */
import { EventEmitter, on } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { Kafka, logLevel } from 'kafkajs';
import { ApplicationProducer } from './application-producer.ts';
import { Ledger, type Verdict } from './ledger.ts';
import { LiveConsumer } from './live-consumer.ts';
import { isExactlyOnce, PRODUCER_STYLES, recordsInSend } from './producer-styles.ts';
import { readTopics } from './read-topics.ts';
import { progress } from './screen.ts';

export const PARTITIONS = 6;
const SEND_PAUSE_MS = 20;
const RECOVERY_TIMEOUT_MS = 90_000;

interface Topics {
  readonly main: string;
  /** The other topic of sendBatch(). */
  readonly second: string;
  readonly transactions: string;
}

export class Load {
  readonly ledger = new Ledger();
  /** Why sends were rejected → how often. */
  readonly errors = new Map<string, number>();
  longestSendMs = 0;
  readonly #brokers: string[];
  readonly #topics: Topics;
  readonly #producers: readonly ApplicationProducer[];
  readonly #events = new EventEmitter<{ acknowledged: [producer: ApplicationProducer] }>();
  #consumer: LiveConsumer | undefined;
  #running: Promise<void> | undefined;
  #isStopped = false;

  private constructor(brokers: string[], topics: Topics) {
    this.#brokers = brokers;
    this.#topics = topics;
    this.#producers = PRODUCER_STYLES.map((style) => new ApplicationProducer(createKafka(brokers, style.name), style));
  }

  /** Creates topics whose names begin with `name`, and connects the producers. */
  static async connect(brokers: string[], name: string): Promise<Load> {
    const topics = { main: name, second: `${name}-second`, transactions: `${name}-transactions` };
    const admin = createKafka(brokers, 'admin').admin();
    await admin.connect();
    await admin.createTopics({ topics: Object.values(topics).map((topic) => ({ topic, numPartitions: PARTITIONS })) });
    await admin.disconnect();
    const load = new Load(brokers, topics);
    await Promise.all(load.#producers.map((producer) => producer.connect()));
    return load;
  }

  /** Starts a consumer of the main topic, which must have received every acknowledged record when the load stops. */
  async consume(): Promise<LiveConsumer> {
    this.#consumer = new LiveConsumer(createKafka(this.#brokers, 'consumer'));
    await this.#consumer.start(this.#topics.main);
    return this.#consumer;
  }

  /** Every producer sends 61 records, a random number, and 1. */
  round(): Promise<void> {
    return this.#sendWhile((turn) => turn <= 3);
  }

  start(): void {
    this.#running = this.#sendWhile(() => !this.#isStopped);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
    await Promise.all(this.#producers.map((producer) => producer.disconnect()));
    await this.#consumer?.stop();
  }

  /** Resolves when every producer has had one more acknowledgement, with the time of the first. */
  async untilAllAcknowledged(): Promise<number> {
    const waiting = new Set(this.#producers);
    const signal = AbortSignal.timeout(RECOVERY_TIMEOUT_MS);
    let firstMs = Number.POSITIVE_INFINITY;
    try {
      for await (const [producer] of on(this.#events, 'acknowledged', { signal })) {
        firstMs = Math.min(firstMs, performance.now());
        waiting.delete(producer);
        if (waiting.size === 0) break;
      }
    } catch {
      const names = [...waiting].map(({ style }) => style.name).join(', ');
      throw new Error(`No acknowledgement within ${RECOVERY_TIMEOUT_MS / 1000} s for: ${names}`);
    }
    return firstMs;
  }

  async verify(): Promise<Verdict> {
    const records = await readTopics(createKafka(this.#brokers, 'reader'), Object.values(this.#topics));
    return this.ledger.verify(records, (partition) => partition.startsWith(`${this.#topics.transactions}/`));
  }

  async #sendWhile(goesOn: (turn: number) => boolean): Promise<void> {
    const senders = this.#producers.flatMap((producer) =>
      Array.from({ length: producer.style.senders }, async () => {
        for (let turn = 1; goesOn(turn); turn++) {
          await this.#send(producer, recordsInSend(turn, Math.random()));
          await pause(SEND_PAUSE_MS);
        }
      }),
    );
    await Promise.all(senders);
  }

  async #send(producer: ApplicationProducer, count: number): Promise<void> {
    const { ledger } = this;
    const { style } = producer;
    const { main, second, transactions } = this.#topics;
    const topics = style.isTransactional ? [transactions] : style.isBatch ? [main, second] : [main];
    const values = Array.from({ length: count }, (_, index) => `${ledger.attempted.length + index}`);
    ledger.attempted.push(...values);
    const startedMs = performance.now();
    const records = values.map((value, index) => ({ topic: topics[index % topics.length]!, key: value, value }));
    const outcome = await producer.send(records);
    this.longestSendMs = Math.max(this.longestSendMs, performance.now() - startedMs);
    if (outcome.kind !== 'acknowledged') {
      if (outcome.kind === 'aborted') for (const value of values) ledger.aborted.add(value);
      this.errors.set(`${outcome.error}`, (this.errors.get(`${outcome.error}`) ?? 0) + 1);
      return;
    }
    ledger.acknowledged.push(...values);
    for (const { topic, value } of records) if (topic === main) this.#consumer?.acknowledged(value);
    if (isExactlyOnce(style)) for (const value of values) ledger.exactlyOnce.set(value, style.name);
    this.#events.emit('acknowledged', producer);
    if (!this.#isStopped) progress(`${ledger.acknowledged.length} records acknowledged`);
  }
}

function createKafka(brokers: string[], clientId: string): Kafka {
  return new Kafka({ clientId, brokers, logLevel: logLevel.NOTHING });
}
