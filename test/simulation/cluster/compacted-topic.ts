/**
 * A compacted topic under faults. One client updates and deletes keys, and another repeatedly reads the whole topic.
 * For each key it must see the last version or deletion acknowledged before the read began, or a later one.
 */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { createTopicsApi } from '../../../src/kafka-protocol/messages/create-topics.ts';
import { fetchApi } from '../../../src/kafka-protocol/messages/fetch.ts';
import { initProducerIdApi } from '../../../src/kafka-protocol/messages/init-producer-id.ts';
import { listOffsetsApi } from '../../../src/kafka-protocol/messages/list-offsets.ts';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { iterateBatches } from '../../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch, readRecords } from '../../../src/kafka-protocol/records.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { Violation } from '../raft-oracle.ts';
import type { Coverage } from './coverage.ts';
import { RoutedConnection, VirtualClient, type VirtualClientOptions } from './virtual-client.ts';
import type { Workload } from './workload.ts';

export const COMPACTED = 'compacted';
const KEYS = 8;
const DELETIONS = 0.2;
const DELETE_RETENTION_MS = 20_000;
const WRITE_PAUSE_MS = 25;
const READ_PAUSE_MS = 150;
const RETRY_MS = 50;
const FETCH_BYTES = 20_000;
const LATEST = -1;
const CONFIGS = Object.entries({
  'cleanup.policy': 'compact',
  'segment.bytes': '1500',
  'min.cleanable.dirty.ratio': '0.01',
  'delete.retention.ms': `${DELETE_RETENTION_MS}`,
}).map(([name, value]) => ({ name, value }));

export interface CompactedTopicOptions {
  readonly random: SeededRandom;
  readonly client: Omit<VirtualClientOptions, 'random'>;
  readonly replicationFactor: number;
  /** Clocks jump, so a tombstone may expire before a consumer has read it. */
  readonly isTimeWrong: boolean;
  readonly log: (line: string) => void;
  readonly fail: (error: unknown) => void;
}

/** The writes to a key, oldest first. */
interface KeyHistory {
  readonly versions: { readonly version: number; readonly isDeletion: boolean }[];
  acknowledged: number;
  /** A request with an unknown outcome may still come. */
  isUncertain: boolean;
}

