/** A consumer with the fetch sizes of Java's, which parses only batch headers and so leaves the CPU to the brokers. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { apiVersionsApi } from '../../../src/kafka-protocol/messages/api-versions.ts';
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { iterateBatches } from '../../../src/kafka-protocol/record-batch.ts';
import { isMoved, shareOut } from '../../../test/support/clients/leader-lanes.ts';
import { type Endpoint, leadersOf, RETRY_BACKOFF_MS } from '../../../test/support/clients/raw-client.ts';
import { sleep } from '../workload.ts';
import { LightConnection } from './light-connection.ts';
import type { Transport } from './tls.ts';

const FETCH_VERSION = 11;
const PARTITION_BYTES = 2 ** 20;
const LIMITS = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 * 2 ** 20 };

/** What a reader does at the end of a partition. */
export type AtEnd = 'finish' | 'rewind' | 'wait';

export class LightReader {
  bytes = 0;
  readonly #topic: string;
  readonly #atEnd: AtEnd;
  readonly #transport: Transport;
  readonly #offsets = new Map<number, number>();
  readonly #finished = new Set<number>();
  #hasLeaderMoved = false;
  #isStopped = false;

  constructor(topic: string, atEnd: AtEnd, transport: Transport = 'plaintext') {
    this.#topic = topic;
    this.#atEnd = atEnd;
    this.#transport = transport;
  }

  /** Reads from offset 0 until it has finished or is stopped. */
  async run(bootstrap: Endpoint): Promise<void> {
    do {
      if (this.#hasLeaderMoved) await sleep(RETRY_BACKOFF_MS);
      this.#hasLeaderMoved = false;
      const shares = shareOut(await leadersOf(bootstrap, this.#topic), 1);
      await Promise.all(shares.map(({ endpoint, partitions }) => this.#readFrom(endpoint, partitions)));
    } while (this.#hasLeaderMoved);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #readFrom(leader: Endpoint, partitions: readonly number[]): Promise<void> {
    const connection = new LightConnection(leader, LIMITS.maxBytes + PARTITION_BYTES, this.#transport);
    try {
      // Without this request, a broker takes the client for kafkajs.
      await connection.request(apiVersionsApi, 0, {});
      while (!this.#isStopped && !this.#hasLeaderMoved) {
        const unfinished = partitions.filter((partition) => !this.#finished.has(partition));
        if (unfinished.length === 0) return;
        await this.#fetch(connection, unfinished);
      }
    } finally {
      connection.close();
    }
  }

  async #fetch(connection: LightConnection, wanted: readonly number[]): Promise<void> {
    const topic = this.#topic;
    const partitions = wanted.map((partition) => ({
      partition,
      fetchOffset: this.#offsets.get(partition) ?? 0,
      partitionMaxBytes: PARTITION_BYTES,
    }));
    const request = { ...LIMITS, topics: [{ topic, partitions }], forgottenTopicsData: [] };
    const { responses } = await connection.request(fetchApi, FETCH_VERSION, request);
    for (const { partitionIndex, errorCode, highWatermark, records } of responses[0]?.partitions ?? []) {
      if (isMoved(errorCode)) this.#hasLeaderMoved = true;
      else if (errorCode === ErrorCode.NONE) this.#advance(partitionIndex, records, highWatermark);
      else throw new Error(`Fetch of ${topic}-${partitionIndex} failed: error ${errorCode}`);
    }
  }

  #advance(partition: number, records: Uint8Array | null, highWatermark: number): void {
    let offset = this.#offsets.get(partition) ?? 0;
    for (const batch of iterateBatches(records ?? new Uint8Array(0))) {
      this.bytes += batch.sizeBytes;
      offset = batch.lastOffset + 1;
    }
    const step = offset < highWatermark ? undefined : this.#atEnd;
    if (step === 'finish') this.#finished.add(partition);
    this.#offsets.set(partition, step === 'rewind' ? 0 : offset);
  }
}
