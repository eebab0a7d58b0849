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
}

export class ModelConsumer {
  recordsRead = 0;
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

  /** One Fetch to each broker that is named as a leader. Rejects with the client's failure. */
  poll(maxWaitMs: number, partitionMaxBytes: number): Promise<void> {
    return this.#askLeaders((broker, cursors) => this.#fetch(broker, cursors, maxWaitMs, partitionMaxBytes));
  }

  /** The next Fetch then asks for an offset that a replica other than the leader may not have yet. */
  seekToEnd(): Promise<void> {
    return this.#askLeaders((broker, cursors) => this.#listEnds(broker, cursors));
  }

  async #askLeaders(ask: (broker: KnownBroker, cursors: readonly Cursor[]) => Promise<void>): Promise<void> {
    const { view } = this.#options;
    await view.refreshIfOld();
    const { leaders } = view.routes;
    const leaderOf = ({ topic, partition }: Cursor): number => leaders.get(topic)![partition]!;
    const outcomes = await Promise.all(
      [...new Set(this.#cursors.map(leaderOf))].map((nodeId) => {
        const cursors = this.#cursors.filter((cursor) => leaderOf(cursor) === nodeId);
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
    for (const { cursor, errorCode, preferredReadReplica } of results) {
      const { log, position } = cursor;
      if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
        throw new Violation(`A consumer is told that ${log.name} has no offset ${position}`);
      }
      // kafkajs would stay with that broker for five minutes after its death.
      if (preferredReadReplica >= 0) throw new Violation(`A consumer of ${log.name} is sent to another replica`);
    }
    throwFirstError([errorCode, ...results.map((result) => result.errorCode)]);
    for (const { cursor, records, highWatermark } of results) this.#take(cursor, records, highWatermark);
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