export class CompactedTopic implements Workload {
  readonly name = 'the compacted topic';
  readonly #options: CompactedTopicOptions;
  readonly #keys: KeyHistory[] = Array.from({ length: KEYS }, () => ({
    versions: [],
    acknowledged: 0,
    isUncertain: false,
  }));
  readonly #ended: Promise<void>[] = [];
  #isActive = false;
  #isCreated = false;
  #version = 0;
  readonly counts = { reads: 0, records: 0, written: 0 };

  constructor(options: CompactedTopicOptions) {
    this.#options = options;
  }

  start(): void {
    this.#isActive = true;
    for (const work of [() => this.#write(), () => this.#readAgainAndAgain()]) {
      this.#ended.push(work().catch(this.#options.fail));
    }
  }

  /** Resolves when every request has an outcome. */
  async stop(): Promise<void> {
    this.#isActive = false;
    await Promise.all(this.#ended);
  }

  addCoverage(coverage: Coverage): void {
    for (const [name, count] of Object.entries(this.counts)) coverage[`compaction.${name}`] = count;
  }

  /** Call after the faults are healed. */
  async readLast(): Promise<void> {
    if (!this.#isCreated) return;
    const client = this.#newClient();
    const leader = RoutedConnection.toLeader(client, COMPACTED, 0);
    await this.#readAll(client, leader, () => true);
    leader.close();
    client.close();
  }

  #newClient(): VirtualClient {
    return new VirtualClient({ ...this.#options.client, random: this.#options.random.fork() });
  }

  async #write(): Promise<void> {
    const { random } = this.#options;
    const client = this.#newClient();
    while (this.#isActive && !(await this.#create(client))) await client.rest(RETRY_MS);
    const leader = RoutedConnection.toLeader(client, COMPACTED, 0);
    let producer: { id: number; epoch: number; sequence: number } | undefined;
    while (this.#isActive) {
      await client.rest(random.below(2 * WRITE_PAUSE_MS));
      if (producer === undefined) {
        const answer = await client.ask(initProducerIdApi, 1, { transactionalId: null, transactionTimeoutMs: 60_000 });
        if (answer?.errorCode !== ErrorCode.NONE) client.switchBroker();
        else producer = { id: answer.producerId, epoch: answer.producerEpoch, sequence: 0 };
        continue;
      }
      const number = random.below(KEYS);
      const key = this.#keys[number]!;
      const version = ++this.#version;
      const isDeletion = random.chance(DELETIONS);
      key.versions.push({ version, isDeletion });
      const value = isDeletion ? null : Buffer.from(`${version} `.padEnd(1 + random.below(200), 'x'));
      const records = encodeRecordBatch(
        [{ timestamp: client.options.time.wallMs(), key: Buffer.from(`${number}`), value }],
        {
          producerId: producer.id,
          producerEpoch: producer.epoch,
          baseSequence: producer.sequence,
        },
      );
      const isWritten = await this.#send(client, leader, records);
      if (isWritten) {
        key.acknowledged = version;
        producer.sequence++;
        this.counts.written++;
      } else {
        key.isUncertain = true;
        producer = undefined;
      }
    }
    leader.close();
    client.close();
  }

  /** Retries until the batch is stored. Returns false if the producer cannot continue. */
  async #send(client: VirtualClient, leader: RoutedConnection, records: Uint8Array): Promise<boolean> {
    const { requestTimeoutMs } = client.options;
    for (;;) {
      const connection = await leader.get();
      const answer = await connection
        ?.request(
          produceApi,
          7,
          {
            acks: -1,
            timeoutMs: requestTimeoutMs,
            topicData: [{ name: COMPACTED, partitionData: [{ index: 0, records }] }],
          },
          requestTimeoutMs,
        )
        .catch(() => undefined);
      const errorCode = answer?.responses[0]?.partitionResponses[0]?.errorCode;
      if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER) return true;
      if (errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER || errorCode === ErrorCode.UNKNOWN_PRODUCER_ID) {
        return false;
      }
      leader.lose();
      await client.rest(RETRY_MS);
    }
  }

  async #create(client: VirtualClient): Promise<boolean> {
    const { replicationFactor, log } = this.#options;
    const topic = { name: COMPACTED, numPartitions: 1, replicationFactor, assignments: [], configs: CONFIGS };
    const answer = await client.ask(
      createTopicsApi,
      4,
      { topics: [topic], timeoutMs: 1_000, validateOnly: false },
      2_000,
    );
    const errorCode = answer?.topics[0]?.errorCode;
    this.#isCreated = errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS;
    if (this.#isCreated) log('the compacted topic is there');
    else client.switchBroker();
    return this.#isCreated;
  }

  async #readAgainAndAgain(): Promise<void> {
    const client = this.#newClient();
    const leader = RoutedConnection.toLeader(client, COMPACTED, 0);
    while (this.#isActive) {
      await client.rest(this.#options.random.below(2 * READ_PAUSE_MS));
      if (this.#isCreated) await this.#readAll(client, leader, () => this.#isActive);
    }
    leader.close();
    client.close();
  }

  /** Reads until it reaches the current end, because a record after an earlier end may have replaced older ones. */
  async #readAll(client: VirtualClient, leader: RoutedConnection, isWanted: () => boolean): Promise<void> {
    const { time, requestTimeoutMs } = client.options;
    const least = this.#keys.map(({ acknowledged }) => acknowledged);
    const beganMs = time.now;
    const found = new Map<number, number>();
    for (let position = 0; ;) {
      if (!isWanted()) return;
      const end = await this.#endOf(client, leader);
      if (end !== undefined && position >= end) break;
      const connection = await leader.get();
      const partition = { partition: 0, fetchOffset: position, partitionMaxBytes: FETCH_BYTES };
      const answer = await connection
        ?.request(
          fetchApi,
          11,
          {
            maxWaitMs: 10,
            minBytes: 1,
            maxBytes: FETCH_BYTES,
            topics: [{ topic: COMPACTED, partitions: [partition] }],
            forgottenTopicsData: [],
          },
          requestTimeoutMs,
        )
        .catch(() => undefined);
      const { errorCode, records } = answer?.responses[0]?.partitions[0] ?? { errorCode: -1, records: null };
      if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) throw new Violation(`${COMPACTED} has no offset ${position}`);
      if (errorCode !== ErrorCode.NONE || end === undefined) {
        leader.lose();
        await client.rest(RETRY_MS);
        continue;
      }
      for (const batch of iterateBatches(records ?? new Uint8Array(0))) {
        for (const { offset, key, value } of batch.isControl ? [] : readRecords(batch)) {
          if (offset < position) continue;
          this.counts.records++;
          const number = Number(Buffer.from(key!).toString());
          if (value === null) found.delete(number);
          else found.set(number, Number.parseInt(Buffer.from(value).toString(), 10));
        }
        position = Math.max(position, batch.lastOffset + 1);
      }
    }
    this.counts.reads++;
    const isLate = time.now - beganMs > DELETE_RETENTION_MS / 2;
    for (const [number, key] of this.#keys.entries()) {
      if (!key.isUncertain) this.#judge(number, least[number]!, found.get(number), isLate);
    }
  }

  #judge(number: number, least: number, version: number | undefined, isLate: boolean): void {
    const { versions } = this.#keys[number]!;
    const possible = versions.filter((each) => each.version >= least);
    const isRight =
      version === undefined
        ? least === 0 || possible.some(({ isDeletion }) => isDeletion)
        : possible.some((each) => each.version === version && !each.isDeletion);
    // A concurrent write may lie past the end of the read, and have replaced an earlier record.
    if (isRight || versions.at(-1)!.version > least) return;
    const isDeleted = versions.some((each) => each.isDeletion && each.version > (version ?? 0));
    // A consumer that takes longer than delete.retention.ms may miss a tombstone.
    if (isDeleted && version !== undefined && (isLate || this.#options.isTimeWrong)) return;
    throw new Violation(
      `Key ${number} of ${COMPACTED} has version ${version ?? 'none'}, but ${least} was acknowledged: ${JSON.stringify(versions.slice(-6))}`,
    );
  }

  async #endOf(client: VirtualClient, leader: RoutedConnection): Promise<number | undefined> {
    const connection = await leader.get();
    const topics = [{ name: COMPACTED, partitions: [{ partitionIndex: 0, timestamp: LATEST }] }];
    const answer = await connection
      ?.request(listOffsetsApi, 5, { replicaId: -1, isolationLevel: 0, topics }, client.options.requestTimeoutMs)
      .catch(() => undefined);
    const partition = answer?.topics[0]?.partitions[0];
    return partition?.errorCode === ErrorCode.NONE ? partition.offset : undefined;
  }
}
