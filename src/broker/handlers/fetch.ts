/**
 * Fetch (1). `fetch-wait.ts` decides when to respond, and `cold-reads.ts` reads from tiered storage.
 *
 * - The first partition served rotates, so that full responses do not starve the same ones. The first with records
 *   returns at least one whole batch, regardless of limits (KIP-74).
 * - Records are never copied. Unsent responses count against a broker-wide limit, above which each has one batch.
 * - Only leaders serve reads. Reads need no quorum, but OFFSET_OUT_OF_RANGE for a future offset does.
 * - With read_committed the broker filters out aborted records, so clients have nothing to filter.
 * - Fetch sessions (KIP-227) are declined with session id 0, which every client accepts.
 * - zstd batches are also sent below v10. A client that cannot decode them reports that itself.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { type FetchRequest, type FetchResponse, fetchApi } from '../../kafka-protocol/messages/fetch.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../network/dispatch.ts';
import type { PartitionLog, ReadResult } from '../partition/partition-log.ts';
import { TOPIC } from '../security/rights.ts';
import { type ColdReads, readCold } from './cold-reads.ts';
import { type Divergence, divergenceOf, type FetchTarget, resolveFetchTargets } from './fetch-target.ts';
import { FetchWait } from './fetch-wait.ts';
import type { HandlerServices } from './handler-services.ts';
import { confirmed, endpointsOf, leaderHint } from './partition-access.ts';

type TopicResponse = FetchResponse['responses'][number];
type PartitionResponse = TopicResponse['partitions'][number];

const HINTED_FROM_VERSION = 16;
const NO_RECORDS: readonly Uint8Array[] = [];

export function fetchHandler(services: HandlerServices): AnyHandler {
  let rotation = 0;
  return defineHandler({
    api: fetchApi,
    access: [TOPIC.read],
    handle(request, context) {
      if (request.sessionEpoch > 0) {
        return { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND, sessionId: 0, responses: [] };
      }
      rotation = (rotation + 1) % 0x4000_0000;
      return fetch(services, request, context, rotation);
    },
  });
}

async function fetch(
  services: HandlerServices,
  request: FetchRequest,
  context: RequestContext,
  rotation: number,
): Promise<FetchResponse | undefined> {
  const { rights } = context;
  const targets = resolveFetchTargets(services.cluster, request, context);
  const minBytes = Math.min(request.minBytes, request.maxBytes);
  const wait = new FetchWait(targets, minBytes, request.maxWaitMs, services);
  if (!wait.isOver) await wait.untilOver(context);
  if (context.isClosed) return undefined;

  const { config, responseMemory } = services;
  const limit = (): number =>
    Math.min(
      Math.max(0, request.maxBytes),
      config['fetch.max.bytes'],
      context.fetchBytesMax,
      responseMemory.availableBytes,
    );
  const cold = readCold(targets, rotation, limit());
  if (cold !== undefined) await cold.arrived(services, context);
  if (context.isClosed) return undefined;
  const sinceMs = services.clock.monotonicMs();
  const bytesMax = limit();
  // Reserved before reading files, so that concurrent fetches of old records share the limit.
  const reservedBytes = Math.min(bytesMax, wait.availableBytes);
  responseMemory.take(reservedBytes);
  try {
    const answers = await readTargets(services, targets, cold, { rotation, bytesMax });
    // ACLs changed while it waited.
    if (context.rights !== rights) dropUnauthorized(context, targets, answers);
    const response = toResponse(services, request, context, targets, answers);
    services.records.fetchDurationMs.observe(services.clock.monotonicMs() - sinceMs);
    return response;
  } finally {
    responseMemory.release(reservedBytes);
  }
}

/** Returns results in target order, but reads starting at target `rotation`. */
async function readTargets(
  services: HandlerServices,
  targets: readonly FetchTarget[],
  cold: ColdReads | undefined,
  { rotation, bytesMax }: { readonly rotation: number; readonly bytesMax: number },
): Promise<PartitionResponse[]> {
  let bytesLeft = bytesMax;
  let isEmpty = true;
  const answers: PartitionResponse[] = new Array(targets.length);
  for (let step = 0; step < targets.length; step++) {
    const position = (step + rotation) % targets.length;
    const target = targets[position]!;
    let refusal = refusalOf(target);
    // An unknowingly deposed leader can lag its consumers. OFFSET_OUT_OF_RANGE would reset their offsets.
    if (refusal === ErrorCode.NONE && target.fetchOffset > target.log!.highWatermark) {
      if (!(await confirmed(target.log!))) refusal = ErrorCode.NOT_LEADER_OR_FOLLOWER;
    }
    if (refusal !== ErrorCode.NONE) {
      answers[position] = failedPartition(target, refusal);
      continue;
    }
    const log = target.log!;
    const maxBytes = Math.min(Math.max(0, target.maxBytes), bytesLeft);
    const divergingEpoch = divergenceOf(target);
    if (divergingEpoch !== undefined || (maxBytes === 0 && !isEmpty)) {
      answers[position] = emptyPartition(target, log, divergingEpoch);
      continue;
    }
    let result: ReadResult | undefined;
    if (cold?.has(position) === true) {
      const late = cold.resultOf(position);
      result = late !== undefined && (isEmpty || late.sizeBytes <= bytesLeft) ? late : undefined;
    } else {
      const pending = log.read(target.fetchOffset, maxBytes, isEmpty, target.isolation);
      result = pending instanceof Promise ? await pending : pending;
    }
    // The next request gets it.
    if (result === undefined || result.errorCode === ErrorCode.REQUEST_TIMED_OUT) {
      answers[position] = emptyPartition(target, log, undefined);
      continue;
    }
    if (result.errorCode !== ErrorCode.NONE) {
      answers[position] = failedPartition(target, result.errorCode);
      continue;
    }
    bytesLeft = Math.max(0, bytesLeft - result.sizeBytes);
    services.records.recordBytesOut += result.sizeBytes;
    if (result.sizeBytes > 0) isEmpty = false;
    answers[position] = {
      partitionIndex: target.partition,
      errorCode: ErrorCode.NONE,
      highWatermark: result.highWatermark,
      lastStableOffset: result.lastStableOffset,
      logStartOffset: result.logStartOffset,
      abortedTransactions: abortedTransactions(target),
      records: result.records,
    };
  }
  return answers;
}

