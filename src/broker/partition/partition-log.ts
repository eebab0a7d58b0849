/**
 * The interface that request handlers use for a replica. Implemented in `partition.ts`.
 *
 * Reads see applied state only. Raft's own entries take no offsets. The high watermark equals the applied log end and
 * never moves back: a record is visible once it is committed, flushed locally and applied.
 */

import type { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { TakenId } from '../../kafka-protocol/id-claims.ts';
import type { BadRecord } from '../../kafka-protocol/inspect-batch.ts';
import type { RaftGroup } from '../../raft/raft-group.ts';
import type { GroupId, Offset, Term } from '../../std/brands.ts';
import type { LongWork } from '../../std/long-work.ts';
import type { PageOwner } from '../../std/page-owner.ts';
import type { NamedClient } from '../limits/holders.ts';
import type { RestoredEnd } from './partition-checkpoint.ts';
import type { BatchContent } from './producers/batch-content.ts';
import type { ColdWaiter } from './tier/cold-reader.ts';
import type { StoredPart } from './tier/stored-parts.ts';
import type { TimestampAndOffset } from './timestamp-lookup.ts';

export interface ProduceResult {
  readonly errorCode: ErrorCode;
  /** Offset of the first record, -1 with an error. */
  readonly baseOffset: number;
  /** -1 unless message.timestamp.type=LogAppendTime. */
  readonly logAppendTimeMs: number;
  readonly logStartOffset: number;
  readonly errorMessage: string | null;
  /** Set if specific records caused the rejection. */
  readonly badRecords?: readonly BadRecord[] | undefined;
  /** Set with DUPLICATE_RESOURCE. */
  readonly takenIds?: readonly TakenId[] | undefined;
  /** The offsets of the batch's jobs that wait for a running job with their id. */
  readonly successors?: readonly number[] | undefined;
}

export interface ProduceOptions {
  /** Both 1 and -1 wait for the quorum. 0 gets no response, but has the same limits. */
  readonly acks: -1 | 0 | 1;
  /** Applies to acks=-1 only. */
  readonly timeoutMs: number;
  /** Version of the Produce request: zstd needs 7. */
  readonly apiVersion: number;
  readonly transactionalId?: string | null;
  /** May be undefined for a forwarded batch without a producer id. */
  readonly client?: NamedClient | undefined;
  /** When the request reached the cluster, on this broker's monotonic clock. Defaults to now. */
  readonly waitingSinceMs?: number | undefined;
  /** Set to deduplicate an idempotent batch by content. */
  readonly content?: BatchContent | undefined;
  /** The ids that the batch claims, not yet validated. See kafka-protocol/id-claims.ts. */
  readonly jobIds?: Uint8Array | undefined;
  /** The batch is a copy from the topic with this id, and is stored only at its own offset. */
  readonly mirrorOf?: string | undefined;
}

/** `records` are pieces that concatenate to whole batches, ready to send. */
export interface ReadResult {
  readonly errorCode: ErrorCode;
  /** A human-readable detail for `errorCode`. */
  readonly problem?: string;
  readonly records: readonly Uint8Array[];
  readonly sizeBytes: number;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
}

/**
 * `committed` omits aborted and undecided records. `committedWithoutGaps` fills omitted offsets with control batches.
 */
export type Isolation = 'uncommitted' | 'committed' | 'committedWithoutGaps';

export interface ProducerDescription {
  readonly producerId: number;
  readonly producerEpoch: number;
  /** -1 if none is remembered. */
  readonly lastSequence: number;
  readonly lastTimeMs: number;
  /** The first offset of the producer's open transaction, or -1. */
  readonly openOffset: number;
  /** The number of that transaction, or 0. One that only commits offsets has a number, but no offset. */
  readonly openNumber: number;
  /** The term of the coordinator that ended its last transaction here, or -1. */
  readonly coordinatorTerm: number;
}

export interface PartitionLog {
  readonly group: RaftGroup;
  readonly groupId: GroupId;
  readonly topic: string;
  /** Kafka's base64url form. */
  readonly topicId: string;
  readonly partition: number;

  readonly logStartOffset: Offset;
  /** Earlier records are only in the object store. Equals the log start if all records are local. */
  readonly localStartOffset: Offset;
  /** Local and remote record ranges, oldest first and without overlap. */
  readonly parts: readonly StoredPart[];
  /** The offset after the last tiered record, if any. */
  readonly tieredEndOffset: Offset | undefined;
  /** Exclusive. Equals the log end, because the log holds only committed entries. */
  readonly highWatermark: Offset;
  /** All transactions below it are decided. Never moves back. Equals the high watermark if none is open. */
  readonly lastStableOffset: Offset;
  readonly leaderEpoch: Term;
  readonly isLeader: boolean;
  /** This replica leads and has applied an entry of its own term. */
  readonly isReady: boolean;
  readonly sizeBytes: number;
  /** Bytes of an unfinished copy that are on disk but not yet in the log. */
  readonly incomingBytes: number;
  /** The ISR size required to accept records with acks=all. */
  readonly inSyncMin: number;

  /**
   * Validates and queues records synchronously, so call order is log order. A leader that is not ready holds a bounded
   * number of them for up to 500 ms. `done` is called exactly once, immediately on rejection.
   * Never modify `records`: the log may still hold them after an error with an unknown outcome (6, 7, 20).
   */
  produce(records: Uint8Array, options: ProduceOptions, done: (result: ProduceResult) => void): void;

  /**
   * Reads up to `maxBytes` (at least one batch if `atLeastOne`), from the batch containing `fetchOffset`. Synchronous
   * from the tail cache. Remote reads can be slow: see {@link prepareRead}. The returned pieces never change. With an
   * `owner` they are in pooled pages, and are detached some time after it has released them.
   *
   * Errors carry no records: OFFSET_OUT_OF_RANGE (below the log start, or from a ready leader), KAFKA_STORAGE_ERROR
   * (corrupt file), REQUEST_TIMED_OUT (object store unavailable).
   */
  read(
    fetchOffset: number,
    maxBytes: number,
    atLeastOne: boolean,
    isolation?: Isolation,
    owner?: PageOwner,
  ): ReadResult | Promise<ReadResult>;
  /**
   * Returns true, and starts a prefetch, if {@link read} needs the object store for this offset. The caller sets its
   * own timeout. Data that arrives late is kept for the next read.
   */
  prepareRead(fetchOffset: number, waiter?: ColdWaiter): boolean;
  /** Whether the offset is in a local file, and not in the tail cache. */
  isInFile(fetchOffset: number): boolean;
  /** A cheap estimate for min_bytes, capped at `maxBytes`. An uncached offset gives `maxBytes`: no need to wait. */
  bytesAvailable(fetchOffset: number, maxBytes: number, isolation?: Isolation): number;
  /**
   * Fires at most once per event loop turn, when the high watermark, log start, leadership or ISR changes, or the
   * replica is removed. Returns the unsubscribe function.
   */
  onChange(listener: () => void): () => void;
  /**
   * Consumers read from a follower. Until the leadership changes, a leader reports each commit to its followers at
   * once, and a follower applies it first and caches its records.
   */
  noteFollowerRead(): void;

  /**
   * The first record in offset order with a timestamp ≥ `timestampMs`, if any. Rejects with a PartitionDamageError or
   * an ObjectStoreError.
   */
  findByTimestamp(timestampMs: number): Promise<TimestampAndOffset | undefined>;
  /** First record with the highest timestamp (ListOffsets -3). Rejects as {@link findByTimestamp}. */
  findMaxTimestamp(): Promise<TimestampAndOffset | undefined>;
  /** For OffsetForLeaderEpoch. See `EpochTable.endOffset`. */
  endOffsetForEpoch(epoch: number): { leaderEpoch: number; endOffset: number };

  /** The first offset of the earliest aborted transaction that was open at `offset`, or Infinity. May reject. */
  firstAbortedOffsetAt(offset: number): Promise<number>;

  /** Undefined unless the partition was restored, from feature level 18 on. */
  readonly restoredEnd?: RestoredEnd | undefined;

  describeProducers(): readonly ProducerDescription[];
  /** False with `cleanup.policy=compact`. */
  readonly hasRetention?: boolean;
  /** Set from the first snapshot transfer to this replica until one completes. */
  readonly incomingCopy?: Omit<LongWork, 'name'> | undefined;
  /** Set while a snapshot transfer does not fit on the disk. A lower bound for its size. */
  readonly unfitCopyBytes?: number | undefined;

  /** Records below this offset are exported to Iceberg. Undefined if none ever was. */
  readonly exportedOffset: number | undefined;
  /** Records the export progress. Best effort: the exporter calls it again, and a miss only delays retention. */
  noteExported(next: number): void;

  /** Moves the log start forward by a committed command (DeleteRecords, retention). */
  moveLogStart(to: Offset, done: (errorCode: ErrorCode) => void): void;
}
