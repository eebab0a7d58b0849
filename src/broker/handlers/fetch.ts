/**
 * Fetch (1). Its parts are in `fetch/`: the request's scope says which partitions to look at, with or without a
 * session, `fetch-wait.ts` decides when to respond, and `read-targets.ts` reads.
 *
 * - The first partition served rotates, so that full responses do not starve the same ones.
 * - Records stay in their pages. Unsent responses count against a broker-wide limit, above which each has one batch.
 * - Leaders serve reads, and followers serve the consumers of their rack.
 * - With read_committed the broker filters out aborted records, so clients have nothing to filter.
 * - zstd batches are also sent below v10. A client that cannot decode them reports that itself.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { type FetchRequest, type FetchResponse, fetchApi } from '../../kafka-protocol/messages/fetch.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../network/dispatch.ts';
import { TOPIC } from '../security/rights.ts';
import { readCold } from './fetch/cold-reads.ts';
import type { FetchScope, PartitionResponse } from './fetch/fetch-scope.ts';
import { type FetchTarget, TargetResolver } from './fetch/fetch-target.ts';
import { FetchWait } from './fetch/fetch-wait.ts';
import { FullScope } from './fetch/full-scope.ts';
import { failedPartition, readTargets } from './fetch/read-targets.ts';
import { type RackReads, ReplicaSelector } from './fetch/replica-selector.ts';
import { responseLimit } from './fetch/response-limit.ts';
import type { HandlerServices } from './handler-services.ts';
import { endpointsOf, otherLeaderHint } from './partition-access.ts';

const HINTED_FROM_VERSION = 16;
/** The errors after which another replica may do better. */
const REPLICA_ERRORS: readonly number[] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.OFFSET_NOT_AVAILABLE,
  ErrorCode.KAFKA_STORAGE_ERROR,
];

export function fetchHandler(services: HandlerServices): AnyHandler {
  const { cluster, fetchSessions, records } = services;
  const selector = new ReplicaSelector(services);
  let rotation = 0;
  return defineHandler({
    api: fetchApi,
    access: [TOPIC.read],
    handle(request, context) {
      const rack = selector.readsOf(request.rackId, context);
      const resolver = new TargetResolver(cluster, request, context, rack);
      if (request.sessionEpoch > 0) {
        const session = fetchSessions.resume(request, context);
        if (typeof session === 'number') return { errorCode: session, sessionId: 0, responses: [] };
        records.incrementalFetches++;
        return fetch(services, request, context, session.scopeOf(request, context, resolver), rack);
      }
      rotation = (rotation + 1) % 0x4000_0000;
      const session = fetchSessions.open(request, context);
      const scope =
        session?.scopeOf(request, context, resolver, rotation) ?? new FullScope(request, resolver, rotation);
      return fetch(services, request, context, scope, rack);
    },
  });
}

async function fetch(
  services: HandlerServices,
  request: FetchRequest,
  context: RequestContext,
  scope: FetchScope,
  rack: RackReads | undefined,
): Promise<FetchResponse | undefined> {
  const { rights } = context;
  const { targets } = scope;
  const minBytes = Math.min(request.minBytes, request.maxBytes);
  const wait = new FetchWait(scope, minBytes, request.maxWaitMs, services);
  if (!wait.isOver) await wait.untilOver(context);
  if (context.isClosed) return undefined;

  const { cluster, responseMemory, records, clock } = services;
  const limit = (): number => responseLimit(services, context, request.maxBytes);
  const cold = readCold(services, targets, scope.rotation, limit());
  if (cold !== undefined) await cold.arrived(targets, context);
  if (context.isClosed) return undefined;
  const sinceMs = clock.monotonicMs();
  const bytesMax = limit();
  // Reserved before reading files, so that concurrent fetches of old records share the limit.
  const reservedBytes = Math.min(bytesMax, wait.availableBytes);
  responseMemory.take(reservedBytes);
  try {
    const answers = await readTargets(scope, cold, bytesMax, records, context.pages);
    // ACLs changed while it waited.
    if (context.rights !== rights) dropUnauthorized(context, targets, answers);
    if (rack !== undefined) addRedirects(rack, targets, answers);
    const hinted = context.apiVersion >= HINTED_FROM_VERSION ? addLeaderHints(services, targets, answers) : undefined;
    const responses = scope.toTopics(answers);
    const nodeEndpoints = hinted === undefined ? [] : endpointsOf(cluster, hinted, context.listener);
    records.fetchDurationMs.observe(clock.monotonicMs() - sinceMs);
    return { errorCode: ErrorCode.NONE, sessionId: scope.sessionId, responses, nodeEndpoints };
  } finally {
    responseMemory.release(reservedBytes);
  }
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

function addRedirects(rack: RackReads, targets: readonly FetchTarget[], answers: PartitionResponse[]): void {
  for (let position = 0; position < answers.length; position++) {
    const answer = answers[position]!;
    if (!REPLICA_ERRORS.includes(answer.errorCode)) continue;
    const { topicImage, partition } = targets[position]!;
    answers[position] = { ...answer, preferredReadReplica: rack.wayBack(topicImage!, partition) };
  }
}

/** Returns the leaders that it named, if any. */
function addLeaderHints(
  { cluster }: HandlerServices,
  targets: readonly FetchTarget[],
  answers: PartitionResponse[],
): Set<number> | undefined {
  let hinted: Set<number> | undefined;
  for (let position = 0; position < answers.length; position++) {
    const answer = answers[position]!;
    if (answer.errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER && answer.errorCode !== ErrorCode.FENCED_LEADER_EPOCH) {
      continue;
    }
    const { topicImage, partition } = targets[position]!;
    const currentLeader = otherLeaderHint(cluster, topicImage, partition);
    if (currentLeader === undefined) continue;
    hinted ??= new Set();
    hinted.add(currentLeader.leaderId);
    answers[position] = { ...answer, currentLeader };
  }
  return hinted;
}
