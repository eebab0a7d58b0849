/** Serves client reads from local or tiered records, at the requested isolation level. */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { ObjectStoreError } from '../../std/object-store.ts';
import type { PageOwner } from '../../std/page-owner.ts';
import { PartitionDamageError } from './log/partition-damage-error.ts';
import type { PartitionResources } from './log/partition-resources.ts';
import { FILE_READ_BYTES } from './log/segment-window.ts';
import type { LogRead } from './log/segmented-log.ts';
import type { Isolation, ReadResult } from './partition-log.ts';
import type { PartitionStateMachine } from './partition-state-machine.ts';
import type { TieredLog } from './tier/tiered-log.ts';
import type { TimestampAndOffset } from './timestamp-lookup.ts';
import { AbortLookup } from './transactions/abort-lookup.ts';
import { abortedByMarkers, type DecidedRecords } from './transactions/aborted-by-markers.ts';
import type { AbortedTransactions } from './transactions/aborted-transactions.ts';
import { type CommittedRange, committedRead, hasTransactions } from './transactions/committed-read.ts';

export interface PartitionReaderOptions {
  readonly stateMachine: PartitionStateMachine;
  readonly records: TieredLog;
  readonly resources: Pick<PartitionResources, 'onDamage' | 'abortBlocks'>;
  readonly metrics: { reads: number; bytesOut: number };
  readonly isDestroyed: () => boolean;
  /** True if the local log end is authoritative, so no consumer can have seen a later offset. */
  readonly isEndKnown: () => boolean;
}

/** A read_committed read, with the partition's state at its start. */
interface CommittedRequest extends CommittedRange, Pick<PartitionStateMachine, 'compaction' | 'compacted'> {
  readonly from: number;
  readonly aborted: AbortedTransactions;
  again(): ReadResult | Promise<ReadResult>;
}

export class PartitionReader {
  readonly #options: PartitionReaderOptions;
  readonly #aborts: AbortLookup;