function dropUnauthorized(
  context: RequestContext,
  targets: readonly FetchTarget[],
  answers: PartitionResponse[],
): void {
  for (let position = 0; position < targets.length; position++) {
    const target = targets[position]!;
    if (target.topicImage === undefined || context.isAllowed(TOPIC.read, target.topicImage.name)) continue;
    answers[position] = failedPartition(target, TOPIC.read.errorCode);
  }
}

function refusalOf({ log, errorCode }: FetchTarget): ErrorCode {
  if (log === undefined || errorCode !== ErrorCode.NONE) return errorCode;
  return log.isReady ? ErrorCode.NONE : ErrorCode.NOT_LEADER_OR_FOLLOWER;
}

function toResponse(
  services: HandlerServices,
  request: FetchRequest,
  context: RequestContext,
  targets: readonly FetchTarget[],
  answers: PartitionResponse[],
): FetchResponse {
  const hinted = new Set<number>();
  if (context.apiVersion >= HINTED_FROM_VERSION) addLeaderHints(services, targets, answers, hinted);
  const responses: TopicResponse[] = [];
  let position = 0;
  for (const { topic, topicId, partitions } of request.topics) {
    const own = answers.slice(position, position + partitions.length);
    position += partitions.length;
    responses.push({
      topic,
      topicId,
      partitions: own,
    });
  }
  return {
    errorCode: ErrorCode.NONE,
    sessionId: 0,
    responses,
    nodeEndpoints: hinted.size === 0 ? [] : endpointsOf(services.cluster, hinted, context.listener),
  };
}

function addLeaderHints(
  { cluster, raft }: HandlerServices,
  targets: readonly FetchTarget[],
  answers: PartitionResponse[],
  hinted: Set<number>,
): void {
  for (let position = 0; position < answers.length; position++) {
    const answer = answers[position]!;
    if (answer.errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER && answer.errorCode !== ErrorCode.FENCED_LEADER_EPOCH) {
      continue;
    }
    const { topicImage, partition } = targets[position]!;
    const currentLeader = leaderHint(cluster, raft, topicImage, partition);
    if (currentLeader === undefined || currentLeader.leaderId === cluster.brokerId) continue;
    hinted.add(currentLeader.leaderId);
    answers[position] = { ...answer, currentLeader };
  }
}

function failedPartition(target: FetchTarget, errorCode: ErrorCode): PartitionResponse {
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

/** Null for read_uncommitted. read_committed needs a list, which is empty as aborted records are filtered out. */
function abortedTransactions({ isolation }: FetchTarget): [] | null {
  return isolation === 'uncommitted' ? null : [];
}

function emptyPartition(
  target: FetchTarget,
  log: PartitionLog,
  divergingEpoch: Divergence | undefined,
): PartitionResponse {
  return {
    partitionIndex: target.partition,
    errorCode: ErrorCode.NONE,
    highWatermark: log.highWatermark,
    lastStableOffset: log.lastStableOffset,
    logStartOffset: log.logStartOffset,
    ...(divergingEpoch === undefined ? {} : { divergingEpoch }),
    abortedTransactions: abortedTransactions(target),
    records: NO_RECORDS,
  };
}
