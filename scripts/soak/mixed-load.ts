/**
 * The load of a shared cluster: batches of 1 byte to 1 MB, reads of any size and offset, short-lived connections, and
 * recreated topics. It verifies nothing, and errors are expected.
 */
import type { Connection } from '../../src/client/connection.ts';
import { errorName } from '../../src/kafka-protocol/error-codes.ts';
import { fetchApi } from '../../src/kafka-protocol/messages/fetch.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import {
  createTopic,
  deleteTopic,
  type Endpoint,
  leadersOf,
  openConnection,
} from '../../test/support/clients/raw-client.ts';

const PRODUCE_VERSION = 7;
const FETCH_VERSION = 11;
const TOPICS = 10;
const CLIENTS = 8;
/** Below the default message.max.bytes, with room for headers. */
const BATCH_BYTES_MAX = 1_000_000;
const READ_BYTES_MAX = 8_000_000;
const PARTITIONS_PER_REQUEST_MAX = 16;
const BATCHES = 200;
const RECORDS_MAX = 100;
const RENEWAL_MS = 30_000;
const PAUSE_MS = 200;
const REQUEST_TIMEOUT_MS = 60_000;

interface Place {
  readonly topic: string;
  readonly partition: number;
  /** Last offset that is known to exist. */
  offset: number;
}

export class MixedLoad {
  /** Bytes of record batches. */
  bytesIn = 0;
  bytesOut = 0;
  /** Error counts by name. */
  readonly refusals = new Map<string, number>();
  readonly #endpoints: readonly Endpoint[];
  readonly #partitionsPerTopic: number;
  readonly #random: SeededRandom;
  readonly #batches: readonly Uint8Array[];
  /** By the address of the leader. */
  #places = new Map<Endpoint, Place[]>();
  #isStopped = false;
  #isLearning = false;

  constructor(options: {
    readonly endpoints: readonly Endpoint[];
    readonly partitions: number;
    readonly seed: number;
  }) {
    this.#endpoints = options.endpoints;
    this.#partitionsPerTopic = Math.ceil(options.partitions / TOPICS);
    this.#random = new SeededRandom(options.seed);
    this.#batches = Array.from({ length: BATCHES }, () => this.#makeBatch());
  }

  async createTopics(): Promise<void> {
    for (let i = 0; i < TOPICS; i++) await this.#createTopic(topicName(i));
    await this.#learnLeaders();
  }

