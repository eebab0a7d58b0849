/** Jobs (10,008): shows the single jobs of a share group, and handles its dead ones. */
import type { HandlerServices } from '../../../broker/handlers/handler-services.ts';
import { confirmed } from '../../../broker/handlers/partition-access.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../../../broker/network/dispatch.ts';
import { GROUP, type Right, TOPIC } from '../../../broker/security/rights.ts';
import { shortened } from '../../../broker/security/shortened.ts';
import type { ResponseOf } from '../../../kafka-protocol/api.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import {
  filtersByContent,
  filtersByTime,
  HANDLINGS,
  JOBS_ACTIONS,
  JOBS_MAX,
  type JobsRequest,
  jobsApi,
  LISTED_STATES,
  type ListedState,
} from '../../../kafka-protocol/jobs-api.ts';
import { LEVEL, needsLevel } from '../../../std/feature-level.ts';
import type { LedShares } from '../led-shares.ts';
import type { SharePartition } from '../share-partition.ts';
import { handlingOf } from './judge-letter.ts';
import type { LetterMarker } from './letter-marker.ts';
import { describeJob, listJobs } from './list-jobs.ts';

type Response = ResponseOf<typeof jobsApi>;

export interface JobsServices extends Pick<HandlerServices, 'cluster' | 'audit'> {
  readonly shares: LedShares;
  readonly marker: LetterMarker;
}

/** Far below the end of the type, because each mark adds one. */
const ROUND_MAX = 2 ** 30;
const MARKING_ACTIONS = ['mark', 'copy', 'reopen'];
const TRY_AGAIN: Response = { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };

export function jobsHandler(services: JobsServices): AnyHandler {
  return defineHandler({
    api: jobsApi,
    access: [GROUP.describe, GROUP.read, TOPIC.describe, TOPIC.read, TOPIC.write],
    handle: (request, context) => handle(services, request, context),
  });
}

async function handle(services: JobsServices, request: JobsRequest, context: RequestContext): Promise<Response> {
  const { cluster, shares } = services;
  const { action, groupId, partition } = request;
  const denied = deniedRight(request, context);
  if (denied !== undefined) return { errorCode: denied.errorCode };
  const problem = problemOf(request);
  if (problem !== undefined) return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: problem };
  const { featureLevel, topics } = cluster.image;
  if ((action === 'copy' || action === 'reopen') && featureLevel < LEVEL.copiedLetters) {
    const errorMessage = needsLevel('A resend', LEVEL.copiedLetters, featureLevel);
    return { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage };
  }
  const topicId = topics.get(request.topic)?.topicId;
  const log = topicId === undefined ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : shares.partitionOf({ topicId, partition });
  if (typeof log === 'number') return { errorCode: log };
  if (!(await confirmed(log))) return TRY_AGAIN;
  if (action === 'groups')
    return { groupIds: [...log.shares.keys()].filter((each) => context.rights.has(GROUP.describe, each)) };
  if (!log.shares.has(groupId))
    return { errorCode: ErrorCode.GROUP_ID_NOT_FOUND, errorMessage: 'The group has not started in the partition' };
  const share = shares.find(log, groupId);
  return share === undefined ? TRY_AGAIN : serve(services, share, request, context);
}

async function serve(
  services: JobsServices,
  share: SharePartition,
  request: JobsRequest,
  context: RequestContext,
): Promise<Response> {
  const { action, topic, offset, limit, letters } = request;
  if (MARKING_ACTIONS.includes(action)) return mark(services, share, request, context);
  if (action === 'check')
    return { outcomes: letters.map((letter) => handlingOf(share.host.state, letter) ?? 'accepted') };
  if (action === 'forget') return { errorCode: await services.marker.forget(share, request.oldestLetterMs) };
  const page = { offset, limit, showsContent: context.rights.has(TOPIC.read, topic) };
  const response = await (action === 'list'
    ? listJobs(share, request.state as ListedState, page, request)
    : describeJob(share, page));
  return share.host.isCurrent() ? response : TRY_AGAIN;
}

async function mark(
  { cluster, marker, audit }: JobsServices,
  share: SharePartition,
  request: JobsRequest,
  context: RequestContext,
): Promise<Response> {
  const { action, groupId, topic, partition, letters, isDryRun } = request;
  const how = { copy: 'copied', reopen: 'reopened' }[action] ?? request.how;
  const hasStandIns = cluster.image.featureLevel >= LEVEL.copiedLetters;
  const outcomes = await marker.change(share, { ...request, hasStandIns });
  if (outcomes === undefined) return TRY_AGAIN;
  const offsets = letters.filter((_, at) => outcomes[at] === 'accepted').map(({ offset }) => offset);
  if (!isDryRun && offsets.length > 0)
    audit.changed(context, 'jobs', { group: shortened(groupId), topic, partition, [how]: offsets });
  return { outcomes };
}

/** A change needs what an acknowledgement needs. So does its dry run, which compares the records. */
function deniedRight(request: JobsRequest, context: RequestContext): Right | undefined {
  const { action, groupId, topic } = request;
  const operation = MARKING_ACTIONS.includes(action) || action === 'forget' ? 'read' : 'describe';
  if (action !== 'groups' && !context.isAllowed(GROUP[operation], groupId)) return GROUP[operation];
  const rights: Right[] = action === 'copy' ? [TOPIC.read, TOPIC.write] : [TOPIC[operation]];
  // Which jobs match would reveal their keys and ids.
  if (filtersByContent(request)) rights.push(TOPIC.read);
  return rights.find((right) => !context.isAllowed(right, topic));
}

function problemOf(request: JobsRequest): string | undefined {
  const { action, state, offset, limit, how, letters, records, isDryRun, oldestLetterMs } = request;
  const unlessOneOf = (field: string, value: string, values: readonly string[]): string | undefined =>
    values.includes(value) ? undefined : `${field} must be one of ${values.join(', ')}`;
  if (offset < 0 || oldestLetterMs < 0) return 'Offset and OldestLetterMs must not be negative';
  if (letters.length > JOBS_MAX) return `Letters must have at most ${JOBS_MAX} entries`;
  if (letters.some((each) => each.offset < 0 || each.round < 0 || each.round > ROUND_MAX))
    return `Each of the Letters needs an offset that is not negative, and a round from 0 to ${ROUND_MAX}`;
  if (filtersByTime(request) && state !== 'scheduled') return 'DueFromMs and DueUntilMs need the state scheduled';
  if (action === 'list')
    return limit < 1 || limit > JOBS_MAX
      ? `Limit must be from 1 to ${JOBS_MAX}`
      : unlessOneOf('State', state, LISTED_STATES);
  if (action === 'copy' && records.length !== letters.length)
    return 'Records must have one entry for each of the Letters';
  if (action === 'reopen' && isDryRun) return 'IsDryRun must be false for the action reopen';
  if (!MARKING_ACTIONS.includes(action)) return unlessOneOf('Action', action, JOBS_ACTIONS);
  const isAscending = letters.every((each, at) => at === 0 || each.offset > letters[at - 1]!.offset);
  if (!isAscending) return 'The offsets of the Letters must ascend';
  return action === 'mark' ? unlessOneOf('How', how, HANDLINGS) : undefined;
}
