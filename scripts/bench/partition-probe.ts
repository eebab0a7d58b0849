/**
 * Waits until each partition has acknowledged a record. It sends to all brokers, because non-leaders reject at
 * once, while fetching metadata for thousands of partitions would add load.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from '../../src/client/connection.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { type Endpoint, openConnection } from '../../test/support/clients/raw-client.ts';

const PRODUCE_VERSION = 7;
/** Partitions per request. A slow partition delays the response for all of them. */
const CHUNK = 50;
const CONNECT_AGAIN_MS = 10;
const ASK_AGAIN_MS = 20;
const TIMEOUT_MS = 120_000;
const REQUEST_TIMEOUT_MS = 10_000;

export class PartitionProbe {
  readonly #endpoints: readonly Endpoint[];
  readonly #topic: string;
  readonly #pending: Set<number>;
  readonly #batch = encodeRecordBatch([{ timestamp: Date.now(), value: Buffer.alloc(100, 'x') }]);

  constructor(endpoints: readonly Endpoint[], topic: string, partitions: readonly number[]) {
    this.#endpoints = endpoints;
    this.#topic = topic;
    this.#pending = new Set(partitions);
  }

  /** Resolves when every partition acknowledged a record. */
  async run(): Promise<void> {
    const limitMs = performance.now() + TIMEOUT_MS;
    await Promise.all(this.#endpoints.map((endpoint) => this.#ask(endpoint, limitMs)));
    if (this.#pending.size > 0) throw new Error(`${this.#pending.size} partitions acknowledged nothing`);
  }

  async #ask(endpoint: Endpoint, limitMs: number): Promise<void> {
    let connection: Connection | undefined;
    while (this.#pending.size > 0 && performance.now() < limitMs) {
      if (!connection?.isOpen) {
        connection = await openConnection(endpoint).catch(() => undefined);
        if (connection === undefined) {
          await sleep(CONNECT_AGAIN_MS);
          continue;
        }
      }
      const open = connection;
      const pending = [...this.#pending];
      const requests: Promise<void>[] = [];
      for (let at = 0; at < pending.length; at += CHUNK) {
        requests.push(this.#produce(open, pending.slice(at, at + CHUNK)).catch(() => open.close()));
      }
      await Promise.all(requests);
      if (this.#pending.size > 0) await sleep(ASK_AGAIN_MS);
    }
    connection?.close();
  }

  async #produce(connection: Connection, partitions: readonly number[]): Promise<void> {
    const partitionData = partitions.map((index) => ({ index, records: this.#batch }));
    const { responses } = await connection.request(produceApi, PRODUCE_VERSION, {
      acks: -1,
      timeoutMs: REQUEST_TIMEOUT_MS,
      topicData: [{ name: this.#topic, partitionData }],
    });
    for (const { partitionResponses } of responses) {
      for (const { index, errorCode } of partitionResponses) {
        if (errorCode === 0) this.#pending.delete(index);
      }
    }
  }
}
