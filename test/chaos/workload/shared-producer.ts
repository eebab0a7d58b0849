/** One repaired idempotent producer with many concurrent callers, as in a web server. */
import { type Kafka, logLevel, Partitioners, type Producer, type ProducerRecord } from 'kafkajs';
import { rootCause } from '../../../src/local/demo/application-producer.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { readCommitted } from '../../support/clients/committed-records.ts';
import { Router } from '../../support/clients/router.ts';
import { until } from '../../support/until.ts';
import { type Call, checkCalls, type StoredRecord } from '../checker/check-calls.ts';
import { ClientNetwork, pause } from '../clients/network.ts';
import { WatchedSockets, WRITE_API_KEYS } from '../clients/watched-sockets.ts';
import type { ChaosCluster } from '../cluster/chaos-cluster.ts';

export const REQUEST_TIMEOUT_MS = 1_000;
const TOPICS = ['shared-a', 'shared-b', 'shared-c'];
const PARTITIONS = 6;
const CALLERS = 100;
const PAUSE_MAX_MS = 40;
const ABORT_CHANCE = 0.15;
const TIMEOUT_MS = 60_000;
const EQUAL_RECORD = { key: 'equal', value: 'equal', timestamp: `${Date.now()}` };

export class SharedProducer {
  readonly sockets: WatchedSockets;
  readonly errors: string[] = [];
  acknowledged = 0;
  timedOut = 0;
  readonly #cluster: ChaosCluster;
  readonly #random: SeededRandom;
  readonly #calls: Promise<Call>[] = [];
  #producer: Producer | undefined;
  #values = 0;
  #state: 'running' | 'stopping' | 'stopped' = 'running';

  constructor(cluster: ChaosCluster, random: SeededRandom) {
    this.#cluster = cluster;
    this.#random = random;
    this.sockets = new WatchedSockets(cluster);
  }

  async start(isTransactional: boolean): Promise<void> {
    const topics = TOPICS.map((name) => ({ name, partitions: PARTITIONS, replicationFactor: 3 }));
    await new ClientNetwork(this.#cluster.endpoints).createTopics(topics, TIMEOUT_MS);
    // The other scenarios never load the repairs.
    const repaired = await import('../../../src/kafkajs/kafkajs.ts');
    const kafka = new repaired.Kafka({
      clientId: 'shared-producer',
      brokers: [...this.#cluster.bootstrap],
      logLevel: logLevel.NOTHING,
      requestTimeout: REQUEST_TIMEOUT_MS,
      retry: { retries: 30, maxRetryTime: 1_000 },
      socketFactory: this.sockets.factory,
    });
    const running = isTransactional ? this.#runTransactions(kafka) : this.#runCallers(await this.#connect(kafka));
    void running.then(() => {
      this.#state = 'stopped';
    });
    await this.awaitProgress();
  }

  awaitProgress(): Promise<void> {
    const enough = this.acknowledged + CALLERS;
    return until(() => this.acknowledged >= enough, TIMEOUT_MS);
  }

  /** Waits for the calls under way, and reads the topics. Returns what went wrong. */
  async finish(): Promise<string[]> {
    this.#state = 'stopping';
    await until(() => this.#state === 'stopped', TIMEOUT_MS);
    return checkCalls(await Promise.all(this.#calls), await this.#readEverything());
  }

  close(): void {
    this.#state = 'stopped';
    void this.#producer?.disconnect();
  }

  async #connect(kafka: Kafka, config: { transactionalId?: string } = {}): Promise<Producer> {
    await this.#producer?.disconnect();
    const producer = kafka.producer({
      ...config,
      idempotent: true,
      createPartitioner: Partitioners.DefaultPartitioner,
    });
    this.#producer = producer;
    producer.on(producer.events.REQUEST_TIMEOUT, ({ payload }) => {
      if (WRITE_API_KEYS.includes(payload.apiKey)) this.timedOut++;
    });
    await producer.connect();
    return producer;
  }

  async #runCallers(producer: Producer): Promise<void> {
    const keepCalling = async (): Promise<void> => {
      while (this.#state === 'running') {
        const call = this.#call(producer);
        this.#calls.push(call);
        if ((await call).outcome === 'acknowledged') this.acknowledged++;
        await pause(this.#random.below(PAUSE_MAX_MS));
      }
    };
    await Promise.all(Array.from({ length: CALLERS }, keepCalling));
  }

  async #runTransactions(kafka: Kafka): Promise<void> {
    while (this.#state === 'running') {
      try {
        const producer = await this.#connect(kafka, { transactionalId: 'shared-producer' });
        while (this.#state === 'running') await this.#transact(producer);
      } catch (error) {
        this.errors.push(rootCause(error));
        await pause(PAUSE_MAX_MS);
      }
    }
  }

  async #transact(producer: Producer): Promise<void> {
    const transaction = await producer.transaction();
    const pending: Promise<Call>[] = [];
    while (pending.length < CALLERS) {
      pending.push(this.#call(transaction));
      if (this.#random.chance(0.05)) await pause(this.#random.below(PAUSE_MAX_MS));
    }
    const calls = await Promise.all(pending);
    if (this.#random.chance(ABORT_CHANCE) || calls.some(({ outcome }) => outcome === 'unknown'))
      return transaction.abort();
    const committed = transaction.commit();
    for (const call of calls)
      this.#calls.push(
        committed.then(
          () => call,
          (): Call => ({ ...call, outcome: 'unknown' }),
        ),
      );
    await committed;
    this.acknowledged += CALLERS;
  }

  async #call(sender: Pick<Producer, 'send' | 'sendBatch'>): Promise<Call> {
    const topicMessages = this.#plan();
    const records = topicMessages.flatMap(({ topic, messages }) =>
      messages.map(({ value }) => ({ topic, value: `${value}` })),
    );
    try {
      const returned = await (topicMessages.length > 1
        ? sender.sendBatch({ topicMessages })
        : sender.send(topicMessages[0]!));
      return { records, returned, outcome: 'acknowledged' };
    } catch (error) {
      this.errors.push(rootCause(error));
      return { records, returned: [], outcome: 'unknown' };
    }
  }

  #plan(): ProducerRecord[] {
    const random = this.#random;
    if (random.chance(0.25)) return [{ topic: TOPICS[0]!, messages: [{ ...EQUAL_RECORD }] }];
    const isKeyed = random.chance(0.5);
    return (random.chance(0.25) ? TOPICS : [random.pick(TOPICS)]).map((topic) => ({
      topic,
      messages: Array.from({ length: random.pick([1, 1, 4]) }, () => ({
        key: isKeyed ? `${random.below(1_000)}` : null,
        value: `${this.#values++}`,
      })),
    }));
  }

  async #readEverything(): Promise<StoredRecord[]> {
    const router = new Router({
      bootstrap: this.#cluster.endpoints,
      requestTimeoutMs: 10_000,
      deliveryTimeoutMs: TIMEOUT_MS,
    });
    const read = async (topic: string, partition: number): Promise<StoredRecord[]> => {
      let stored: StoredRecord[] = [];
      await until(async () => {
        const { records, to, highWatermark } = await readCommitted(router, { topic, partition });
        stored = records.map(([offset, , value]) => ({ topic, partition, offset, value: `${value}` }));
        return to === highWatermark;
      }, 2 * TIMEOUT_MS);
      return stored;
    };
    const reads = TOPICS.flatMap((topic) =>
      Array.from({ length: PARTITIONS }, (_, partition) => read(topic, partition)),
    );
    return (await Promise.all(reads).finally(() => router.close())).flat();
  }
}
