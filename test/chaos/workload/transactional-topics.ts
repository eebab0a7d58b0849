/**
 * The transactional workload. Each transaction writes to a plain and a compacted topic and advances its group's offset.
 * Producers use both protocol versions, and commit, abort, are fenced or vanish.
 */
import { EventEmitter } from 'node:events';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { offsetFetchApi } from '../../../src/kafka-protocol/messages/offset-fetch.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { readCommitted } from '../../support/clients/committed-records.ts';
import type { Endpoint } from '../../support/clients/raw-client.ts';
import { isRefusal, Router } from '../../support/clients/router.ts';
import { TransactionalProducer } from '../../support/clients/transactional-producer.ts';
import { type ClientNetwork, pause } from '../clients/network.ts';
import { type CommittedRead, Mark, type Transaction } from '../history/history.ts';
import type { Recorder } from '../history/recorder.ts';

export interface TransactionalTopicsOptions {
  readonly network: ClientNetwork;
  readonly recorder: Recorder;
  readonly random: SeededRandom;
}

interface Place {
  readonly topic: string;
  readonly partition: number;
}

/** Each is also the name of its producer's group. */
export const TRANSACTIONAL_IDS = Array.from({ length: 8 }, (_, index) => `chaos-producer-${index}`);
const PLAIN_TOPIC = 'chaos-transactions';
export const COMPACTED_TOPIC = 'chaos-compacted';
const PARTITIONS = 3;
const DELETE_RETENTION_MS = 2_000;
const COMPACTED = {
  'cleanup.policy': 'compact',
  'segment.bytes': '2000',
  'min.cleanable.dirty.ratio': '0.05',
  'delete.retention.ms': `${DELETE_RETENTION_MS}`,
};
/** Keys come from a sliding window, so each reaches a final value, often a tombstone. */
const KEYS_IN_USE = 10;
const WRITES_PER_KEY = 30;
const TRANSACTION_TIMEOUT_MS = 10_000;
const VANISHED_TIMEOUT_MS = 500;
const END_TIMEOUT_MS = 60_000;
/** Errors for a transaction that timed out during a fault. */
const TIMED_OUT: ReadonlySet<number> = new Set([
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.PRODUCER_FENCED,
  ErrorCode.TRANSACTION_ABORTABLE,
]);

const placesOf = (topic: string): Place[] =>
  Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition }));
const nameOf = ({ topic, partition }: Place): string => `${topic}/${partition}`;
const PLACES = [...placesOf(PLAIN_TOPIC), ...placesOf(COMPACTED_TOPIC)];

export class TransactionalTopics {
  /** Emits the name of an API when a request of it leaves for a broker. */
  readonly requests = new EventEmitter<Record<string, [broker: Endpoint]>>();
  readonly #options: TransactionalTopicsOptions;
  readonly #threads: Promise<void>[] = [];
  readonly #failures = new Set<string>();
  #values = 0;
  #isStopped = false;

  constructor(options: TransactionalTopicsOptions) {
    this.#options = options;
  }