  /** Resolves after {@link stop}, when nothing is under way any more. */
  async run(): Promise<void> {
    await Promise.all([this.#renewTopics(), ...Array.from({ length: CLIENTS }, () => this.#runClient())]);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #runClient(): Promise<void> {
    while (!this.#isStopped) {
      const endpoint = this.#random.pick([...this.#places.keys()]);
      let connection: Connection | undefined;
      try {
        connection = await openConnection(endpoint);
        const requests = this.#random.between(1, 100);
        for (let i = 0; i < requests && !this.#isStopped; i++) {
          const places = this.#places.get(endpoint);
          if (places === undefined) break;
          const chosen = this.#choose(places);
          if (this.#random.chance(0.7)) await this.#produce(connection, chosen);
          else await this.#fetch(connection, chosen);
        }
      } catch (error) {
        this.#refused(error);
        await this.#learnLeaders();
      }
      connection?.close();
    }
  }

  /** A few partitions, each once. */
  #choose(places: readonly Place[]): Place[] {
    const count = this.#size(PARTITIONS_PER_REQUEST_MAX);
    return [...new Set(Array.from({ length: count }, () => this.#random.pick(places)))];
  }

  async #produce(connection: Connection, places: readonly Place[]): Promise<void> {
    const topicData = places.map(({ topic, partition }) => ({
      name: topic,
      partitionData: [{ index: partition, records: this.#random.pick(this.#batches) }],
    }));
    const request = { acks: -1, timeoutMs: REQUEST_TIMEOUT_MS, topicData };
    const { responses } = await connection.request(produceApi, PRODUCE_VERSION, request, REQUEST_TIMEOUT_MS);
    let isRefused = false;
    responses.forEach(({ partitionResponses }, i) => {
      const { errorCode, baseOffset } = partitionResponses[0]!;
      if (errorCode === 0) {
        places[i]!.offset = baseOffset;
        this.bytesIn += topicData[i]!.partitionData[0]!.records.length;
      } else {
        this.#refused(errorName(errorCode));
        isRefused = true;
      }
    });
    if (isRefused) await this.#learnLeaders();
  }

  async #fetch(connection: Connection, places: readonly Place[]): Promise<void> {
    const topics = places.map(({ topic, partition, offset }) => ({
      topic,
      partitions: [
        {
          partition,
          fetchOffset: Math.max(0, offset - this.#size(RECORDS_MAX * 10) + 1),
          partitionMaxBytes: this.#size(READ_BYTES_MAX),
        },
      ],
    }));
    const request = { maxWaitMs: 100, minBytes: 1, maxBytes: this.#size(READ_BYTES_MAX), topics };
    const { responses } = await connection.request(fetchApi, FETCH_VERSION, request, REQUEST_TIMEOUT_MS);
    for (const { partitions } of responses) this.bytesOut += partitions[0]?.records?.length ?? 0;
  }

  /** A topic that is deleted takes its files, caches and open requests with it. */
  async #renewTopics(): Promise<void> {
    let renewedMs = performance.now();
    while (!this.#isStopped) {
      await sleep(PAUSE_MS);
      if (performance.now() - renewedMs < RENEWAL_MS) continue;
      const topic = topicName(this.#random.below(TOPICS));
      try {
        await deleteTopic(this.#endpoints[0]!, topic);
        await this.#createTopic(topic);
      } catch (error) {
        this.#refused(error);
      }
      await this.#learnLeaders();
      renewedMs = performance.now();
    }
  }

  async #createTopic(name: string): Promise<void> {
    const replicationFactor = Math.min(3, this.#endpoints.length);
    await createTopic(this.#endpoints[0]!, { name, partitions: this.#partitionsPerTopic, replicationFactor });
  }

  async #learnLeaders(): Promise<void> {
    if (this.#isLearning) return sleep(PAUSE_MS);
    this.#isLearning = true;
    const offsets = new Map([...this.#places.values()].flat().map((place) => [keyOf(place), place.offset]));
    const places = new Map<Endpoint, Place[]>(this.#endpoints.map((endpoint) => [endpoint, []]));
    try {
      for (let i = 0; i < TOPICS; i++) {
        const topic = topicName(i);
        const { leaders } = await leadersOf(this.#random.pick(this.#endpoints), topic);
        for (const [partition, { port }] of leaders) {
          const endpoint = this.#endpoints.find((known) => known.port === port)!;
          places.get(endpoint)!.push({ topic, partition, offset: offsets.get(keyOf({ topic, partition })) ?? 0 });
        }
      }
      this.#places = new Map([...places].filter(([, led]) => led.length > 0));
    } catch (error) {
      // The next error triggers another refresh.
      this.#refused(error);
    }
    await sleep(PAUSE_MS);
    this.#isLearning = false;
  }

  #refused(reason: unknown): void {
    const name = reason instanceof Error ? reason.message : String(reason);
    this.refusals.set(name, (this.refusals.get(name) ?? 0) + 1);
  }

  #makeBatch(): Uint8Array {
    const value = this.#random.bytes(this.#size(BATCH_BYTES_MAX));
    const count = Math.min(this.#size(RECORDS_MAX), Math.max(1, Math.floor(BATCH_BYTES_MAX / (value.length + 20))));
    const timestamp = Date.now();
    return encodeRecordBatch(Array.from({ length: count }, () => ({ timestamp, value })));
  }

  /** Log-uniform between 1 and `most`. */
  #size(most: number): number {
    return Math.max(1, Math.round(most ** this.#random.next()));
  }
}

const topicName = (i: number): string => `soak-${i}`;
const keyOf = ({ topic, partition }: { readonly topic: string; readonly partition: number }): string =>
  `${topic}/${partition}`;
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
