/** Writes keys and tombstones to a topic. The checks use the applied records, not the responses. */
import { gzip } from 'pako';
import { Codec } from '../../../../src/kafka-protocol/compression.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { type BatchOptions, encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import type { SeededRandom } from '../../../../src/std/seeded-random.ts';
import { type TextRecord, TransactionalProducer, toRecords, tryOnce } from '../transactions/transactional-producer.ts';
import { RoutedConnection, type VirtualClient } from '../virtual-client.ts';

const HOT_KEYS = 10;
const RARE_KEYS = 0.05;
const TOMBSTONES = 0.2;
const PAUSE_MS = 65;
const INIT_MS = 2_000;
/** Unlike Node's zlib, it gives the same bytes on every machine. */
const GZIP: BatchOptions = { compression: { codec: Codec.gzip, compress: (bytes) => gzip(bytes, { level: 1 }) } };

export interface KeyedTarget {
  readonly topic: string;
  readonly partitions: number;
  readonly compresses: boolean;
  /** Changes each record before it is sent. */
  readonly adapt?: (record: TextRecord) => TextRecord;
}

export class KeyedProducers {
  readonly #target: KeyedTarget;
  readonly #isActive: () => boolean;
  #written = 0;

  constructor(target: KeyedTarget, isActive: () => boolean) {
    this.#target = target;
    this.#isActive = isActive;
  }

  async writePlain(client: VirtualClient): Promise<void> {
    const { random, time, requestTimeoutMs: timeoutMs } = client.options;
    const leaders = Array.from({ length: this.#target.partitions }, (_, at) =>
      RoutedConnection.toLeader(client, this.#target.topic, at),
    );
    while (await this.#pause(client)) {
      const index = random.below(leaders.length);
      const records = encodeRecordBatch(toRecords(this.#records(random), time.wallMs()), this.#batchOptions);
      const body = {
        acks: -1,
        timeoutMs,
        topicData: [{ name: this.#target.topic, partitionData: [{ index, records }] }],
      };
      const answer = await tryOnce(leaders[index]!, async (connection) => {
        return (await connection.request(produceApi, 7, body, timeoutMs)).responses[0]!.partitionResponses[0]!;
      });
      if (answer?.errorCode !== ErrorCode.NONE) leaders[index]!.lose();
    }
    for (const leader of leaders) leader.close();
  }

  /** A transaction that goes wrong is left to the next InitProducerId, or to its timeout. */
  async writeTransactions(client: VirtualClient): Promise<void> {
    const { random } = client.options;
    const producer = new TransactionalProducer({
      client,
      transactionalId: this.#target.topic,
      topic: this.#target.topic,
      timeoutMs: 3_000,
      isRenewing: random.chance(0.5),
      batchOptions: this.#batchOptions,
    });
    let isReady = false;
    while (await this.#pause(client)) {
      if (!isReady) {
        producer.restart();
        isReady = (await producer.init(INIT_MS)) === ErrorCode.NONE;
      }
      for (let left = random.between(1, 3); left > 0 && isReady; left--) {
        const { errorCode } = await producer.write(random.below(this.#target.partitions), this.#records(random));
        isReady = errorCode === ErrorCode.NONE;
        await client.rest(random.below(PAUSE_MS));
      }
      isReady &&= (await producer.end(random.chance(0.7))).errorCode === ErrorCode.NONE;
    }
    producer.disconnect();
  }

  get #batchOptions(): BatchOptions {
    return this.#target.compresses ? GZIP : {};
  }

  async #pause(client: VirtualClient): Promise<boolean> {
    const { random, tempo } = client.options;
    await client.sleep(random.below(2 * PAUSE_MS) * tempo.scale);
    return this.#isActive();
  }

  #records(random: SeededRandom): TextRecord[] {
    return Array.from({ length: random.between(1, 4) }, () => {
      const value = ++this.#written;
      const key = random.chance(RARE_KEYS) ? `rare-${value}` : `hot-${random.below(HOT_KEYS)}`;
      const filling = 'x'.repeat(random.below(this.#target.compresses ? 3_000 : 300));
      const record = { key, value: random.chance(TOMBSTONES) ? null : JSON.stringify({ value, filling }) };
      return this.#target.adapt?.(record) ?? record;
    });
  }
}