  async start(): Promise<void> {
    const shape = { partitions: PARTITIONS, replicationFactor: 3 };
    const topics = [
      { ...shape, name: PLAIN_TOPIC },
      { ...shape, name: COMPACTED_TOPIC, configs: COMPACTED },
    ];
    await this.#options.network.createTopics(topics, END_TIMEOUT_MS);
    for (const id of TRANSACTIONAL_IDS) this.#repeat(100, (router) => this.#process(router, id));
    this.#repeat(8_000, (router) => this.#vanish(router));
    for (const place of placesOf(PLAIN_TOPIC)) {
      let from = 0;
      this.#repeat(100, async (router) => {
        from = (await this.#read(router, place, from)).to;
      });
    }
    for (const place of placesOf(COMPACTED_TOPIC)) this.#repeat(700, (router) => this.#read(router, place, 0));
  }

  /** Stops the clients and reads everything, after healing. Returns failures that the history does not show. */
  async finish(): Promise<string[]> {
    this.#isStopped = true;
    await Promise.all(this.#threads);
    const router = this.#newRouter(END_TIMEOUT_MS);
    const deadlineMs = performance.now() + END_TIMEOUT_MS;
    try {
      for (const place of PLACES) {
        for (; ; await pause(500)) {
          const { to, highWatermark } = await readCommitted(router, place);
          if (to === highWatermark) break;
          if (performance.now() > deadlineMs) throw new Error(`a transaction hangs at ${to} of ${nameOf(place)}`);
        }
        await this.#read(router, place, 0, { final: true });
      }
      const positions: Record<string, number> = {};
      for (const group of TRANSACTIONAL_IDS) positions[group] = await stablePosition(router, group);
      this.#options.recorder.nemesis(Mark.finalPositions, positions);
    } catch (error) {
      this.#failures.add(`Transactions could not be read to their end: ${(error as Error).message}`);
    }
    router.close();
    return [...this.#failures];
  }

  #repeat(pauseMs: number, step: (router: Router) => Promise<unknown>): void {
    const run = async (router: Router): Promise<void> => {
      while (!this.#isStopped) {
        await step(router).catch((error: unknown) => {
          if (isRefusal(error) && !TIMED_OUT.has(error.code)) this.#failures.add(`Refused: ${error.message}`);
        });
        await pause(pauseMs);
      }
      router.close();
    };
    // Half of the clients never retry, and leave a commit's outcome to their successor.
    this.#threads.push(run(this.#newRouter(this.#threads.length % 2 === 0 ? 8_000 : 0)));
  }

  #newRouter(deliveryTimeoutMs: number): Router {
    return new Router({
      bootstrap: this.#options.network.bootstrap,
      requestTimeoutMs: 2_000,
      deliveryTimeoutMs,
      onRequest: ({ name }, broker) => this.requests.emit(name, broker),
    });
  }

  async #newProducer(router: Router, transactionalId: string, timeoutMs = TRANSACTION_TIMEOUT_MS) {
    const protocol = this.#options.random.pick([1, 2] as const);
    const producer = new TransactionalProducer(router, { transactionalId, timeoutMs, protocol });
    await producer.init();
    return producer;
  }

  /** Runs one producer instance. */
  async #process(router: Router, group: string): Promise<void> {
    const { random } = this.#options;
    const producer = await this.#newProducer(router, group);
    while (!this.#isStopped) {
      const input = await stablePosition(router, group);
      const writes = await this.#write(producer);
      await producer.sendOffset(group, PLAIN_TOPIC, input + 1);
      const isFenced = random.chance(0.05);
      if (isFenced) await this.#newProducer(router, group);
      if (!isFenced && random.chance(0.25)) await producer.end('abort');
      else await this.#commit(producer, { group, input, writes, isFenced });
      await pause(random.below(100));
    }
  }

  async #vanish(router: Router): Promise<void> {
    await this.#write(await this.#newProducer(router, `chaos-gone-${this.#values}`, VANISHED_TIMEOUT_MS));
  }

  /** Writes to the plain topic first, which keeps permanent evidence of the outcome. */
  async #write(producer: TransactionalProducer): Promise<Transaction['writes']> {
    const { random } = this.#options;
    const writes: Transaction['writes'][number][] = [];
    const others = Array.from({ length: random.between(1, 4) }, () => random.pick(PLACES));
    for (const place of [random.pick(placesOf(PLAIN_TOPIC)), ...others]) {
      const records = Array.from({ length: random.between(1, 4) }, () => ({
        timestamp: Date.now(),
        key: Buffer.from(`${Math.floor(++this.#values / WRITES_PER_KEY) + random.below(KEYS_IN_USE)}`),
        value: random.chance(0.3) ? null : Buffer.from(`${this.#values}`),
      }));
      const baseOffset = await producer.send(place.topic, place.partition, records);
      for (const [at, { key, value }] of records.entries()) {
        writes.push([nameOf(place), [baseOffset + at, `${key}`, value && `${value}`]]);
      }
    }
    return writes;
  }

  async #commit(producer: TransactionalProducer, transaction: Transaction): Promise<void> {
    const { recorder } = this.#options;
    const process = recorder.newProcess();
    recorder.client(process, 'invoke', 'commit-transaction', transaction);
    try {
      await producer.end('commit');
      recorder.client(process, 'ok', 'commit-transaction', transaction);
    } catch (error) {
      // Even after a rejection, an earlier attempt may have succeeded.
      recorder.client(process, 'info', 'commit-transaction', transaction, { error: [(error as Error).message] });
      throw error;
    }
  }

  async #read(router: Router, place: Place, from: number, attributes: { final?: true } = {}): Promise<CommittedRead> {
    const { recorder, random } = this.#options;
    const process = recorder.newProcess();
    const isCompacted = place.topic === COMPACTED_TOPIC;
    const asked = { partition: nameOf(place), isCompacted, from, to: from, records: [] };
    const startMs = performance.now();
    recorder.client(process, 'invoke', 'read-committed', asked);
    const maxBytes = attributes.final ? 1 << 20 : random.pick([2_000, 1 << 20]);
    const { to, records } = await readCommitted(router, place, { from, maxBytes });
    // A slower consumer may miss tombstones.
    if (isCompacted && !attributes.final && performance.now() - startMs >= DELETE_RETENTION_MS) return asked;
    const read = { ...asked, to, records };
    recorder.client(process, 'ok', 'read-committed', read, attributes);
    return read;
  }
}

async function stablePosition(router: Router, groupId: string): Promise<number> {
  const { topics } = await router.ask(
    { key: groupId, keyType: 0 },
    {
      api: offsetFetchApi,
      version: 7,
      body: { groupId, topics: [{ name: PLAIN_TOPIC, partitionIndexes: [0] }], requireStable: true },
      codeOf: ({ errorCode, topics }) => errorCode || topics[0]!.partitions[0]!.errorCode,
    },
  );
  return Math.max(0, topics[0]!.partitions[0]!.committedOffset);
}
