/**
 * What handlers see of one replica of one partition. Implemented by `partition.ts` on a Raft group; reads are served from applied state only.
 *
 * Offsets are dense: Raft's no-ops and configurations take none. The high watermark equals the applied log end: a record is visible once it is committed, flushed here and
 * applied, and it never goes back.
 */

import type { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { BadRecord } from '../../kafka-protocol/inspect-batch.ts';
import type { RaftGroup } from '../../raft/raft-group.ts';
import type { GroupId, Offset, Term } from '../../std/brands.ts';
import type { BatchContent } from './batch-content.ts';
import type { StoredPart } from './tier/stored-parts.ts';
import type { TimestampAndOffset } from './timestamp-lookup.ts';

/** Answer for one partition of a Produce request. */
export interface ProduceResult {
  readonly errorCode: ErrorCode;
  /** Offset of the first record, -1 with an error. */
  readonly baseOffset: number;
  /** -1 unless message.timestamp.type=LogAppendTime. */
  readonly logAppendTimeMs: number;
  readonly logStartOffset: number;
  /** For people; null when there is none. */
  readonly errorMessage: string | null;
  /** The records that the batch was refused for, if not as a whole. */
  readonly badRecords?: readonly BadRecord[] | undefined;
}

export interface ProduceOptions {
  /** 1 and -1 are both answered after quorum commit; 0 is not answered, but limited like the others. */
  readonly acks: -1 | 0 | 1;
  /** How long acks -1 waits for the replicas; the others have no time-out. */
  readonly timeoutMs: number;
  /** Version of the Produce request: zstd needs 7. */
  readonly apiVersion: number;
  /** Whose transactions the batch may belong to. */
  readonly transactionalId?: string | null;
  /** Set if an idempotent batch is to be judged by its content. Needs feature level 9. */
  readonly content?: BatchContent | undefined;
}

/** Bytes of record batches, whole batches back to back in pieces (a piece is a header or a range of a page or file read), ready to be sent. */
export interface ReadResult {
  readonly errorCode: ErrorCode;
  /** For people, where more is known than the code says. */
  readonly problem?: string;
  readonly records: readonly Uint8Array[];
  readonly sizeBytes: number;
  readonly highWatermark: number;
  /** See {@link PartitionLog.lastStableOffset}. */
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
}

/** What a reader gets: everything, or what is committed in its transaction or belongs to none. `committedWithoutGaps`: where something is left out, a control batch has the same offsets. */
export type Isolation = 'uncommitted' | 'committed' | 'committedWithoutGaps';

export interface ProducerDescription {
  readonly producerId: number;
  readonly producerEpoch: number;
  /** -1 if none is remembered. */
  readonly lastSequence: number;
  readonly lastTimeMs: number;
  /** Where its open transaction begins; -1 if none has records. */
  readonly openOffset: number;
}

export interface PartitionLog {
  readonly group: RaftGroup;
  readonly groupId: GroupId;
  readonly topic: string;
  /** Kafka's base64url form. */
  readonly topicId: string;
  readonly partition: number;

  /** Applied state. */
  readonly logStartOffset: Offset;
  /** Records before may only be in the bucket; the log start if nothing left this broker. */
  readonly localStartOffset: Offset;
  /** The records wherever they are, oldest first and each once. */
  readonly parts: readonly StoredPart[];
  /** Behind the last record in the bucket; undefined if there is none. */
  readonly tieredEndOffset: Offset | undefined;
  /** Exclusive; equals the log end as nothing uncommitted is ever in the log. */
  readonly highWatermark: Offset;
  /** Before it all transactions are decided: readers of committed records get no further. Never goes back; the high watermark if no transaction is open. */
  readonly lastStableOffset: Offset;
  readonly leaderEpoch: Term;
  readonly isLeader: boolean;
  /** Leader that may decide (own-term entry applied). */
  readonly isReady: boolean;
  readonly sizeBytes: number;
  /** On the disk already and not in the log yet: what the leader sends to a replica that is filled again. */
  readonly incomingBytes: number;
  /** Replicas that have to be in sync so that records are taken (acks=all). */
  readonly inSyncMin: number;

  /**
   * Validates the batch(es) of one partition of a Produce request by their headers and proposes them, synchronously: the order of calls is the order in the log. A leader that is not ready
   * parks up to 500 ms in arrival order, bounded; `done` is called exactly once, at once if the batch is refused. `records` must never change: after an answer that means "unknown" (6, 7, 20) the log
   * may still hold them.
   */
  produce(records: Uint8Array, options: ProduceOptions, done: (result: ProduceResult) => void): void;

  /**
   * Record batches from the one that contains `fetchOffset` on, at most `maxBytes`, but one whole batch at least if `atLeastOne`. Answers at once from the hot tail, else reads files.
   * OFFSET_OUT_OF_RANGE only from a ready leader or below the log start, KAFKA_STORAGE_ERROR where the file is damaged, REQUEST_TIMED_OUT while records are only in a bucket that can not be read; error
   * results have no records. The pieces are never changed. The bucket may take long: see {@link prepareRead}.
   */
  read(
    fetchOffset: number,
    maxBytes: number,
    atLeastOne: boolean,
    isolation?: Isolation,
  ): ReadResult | Promise<ReadResult>;
  /** True if {@link read} of this offset needs the bucket, which is asked from now on. Who reads sets a limit to its patience; what came too late is there for the next read. */
  prepareRead(fetchOffset: number): boolean;
  /** Bytes readable from `fetchOffset` on, capped at `maxBytes`; cheap, for min_bytes. Where only files know better it says `maxBytes`: a consumer that far behind need not wait. */
  bytesAvailable(fetchOffset: number, maxBytes: number, isolation?: Isolation): number;
  /** Called (batched per loop turn) after the high watermark, log start or leadership changed, or the partition was deleted. Returns the unsubscribe function. */
  onChange(listener: () => void): () => void;

  /** First record with a timestamp ≥ `timestampMs` in offset order, with that record's own timestamp; undefined if none. Rejects with a PartitionDamageError where the file is damaged, and an ObjectStoreError while the bucket can not be read: error 56. */
  findByTimestamp(timestampMs: number): Promise<TimestampAndOffset | undefined>;
  /** First record with the highest timestamp (ListOffsets -3). Rejects as {@link findByTimestamp}. */
  findMaxTimestamp(): Promise<TimestampAndOffset | undefined>;
  /** OffsetForLeaderEpoch: largest known epoch ≤ `epoch` and the offset where the next one starts, or the log end; -1, -1 if unknown. */
  endOffsetForEpoch(epoch: number): { leaderEpoch: number; endOffset: number };

  /** Where the earliest aborted transaction begins that was open at an offset; infinity if none was. */
  abortedSince(offset: number): number;

  /** Producers as they are remembered, by id. */
  describeProducers(): readonly ProducerDescription[];
  /** False with `cleanup.policy=compact`. */
  readonly hasRetention?: boolean;
  /** Set while this replica cannot be filled for lack of disk space: the copy is larger than this. */
  readonly unfitCopyBytes?: number | undefined;

  /** Records below are in the lake; undefined if none ever was. */
  readonly exportedOffset: number | undefined;
  /** Notes that records below `next` are in the lake. Best effort: whoever does it repeats it, and until then records are held longer. */
  noteExported(next: number): void;

  /** Moves the log start forward by a committed command (DeleteRecords, retention). */
  moveLogStart(to: Offset, done: (errorCode: ErrorCode) => void): void;
}
