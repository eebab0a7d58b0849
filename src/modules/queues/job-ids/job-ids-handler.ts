/** JobIds (10,009): finds and cancels the job that has an id. Whoever may add jobs may cancel them. */

import type { HandlerServices } from '../../../broker/handlers/handler-services.ts';
import { confirmed } from '../../../broker/handlers/partition-access.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../../../broker/network/dispatch.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import { sizeOf } from '../../../broker/partition/shares/offset-ranges.ts';
import { GROUP, type Right, TOPIC } from '../../../broker/security/rights.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { ID_HASH_BYTES } from '../../../kafka-protocol/id-claims.ts';
import {
  JOB_ID_ACTIONS,
  type JobIdsRequest,
  type JobIdsResponse,
  jobIdsApi,
  LISTED_OFFSETS,
} from '../../../kafka-protocol/job-ids-api.ts';
import { LEVEL, needsLevel } from '../../../std/feature-level.ts';
import { describeHolder, type HolderServices } from './describe-holder.ts';

const TRY_AGAIN: JobIdsResponse = { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };

interface Services extends HolderServices, Pick<HandlerServices, 'cluster' | 'recordRefusal'> {
  /** The clock of the ids' windows. */
  nowMs(): number;
}

export function jobIdsHandler(services: Services): AnyHandler {
  return defineHandler({
    api: jobIdsApi,
    access: [TOPIC.read, TOPIC.write, GROUP.describe],
    handle: (request, context) => handle(services, request, context),
  });
}

async function handle(services: Services, request: JobIdsRequest, context: RequestContext): Promise<JobIdsResponse> {
  const { cluster, shares } = services;
  const denied = deniedRight(request, context);
  if (denied !== undefined) return { errorCode: denied.errorCode };
  const problem = problemOf(request);
  if (problem !== undefined) return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: problem };
  const { featureLevel, topics } = cluster.image;
  if (featureLevel < LEVEL.cancelledJobs) {
    const errorMessage = needsLevel('Finding a job by its id', LEVEL.cancelledJobs, featureLevel);
    return { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage };
  }
  const topic = topics.get(request.topic);
  if (topic?.topicId !== request.topicId || topic.partitions.length !== request.partitionCount)
    return { errorCode: ErrorCode.INVALID_PARTITIONS };
  const log = shares.partitionOf(request);
  if (typeof log === 'number') return { errorCode: log };
  if (request.action === 'cancel') return cancel(services, log, request);
  if (!(await confirmed(log)) || !Number.isFinite(services.nowMs())) return TRY_AGAIN;
  if (request.action === 'listCancelled') return listCancelled(log, request.offset);
  const holder = log.jobs.ids.holderOf(request.hash, services.nowMs());
  if (holder === undefined) return {};
  if (request.action === 'find') return { offset: holder.offset };
  return (await describeHolder(services, log, holder, request.groupId)) ?? TRY_AGAIN;
}

async function cancel(
  services: Services,
  log: Partition,
  { hash, offset, isRepeated }: JobIdsRequest,
): Promise<JobIdsResponse> {
  const refusal = services.recordRefusal();
  if (refusal !== undefined) return { errorCode: ErrorCode.POLICY_VIOLATION, errorMessage: refusal };
  const errorCode = await log.proposeJobChange({ kind: 'cancel', hash, offset });
  if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.RESOURCE_NOT_FOUND) return { errorCode };
  const outcome = errorCode === ErrorCode.NONE || isRepeated ? log.jobs.cancelled.outcomeAt(offset) : undefined;
  return { offset, state: outcome ?? 'not-found' };
}

function listCancelled({ jobs: { cancelled }, highWatermark }: Partition, from: number): JobIdsResponse {
  return {
    cancelledCount: sizeOf(cancelled.offsets.within({ from, to: highWatermark })),
    cancelled: cancelled.offsets.within({ from, to: from + LISTED_OFFSETS }),
  };
}

function deniedRight({ action, topic, groupId }: JobIdsRequest, context: RequestContext): Right | undefined {
  const isReader = action === 'find' ? context.rights.has(TOPIC.read, topic) : action !== 'cancel';
  const right = isReader ? TOPIC.read : TOPIC.write;
  if (!context.isAllowed(right, topic)) return right;
  return groupId === '' || context.isAllowed(GROUP.describe, groupId) ? undefined : GROUP.describe;
}

function problemOf({ action, hash, offset }: JobIdsRequest): string | undefined {
  if (!JOB_ID_ACTIONS.some((each) => each === action)) return `Action must be one of ${JOB_ID_ACTIONS.join(', ')}`;
  if (action !== 'listCancelled' && hash.length !== ID_HASH_BYTES) return `Hash must have ${ID_HASH_BYTES} bytes`;
  const needsOffset = action === 'cancel' || action === 'listCancelled';
  return needsOffset && !(offset >= 0 && Number.isSafeInteger(offset)) ? 'Offset must not be negative' : undefined;
}
