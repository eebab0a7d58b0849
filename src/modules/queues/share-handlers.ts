/** ShareFetch (78) and ShareAcknowledge (79). A fetch responds as soon as it has a record, whatever its MinBytes. */

import { type AnyHandler, defineHandler, type RequestContext } from '../../broker/network/dispatch.ts';
import { GROUP, TOPIC } from '../../broker/security/rights.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import {
  SHARE_SESSION_EPOCH,
  type ShareAcknowledgeRequest,
  type ShareFetchRequest,
  type ShareFetchResponse,
  shareAcknowledgeApi,
  shareFetchApi,
} from '../../kafka-protocol/messages/share-fetch.ts';
import { sleep } from '../../std/sleep.ts';
import { ID_BYTES_MAX, refuseShareGroup, type Verdict } from '../groups/share/refuse-share-group.ts';
import { WORKER_ID_LENGTH_MAX } from './record-locks.ts';
import { type AcknowledgedTarget, ShareRequest } from './share-request.ts';
import type { ShareServices } from './share-services.ts';
import { keyOf, type Member } from './share-sessions.ts';

/** Clients retry a rejected session at once. */
const SESSION_LIMIT_WAIT_MAX_MS = 500;

export function shareHandlers(services: ShareServices): AnyHandler[] {
  const access = [GROUP.read, TOPIC.read];
  return [
    defineHandler({ api: shareFetchApi, access, handle: (request, context) => fetch(services, request, context) }),
    defineHandler({
      api: shareAcknowledgeApi,
      access,
      handle: (request, context) => acknowledge(services, request, context),
    }),
  ];
}

async function fetch(
  services: ShareServices,
  request: ShareFetchRequest,
  context: RequestContext,
): Promise<ShareFetchResponse> {
  const { sessions, timers } = services;
  const { shareSessionEpoch: epoch, isRenewAck, maxWaitMs, maxBytes, minBytes, maxRecords } = request;
  const member = memberOf(request, context);
  if ('errorCode' in member) return failed(member);
  const targets = targetsOf(request);
  const acknowledged = targets.filter(({ batches }) => batches.length > 0);
  if (epoch === SHARE_SESSION_EPOCH.open && acknowledged.length > 0)
    return failed(invalid('A request that opens a session cannot acknowledge records'));
  if (isRenewAck && [maxWaitMs, maxBytes, minBytes, maxRecords].some((limit) => limit !== 0)) {
    return failed(invalid('With IsRenewAck, MaxWaitMs, MinBytes, MaxBytes and MaxRecords must be 0'));
  }
  const session = sessions.enter(member, epoch, context);
  const forgotten = request.forgottenTopicsData.flatMap(({ topicId, partitions }) =>
    partitions.map((partition) => ({ topicId, partition })),
  );
  if (typeof session === 'number' || !sessions.update(session, targets, forgotten)) {
    const errorCode = typeof session === 'number' ? session : ErrorCode.SHARE_SESSION_LIMIT_REACHED;
    if (errorCode === ErrorCode.SHARE_SESSION_LIMIT_REACHED)
      await sleep(timers, Math.max(0, Math.min(maxWaitMs, SESSION_LIMIT_WAIT_MAX_MS)));
    return failed({ errorCode });
  }

  session.isWorker = request.worker.takesLeases && member.memberId.length <= WORKER_ID_LENGTH_MAX;
  const work = new ShareRequest(services, session, context);
  if (epoch === SHARE_SESSION_EPOCH.open) for (const target of targets) work.report(target);
  const steps = acknowledged.map(async (target) => {
    const { errorCode, errorMessage = null } = await work.acknowledge(target, isRenewAck);
    work.report(target, { acknowledgeErrorCode: errorCode, acknowledgeErrorMessage: errorMessage });
  });
  for (const target of targets) if (target.claimed !== null) steps.push(work.claim(target, target.claimed));
  const applied = Promise.all(steps);
  if (epoch === SHARE_SESSION_EPOCH.close) await Promise.all([applied, sessions.close(session)]);
  else await work.fetch(request, steps.length > 0 ? applied : undefined);
  return work.response();
}

async function acknowledge(
  services: ShareServices,
  request: ShareAcknowledgeRequest,
  context: RequestContext,
): Promise<ShareFetchResponse> {
  const { sessions } = services;
  const { shareSessionEpoch: epoch, isRenewAck } = request;
  const member = memberOf(request, context);
  if ('errorCode' in member) return failed(member);
  const session =
    epoch === SHARE_SESSION_EPOCH.open ? ErrorCode.INVALID_SHARE_SESSION_EPOCH : sessions.enter(member, epoch, context);
  if (typeof session === 'number') return failed({ errorCode: session });
  const work = new ShareRequest(services, session, context);
  const steps = targetsOf(request).map(async (target) =>
    work.report(target, await work.acknowledge(target, isRenewAck)),
  );
  if (epoch === SHARE_SESSION_EPOCH.close) steps.push(sessions.close(session));
  await Promise.all(steps);
  return work.response();
}

function memberOf(request: ShareAcknowledgeRequest, context: RequestContext): Member | Verdict {
  const member = { groupId: request.groupId ?? '', memberId: request.memberId ?? '' };
  if (!context.isAllowed(GROUP.read, member.groupId)) return { errorCode: GROUP.read.errorCode };
  if (member.memberId === '' || Buffer.byteLength(member.memberId) > ID_BYTES_MAX)
    return invalid(`MemberId must have 1 to ${ID_BYTES_MAX} bytes`);
  return refuseShareGroup(member.groupId) ?? member;
}

/** A partition that is named twice gets one result, for the batches of both. */
function targetsOf({ topics }: ShareAcknowledgeRequest): AcknowledgedTarget[] {
  const named = topics.flatMap(({ topicId, partitions }) =>
    partitions.map((each) => ({
      topicId,
      partition: each.partitionIndex,
      batches: each.acknowledgementBatches,
      claimed: each.claimedRecords,
      claimEpoch: each.claimEpoch,
    })),
  );
  return Array.from(Map.groupBy(named, keyOf).values(), (same) => ({
    ...same[0]!,
    batches: same.flatMap(({ batches }) => batches),
  }));
}

function invalid(errorMessage: string): Verdict {
  return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage };
}

function failed(verdict: Verdict): ShareFetchResponse {
  return { ...verdict, responses: [], nodeEndpoints: [] };
}
