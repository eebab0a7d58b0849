/** Reads one partition of a topic that is written in transactions, from its start on. */

import { isAbortMarker } from '../../../../src/broker/partition/transactions/control-batch.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { fetchApi } from '../../../../src/kafka-protocol/messages/fetch.ts';
import { listOffsetsApi } from '../../../../src/kafka-protocol/messages/list-offsets.ts';
import { iterateBatches, type RecordBatch } from '../../../../src/kafka-protocol/record-batch.ts';
import { Violation } from '../../raft-oracle.ts';
import { RoutedConnection, type VirtualClient } from '../virtual-client.ts';
import { committedBatches } from './committed-batches.ts';
import { ledgerValues, type ReadValue } from './transaction-ledger.ts';

const LATEST = -1;
const RETRY_MS = 40;

export interface LedgerReaderOptions {
  readonly client: VirtualClient;
  readonly topic: string;
  readonly partition: number;
  /** Each fetch picks one of these sizes. */
  readonly fetchBytes: readonly number[];
  /** Uses read_uncommitted, and filters by the markers itself. */
  readonly isUncommitted?: boolean;
  readonly onRead?: (read: ReadValue) => void;
}

export class LedgerReader {
  readonly #batches: RecordBatch[] = [];
  readonly #options: LedgerReaderOptions;
  readonly #leader: RoutedConnection;
  position = 0;

  constructor(options: LedgerReaderOptions) {
    this.#options = options;
    this.#leader = RoutedConnection.toLeader(options.client, options.topic, options.partition);
  }

  /** The committed ones. */
  get values(): ReadValue[] {
    const batches = this.#options.isUncommitted ? committedBatches(this.#batches) : this.#batches;
    return batches.filter(({ isControl }) => !isControl).flatMap(ledgerValues);
  }

  /** Rechecks the end, because a dead producer's transaction blocks the read until it times out and adds a marker. */
  async readToEnd(): Promise<ReadValue[]> {
    for (let end = await this.#end(); this.position < end; end = await this.#end()) {
      while (this.position < end) await this.poll();
    }
    this.close();
    return this.values;
  }

  async poll(): Promise<void> {
    const { client, topic, partition, fetchBytes, onRead, isUncommitted } = this.#options;
    const { random, requestTimeoutMs } = client.options;
    const connection = await this.#leader.get();
    const maxBytes = random.pick(fetchBytes);
    const maxWaitMs = random.pick([0, 50]);
    const answer = await connection
      ?.request(
        fetchApi,
        random.pick([4, 7, 11]),
        {
          maxWaitMs,
          minBytes: 1,
          maxBytes,
          isolationLevel: isUncommitted ? 0 : 1,
          topics: [{ topic, partitions: [{ partition, fetchOffset: this.position, partitionMaxBytes: maxBytes }] }],
          forgottenTopicsData: [],
        },
        requestTimeoutMs + maxWaitMs,
      )
      .catch(() => undefined);
    const { errorCode, records, lastStableOffset, abortedTransactions } = answer?.responses[0]?.partitions[0] ?? {
      errorCode: -1,
      records: null,
      lastStableOffset: -1,
      abortedTransactions: [],
    };
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) throw new Violation(`${topic} has no offset ${this.position}`);
    if (errorCode !== ErrorCode.NONE) {
      this.#leader.lose();
      await client.rest(RETRY_MS);
      return;
    }
    const before = this.position;
    const batches = [...iterateBatches(Buffer.from(records ?? []))];
    this.#batches.push(...batches);
    for (const batch of batches) this.position = batch.lastOffset + 1;
    if (isUncommitted) return;
    // Without either, even a buggy client filter lets all records pass.
    if (abortedTransactions?.length !== 0 || batches.some(isAbortMarker)) {
      throw new Violation('A consumer has to filter out aborted transactions itself');
    }
    for (const read of batches.filter(({ isControl }) => !isControl).flatMap(ledgerValues)) onRead?.(read);
    if (this.position > lastStableOffset && this.position > before) {
      throw new Violation(`A reader got to ${this.position} although the last stable offset is ${lastStableOffset}`);
    }
  }

  close(): void {
    this.#leader.close();
  }

  /** The high watermark. */
  async #end(): Promise<number> {
    const { client, topic, partition } = this.#options;
    const topics = [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: LATEST }] }];
    for (;;) {
      const connection = await this.#leader.get();
      const answer = await connection
        ?.request(listOffsetsApi, 5, { replicaId: -1, isolationLevel: 0, topics }, client.options.requestTimeoutMs)
        .catch(() => undefined);
      const found = answer?.topics[0]?.partitions[0];
      if (found?.errorCode === ErrorCode.NONE) return found.offset;
      this.#leader.lose();
      await client.rest(RETRY_MS);
    }
  }
}
