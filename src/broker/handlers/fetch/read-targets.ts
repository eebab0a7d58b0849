/**
 * Reads the targets of one Fetch request. The first with records returns at least one whole batch, regardless of limits
 * (KIP-74). Reads need no quorum, but OFFSET_OUT_OF_RANGE for a future offset does.
 */

import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { PageOwner } from '../../../std/page-owner.ts';
import type { ReadResult } from '../../partition/partition-log.ts';
import type { RecordCounters } from '../handler-services.ts';
import { confirmed } from '../partition-access.ts';
import type { ColdReads } from './cold-reads.ts';
import type { FetchScope, PartitionResponse } from './fetch-scope.ts';
import { divergenceOf, type FetchTarget, isServed } from './fetch-target.ts';
import { FileReads } from './file-reads.ts';
import { NO_REPLICA } from './replica-selector.ts';

const NO_RECORDS: readonly Uint8Array[] = [];

/** Returns results in target order, but reads starting at target `rotation`. */
export async function readTargets(
  scope: FetchScope,
  cold: ColdReads | undefined,
  bytesMax: number,
  counters: RecordCounters,
  pages: PageOwner | undefined,
): Promise<PartitionResponse[]> {
  const { targets, rotation } = scope;
  let files: FileReads | undefined;
  let bytesLeft = bytesMax;
  let isEmpty = true;
  const answers: PartitionResponse[] = new Array(targets.length);
  for (let step = 0; step < targets.length; step++) {
    const position = (step + rotation) % targets.length;
    const target = targets[position]!;
    let refusal = refusalOf(target);
    if (refusal === ErrorCode.NONE && target.fetchOffset > target.log!.highWatermark) {
      // A follower, or an unknowingly deposed leader, can lag its consumers. OFFSET_OUT_OF_RANGE would reset them.
      if (target.isFollower) refusal = ErrorCode.OFFSET_NOT_AVAILABLE;
      else if (!(await confirmed(target.log!)) || !isServed(target)) refusal = ErrorCode.NOT_LEADER_OR_FOLLOWER;
    }
    if (refusal !== ErrorCode.NONE) {
      answers[position] = failedPartition(target, refusal);
      continue;
    }
    if (target.preferredReplica !== NO_REPLICA) {
      answers[position] = { ...emptyPartition(target), preferredReadReplica: target.preferredReplica };
      continue;
    }
    const divergingEpoch = divergenceOf(target);
    if (divergingEpoch !== undefined) {
      answers[position] = { ...emptyPartition(target), divergingEpoch };
      continue;
    }
    const maxBytes = Math.min(Math.max(0, target.maxBytes), bytesLeft);
    if (maxBytes === 0 && !isEmpty) {
      answers[position] = emptyPartition(target);
      continue;
    }
    let result: ReadResult | undefined;
    if (cold?.has(position) === true) {
      const late = cold.resultOf(position);
      result = late !== undefined && (isEmpty || late.sizeBytes <= bytesLeft) ? late : undefined;
    } else if (target.log!.isInFile(target.fetchOffset)) {
      files ??= new FileReads(scope, pages);
      const pending = files.read(step, bytesLeft, isEmpty);
      result = pending instanceof Promise ? await pending : pending;
    } else {
      const pending = target.log!.read(target.fetchOffset, maxBytes, isEmpty, target.isolation, pages);
      result = pending instanceof Promise ? await pending : pending;
    }
    answers[position] = toAnswer(target, result);
    if (result === undefined || result.sizeBytes === 0) continue;
    bytesLeft = Math.max(0, bytesLeft - result.sizeBytes);
    isEmpty = false;
    counters.recordBytesOut += result.sizeBytes;
    if (target.isFollower) counters.followerBytesOut += result.sizeBytes;
  }
  if (files?.hasUnused === true) await files.finish();
  return answers;
}

export function failedPartition(target: FetchTarget, errorCode: ErrorCode): PartitionResponse {
  return {
    partitionIndex: target.partition,
    errorCode,
    highWatermark: -1,
    lastStableOffset: -1,
    logStartOffset: -1,
    abortedTransactions: null,
    records: NO_RECORDS,
  };
}

function refusalOf(target: FetchTarget): ErrorCode {
  if (target.errorCode !== ErrorCode.NONE) return target.errorCode;
  return isServed(target) ? ErrorCode.NONE : ErrorCode.NOT_LEADER_OR_FOLLOWER;
}

/** Without a result, the next request gets the records. */
function toAnswer(target: FetchTarget, result: ReadResult | undefined): PartitionResponse {
  if (result === undefined) return emptyPartition(target);
  const { errorCode } = result;
  const isBucketAway = errorCode === ErrorCode.REQUEST_TIMED_OUT;
  // The leader may reach the bucket, and only the leader makes a consumer reset its offset.
  if (target.isFollower && (isBucketAway || errorCode === ErrorCode.OFFSET_OUT_OF_RANGE)) {
    return failedPartition(target, ErrorCode.NOT_LEADER_OR_FOLLOWER);
  }
  if (isBucketAway) return emptyPartition(target);
  if (errorCode !== ErrorCode.NONE) return failedPartition(target, errorCode);
  return {
    partitionIndex: target.partition,
    errorCode,
    highWatermark: result.highWatermark,
    lastStableOffset: result.lastStableOffset,
    logStartOffset: result.logStartOffset,
    abortedTransactions: abortedTransactions(target),
    records: result.records,
  };
}

function emptyPartition(target: FetchTarget): PartitionResponse {
  const { highWatermark, lastStableOffset, logStartOffset } = target.log!;
  return {
    partitionIndex: target.partition,
    errorCode: ErrorCode.NONE,
    highWatermark,
    lastStableOffset,
    logStartOffset,
    abortedTransactions: abortedTransactions(target),
    records: NO_RECORDS,
  };
}

/** Null for read_uncommitted. read_committed needs a list, which is empty as aborted records are filtered out. */
function abortedTransactions({ isolation }: FetchTarget): [] | null {
  return isolation === 'uncommitted' ? null : [];
}
