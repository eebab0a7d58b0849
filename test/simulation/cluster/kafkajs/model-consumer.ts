/** Reads all partitions of some topics with the requests of kafkajs's consumer, and checks every response. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { fetchApi } from '../../../../src/kafka-protocol/messages/fetch.ts';
import { listOffsetsApi } from '../../../../src/kafka-protocol/messages/list-offsets.ts';
import { iterateBatches } from '../../../../src/kafka-protocol/record-batch.ts';
import { Violation } from '../../raft-oracle.ts';
import { asFailure, throwFirstError } from './client-failure.ts';
import type { ClusterView } from './cluster-view.ts';
import type { KnownBroker } from './known-broker.ts';
import { byTopic, nameOf, type TopicPartition } from './producer-session.ts';
import type { SendLedger } from './send-ledger.ts';
import { type ReadRecord, recordsOf, type StoredLog } from './stored-log.ts';

const LATEST = -1;
const FETCH_BYTES_MAX = 10 * 1024 * 1024;

export interface ConsumerOptions {
  readonly view: ClusterView;
  readonly ledger: SendLedger;
  readonly partitions: readonly TopicPartition[];
  readonly readsCommitted: boolean;
  readonly isCompacted: boolean;
}

interface Cursor extends TopicPartition {
  readonly log: StoredLog;
  position: number;
  preferred?: { readonly nodeId: number; readonly expiresMs: number };
}

export class ModelConsumer {
  recordsRead = 0;
  redirects = 0;
  /** Offsets that a fetcher got after another one had delivered them. */
  repeatedRecords = 0;
  /** Partition indexes. */
  readonly paused = new Set<number>();
  readonly #options: ConsumerOptions;
  readonly #cursors: readonly Cursor[];

  constructor(options: ConsumerOptions) {
    this.#options = options;
    this.#cursors = options.partitions.map((each) => ({
      ...each,
      log: options.ledger.logOf(nameOf(each)),
      position: 0,
    }));
  }

  get positions(): readonly number[] {
    return this.#cursors.map(({ position }) => position);
  }

  get isAtEnd(): boolean {
    return this.#cursors.every(({ position, log }) => position === log.endOffset);
  }

  /** The broker at which it reads each partition. */
  get sources(): number[] {
    return this.#cursors.map((cursor) => this.#sourceOf(cursor));
  }

  /** Returns a function that tells whether it has read everything that is stored now. */
  markEnds(): () => boolean {
    const ends = this.#cursors.map(({ log }) => log.endOffset);
    return () => this.#cursors.every(({ position }, at) => position >= ends[at]!);
  }

  /** One Fetch to each broker at which it reads a partition. Rejects with the client's failure. */
  poll(maxWaitMs: number, partitionMaxBytes: number): Promise<void> {
    return this.#askEach(
      (cursor) => this.#sourceOf(cursor),
      (broker, cursors) => this.#fetch(broker, cursors, maxWaitMs, partitionMaxBytes),
    );
  }

  /** False if it reads no partition at this broker. */
  async fetchFrom(nodeId: number, maxWaitMs: number, partitionMaxBytes: number): Promise<boolean> {
    const cursors = this.#cursors.filter((each) => !this.paused.has(each.partition) && this.#sourceOf(each) === nodeId);
    if (cursors.length > 0)
      await this.#fetch(await this.#options.view.broker(nodeId), cursors, maxWaitMs, partitionMaxBytes);
    return cursors.length > 0;
  }

  /** The next Fetch then asks for an offset that a replica other than the leader may not have yet. */
  seekToEnd(): Promise<void> {
    return this.#askEach(
      (cursor) => this.#leaderOf(cursor),
      (broker, cursors) => this.#listEnds(broker, cursors),
    );
  }

  #leaderOf({ topic, partition }: Cursor): number {
    return this.#options.view.routes.leaders.get(topic)![partition]!;
  }

  #sourceOf(cursor: Cursor): number {
    const { routes, process } = this.#options.view;
    const { topic, partition, preferred, log } = cursor;
    const isValid = preferred !== undefined && process.options.time.wallMs() < preferred.expiresMs;
    if (!isValid || routes.suspended.has(`${topic}-${partition}`)) return this.#leaderOf(cursor);
    if (routes.listed.includes(preferred.nodeId)) return preferred.nodeId;
    if (!routes.isPromised) return this.#leaderOf(cursor);
    throw new Violation(
      `${log.name} stays unread: its consumer prefers broker ${preferred.nodeId}, and has no fetcher for it`,
    );
  }

  async #askEach(
    brokerOf: (cursor: Cursor) => number,
    ask: (broker: KnownBroker, cursors: readonly Cursor[]) => Promise<void>,
  ): Promise<void> {
    const { view } = this.#options;
    await view.refreshIfOld();
    const outcomes = await Promise.all(
      [...new Set(this.#cursors.map(brokerOf))].map((nodeId) => {
        const cursors = this.#cursors.filter((cursor) => brokerOf(cursor) === nodeId);
        return view
          .broker(nodeId)
          .then((broker) => ask(broker, cursors))
          .catch(asFailure);
      }),
    );
    const failure = outcomes.find((outcome) => outcome !== undefined);
    if (failure === undefined) return;
    if (failure.kind === 'closed') view.forget(failure.port);
    await view.refresh();
    throw failure;
  }

  async #listEnds(broker: KnownBroker, cursors: readonly Cursor[]): Promise<void> {
    const { readsCommitted } = this.#options;
    const least = cursors.map(({ log, position }) => (readsCommitted ? position : log.endOffset));
    const { topics } = await broker.request(listOffsetsApi, 3, {
      replicaId: -1,
      isolationLevel: readsCommitted ? 1 : 0,
      topics: byTopic(cursors).map(([name, some]) => ({
        name,
        partitions: some.map(({ partition }) => ({ partitionIndex: partition, timestamp: LATEST })),
      })),
    });
    throwFirstError(topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode)));
    for (const [at, cursor] of cursors.entries()) {
      const { log, topic, partition } = cursor;
      const found = topics.find(({ name }) => name === topic)?.partitions.find((p) => p.partitionIndex === partition);
      const offset = found?.offset ?? -1;
      const isUndecided = readsCommitted && log.records.slice(0, offset).some((record) => record?.state === 'open');
      if (offset < least[at]! || offset > log.endOffset || isUndecided) {
        throw new Violation(`A consumer is told that ${log.name} ends at ${offset}: ${least[at]} to ${log.endOffset}`);
      }
      cursor.position = offset;
    }
  }

  async #fetch(broker: KnownBroker, cursors: readonly Cursor[], maxWaitMs: number, partitionMaxBytes: number) {
    const { view, readsCommitted } = this.#options;
    const asked = new Map(cursors.map((cursor) => [cursor, cursor.position]));
    const { errorCode, responses } = await broker.request(fetchApi, 11, {
      maxWaitMs,
      minBytes: 1,
      maxBytes: FETCH_BYTES_MAX,
      isolationLevel: readsCommitted ? 1 : 0,
      topics: byTopic(view.process.options.random.shuffle(cursors)).map(([topic, some]) => ({
        topic,
        partitions: some.map(({ partition, position }) => ({ partition, fetchOffset: position, partitionMaxBytes })),
      })),
      forgottenTopicsData: [],
    });
    const results = responses.flatMap(({ topic, partitions }) =>
      partitions.map((result) => {
        const cursor = cursors.find((each) => each.topic === topic && each.partition === result.partitionIndex);
        if (cursor === undefined) throw new Violation(`A consumer gets ${topic}-${result.partitionIndex} unasked`);
        return { cursor, ...result };
      }),
    );
    for (const { cursor, errorCode, preferredReadReplica, records } of results) {
      const { log, position } = cursor;
      if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
        throw new Violation(`A consumer is told that ${log.name} has no offset ${position}`);
      }
      if (preferredReadReplica >= 0 && preferredReadReplica !== broker.nodeId && records?.length) {
        throw new Violation(`A redirect has records of ${log.name}, which the next fetcher would deliver again`);
      }
    }
    throwFirstError([errorCode, ...results.map((result) => result.errorCode)]);
    const { time, settings } = view.process.options;
    for (const { cursor, records, highWatermark, preferredReadReplica: nodeId } of results) {
      if (this.paused.has(cursor.partition)) continue;
      if (nodeId >= 0) cursor.preferred = { nodeId, expiresMs: time.wallMs() + settings.metadataMaxAgeMs };
      if (nodeId >= 0 && nodeId !== broker.nodeId) this.redirects++;
      if (records?.length) this.repeatedRecords += cursor.position - asked.get(cursor)!;
      this.#take(cursor, records, highWatermark);
    }
  }

  #take(cursor: Cursor, bytes: Uint8Array | null, highWatermark: number): void {
    const { log, position } = cursor;
    const read = new Map<number, ReadRecord>();
    for (const batch of iterateBatches(bytes ?? new Uint8Array(0))) {
      if (!batch.isCrcValid()) throw new Violation(`A consumer gets a corrupt batch of ${log.name}`);
      for (const record of batch.isControl ? [] : recordsOf(batch)) read.set(record.offset, record);
      cursor.position = Math.max(cursor.position, batch.lastOffset + 1);
    }
    if (cursor.position > position && cursor.position > Math.min(highWatermark, log.endOffset)) {
      throw new Violation(`A consumer gets to ${cursor.position} of ${log.name}, past its end or its high watermark`);
    }
    for (let offset = position; offset < cursor.position; offset++) this.#compare(log, offset, read.get(offset));
    this.recordsRead += read.size;
  }

  #compare(log: StoredLog, offset: number, read: ReadRecord | undefined): void {
    const { readsCommitted, isCompacted } = this.#options;
    const stored = log.records[offset];
    if (readsCommitted && stored?.state === 'open') {
      throw new Violation(`A consumer of committed records passes ${offset} of ${log.name}, which is not decided`);
    }
    const expected = readsCommitted && stored?.state === 'aborted' ? undefined : stored;
    if (read?.id === expected?.id) return;
    if (read === undefined && isCompacted && log.isSuperseded(expected!)) return;
    throw new Violation(`A consumer gets ${read?.id ?? 'nothing'} at ${offset} of ${log.name}, not ${expected?.id}`);
  }
}