  constructor(options: PartitionReaderOptions) {
    this.#options = options;
    const { stateMachine, resources, records } = options;
    this.#aborts = new AbortLookup({
      log: stateMachine.log,
      cache: resources.abortBlocks,
      readBatch: (offset) => records.lookUp(offset),
    });
  }

  read(
    fetchOffset: number,
    maxBytes: number,
    atLeastOne: boolean,
    isolation: Isolation,
    owner: PageOwner | undefined,
  ): ReadResult | Promise<ReadResult> {
    const { stateMachine, records, isDestroyed, isEndKnown } = this.#options;
    const { log, lastStableOffset } = stateMachine;
    if (isDestroyed()) return failedRead(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    if (fetchOffset < log.startOffset) return failedRead(ErrorCode.OFFSET_OUT_OF_RANGE);
    if (fetchOffset > log.endOffset) {
      return failedRead(isEndKnown() ? ErrorCode.OFFSET_OUT_OF_RANGE : ErrorCode.NOT_LEADER_OR_FOLLOWER);
    }
    const to = isolation === 'uncommitted' ? log.endOffset : lastStableOffset;
    if (fetchOffset >= to) return this.#result({ pieces: [], sizeBytes: 0 }, to);
    const committed =
      isolation === 'uncommitted'
        ? undefined
        : {
            from: fetchOffset,
            to,
            aborted: stateMachine.transactions.aborted.view(),
            hasNoGaps: isolation === 'committedWithoutGaps',
            compaction: stateMachine.compaction,
            compacted: stateMachine.compacted,
            again: () => this.read(fetchOffset, maxBytes, atLeastOne, isolation, owner),
          };
    const read = records.read(fetchOffset, maxBytes, atLeastOne, owner);
    return read instanceof Promise ? this.#readFiles(read, committed) : this.#readLog(read, committed);
  }

  bytesAvailable(fetchOffset: number, maxBytes: number, isolation: Isolation): number {
    const { stateMachine, records } = this.#options;
    const { lastStableOffset } = stateMachine;
    if (isolation === 'uncommitted' || lastStableOffset === stateMachine.log.endOffset) {
      return records.bytesAvailable(fetchOffset, maxBytes);
    }
    if (fetchOffset >= lastStableOffset) return 0;
    const bytes = records.bytesAvailable(fetchOffset, Number.POSITIVE_INFINITY);
    if (bytes === Number.POSITIVE_INFINITY) return maxBytes;
    return Math.min(maxBytes, bytes - records.bytesAvailable(lastStableOffset, Number.POSITIVE_INFINITY));
  }

  findByTimestamp(timestampMs: number): Promise<TimestampAndOffset | undefined> {
    return this.#reportingDamage(this.#options.records.findByTimestamp(timestampMs));
  }

  findMaxTimestamp(): Promise<TimestampAndOffset | undefined> {
    return this.#reportingDamage(this.#options.records.findMaxTimestamp());
  }

  async firstAbortedOffsetAt(offset: number): Promise<number> {
    const { aborted } = this.#options.stateMachine.transactions;
    const found = await this.#reportingDamage(this.#aborts.within(aborted, offset, offset + 1));
    if (found === undefined) throw new Error('The replica was closed or replaced');
    return found.firstOffset;
  }

  async #readFiles(read: Promise<LogRead | undefined>, committed: CommittedRequest | undefined): Promise<ReadResult> {
    try {
      const result = await this.#reportingDamage(read);
      if (result === undefined) return failedRead(ErrorCode.OFFSET_OUT_OF_RANGE);
      return this.#readLog(result, committed);
    } catch (error) {
      return failureOf(error);
    }
  }

  #readLog(read: LogRead, committed: CommittedRequest | undefined): ReadResult | Promise<ReadResult> {
    if (committed === undefined) return this.#result(read);
    const { from, aborted } = committed;
    const to = Math.min(read.nextOffset, committed.to);
    if (aborted.hasLinksWithin(from, to) && hasTransactions(read))
      return this.#filterByBlocks(read, committed, to).catch(failureOf);
    return this.#result(committedRead(read, aborted.recentWithin(from, to), committed), committed.to);
  }

  async #filterByBlocks(read: LogRead, committed: CommittedRequest, to: number): Promise<ReadResult> {
    const decided = await this.#decide(read, committed, to);
    const { log, compaction, compacted } = this.#options.stateMachine;
    // A missing block means that its aborted records are gone, but they may have been read before they went.
    const isOvertaken =
      committed.from < log.startOffset ||
      compaction.removeTo !== committed.compaction.removeTo ||
      compacted !== committed.compacted;
    if (decided === undefined) return failedRead(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    if (isOvertaken) return committed.again();
    return this.#result(committedRead(read, decided.aborted, { ...committed, to: decided.to }), committed.to);
  }

  async #decide(read: LogRead, request: CommittedRequest, to: number): Promise<DecidedRecords | undefined> {
    const { from } = request;
    const { log } = this.#options.stateMachine;
    try {
      const aborted = await this.#reportingDamage(this.#aborts.within(request.aborted, from, to));
      return aborted && { aborted, to };
    } catch (error) {
      if (!(error instanceof PartitionDamageError) || from < log.gapsTo) throw error;
      const decided = await abortedByMarkers(read, to, (offset) => this.#readIntact(offset));
      if (decided.to <= from || from < log.gapsTo) throw error;
      return decided;
    }
  }

  async #readIntact(offset: number): Promise<LogRead | undefined> {
    const { stateMachine, records } = this.#options;
    try {
      return offset < stateMachine.log.endOffset ? await records.read(offset, FILE_READ_BYTES, true) : undefined;
    } catch (error) {
      if (error instanceof PartitionDamageError) return undefined;
      throw error;
    }
  }

  #result(
    read: Pick<LogRead, 'pieces' | 'sizeBytes'>,
    lastStableOffset: number = this.#options.stateMachine.lastStableOffset,
  ): ReadResult {
    const { stateMachine, metrics } = this.#options;
    metrics.reads++;
    metrics.bytesOut += read.sizeBytes;
    return {
      errorCode: ErrorCode.NONE,
      records: read.pieces,
      sizeBytes: read.sizeBytes,
      highWatermark: stateMachine.log.endOffset,
      lastStableOffset,
      logStartOffset: stateMachine.log.startOffset,
    };
  }

  async #reportingDamage<T>(lookup: Promise<T>): Promise<T> {
    const { resources, stateMachine } = this.#options;
    try {
      return await lookup;
    } catch (error) {
      if (error instanceof PartitionDamageError) resources.onDamage(error, stateMachine.log.directory);
      throw error;
    }
  }
}

function failureOf(error: unknown): ReadResult {
  if (error instanceof ObjectStoreError) return failedRead(ErrorCode.REQUEST_TIMED_OUT, error.message);
  if (error instanceof PartitionDamageError) return failedRead(ErrorCode.KAFKA_STORAGE_ERROR, error.message);
  throw error;
}

function failedRead(errorCode: ErrorCode, problem?: string): ReadResult {
  const nothing = { records: [], sizeBytes: 0, highWatermark: -1, lastStableOffset: -1, logStartOffset: -1 };
  return { errorCode, ...(problem === undefined ? {} : { problem }), ...nothing };
}
