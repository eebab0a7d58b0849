/** Sets, removes, runs and lists the schedules of a topic. Whoever may add jobs may change them. */

import type { HandlerServices } from '../../../broker/handlers/handler-services.ts';
import { confirmed, ledPartition } from '../../../broker/handlers/partition-access.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../../../broker/network/dispatch.ts';
import { SCHEDULES_MAX } from '../../../broker/partition/jobs/partition-schedules.ts';
import {
  isSameDefinition,
  NEVER,
  type Schedule,
  type ScheduleDefinition,
} from '../../../broker/partition/jobs/schedule.ts';
import { Partition } from '../../../broker/partition/partition.ts';
import { TOPIC } from '../../../broker/security/rights.ts';
import { shortened } from '../../../broker/security/shortened.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { priorityIn } from '../../../kafka-protocol/job-kinds.ts';
import { RUN_AT_HEADER } from '../../../kafka-protocol/run-at-header.ts';
import { sizeProblem } from '../../../kafka-protocol/schedule-size.ts';
import {
  SCHEDULE_ACTION,
  type SchedulesRequest,
  type SchedulesResponse,
  schedulesApi,
} from '../../../kafka-protocol/schedules-api.ts';
import { LEVEL, needsLevel } from '../../../std/feature-level.ts';
import type { LedSchedules } from './led-schedules.ts';
import { tickAfter } from './next-tick.ts';
import { runSchedule } from './run-schedule.ts';
import { timingProblem } from './timing-problem.ts';

const FULL = `A topic can have ${SCHEDULES_MAX.count} schedules, with ${SCHEDULES_MAX.bytes} bytes in all. Remove some, or use another topic`;

type Services = HandlerServices & { readonly schedules: LedSchedules };

export function schedulesHandler(services: Services): AnyHandler {
  return defineHandler({
    api: schedulesApi,
    access: [TOPIC.read, TOPIC.write],
    handle: (request, context) => handle(services, request, context),
  });
}

async function handle(
  services: Services,
  request: SchedulesRequest,
  context: RequestContext,
): Promise<SchedulesResponse> {
  const { cluster, audit } = services;
  const { topic: name, action, id } = request;
  // The ids become the keys of jobs, so Describe is not enough.
  const isReader = action === SCHEDULE_ACTION.list && context.rights.has(TOPIC.read, name);
  if (!isReader && !context.isAllowed(TOPIC.write, name)) return failed(TOPIC.write.errorCode);
  const topic = cluster.image.topics.get(name);
  if (topic?.isInternal) return failed(ErrorCode.INVALID_TOPIC_EXCEPTION, 'An internal topic has no schedules');
  const access = ledPartition(cluster, topic, 0, -1);
  if (access.kind === 'error') return failed(access.errorCode);
  const { log } = access;
  if (!(log instanceof Partition) || !(await confirmed(log))) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  const known = log.jobs.schedules.byId.get(id);
  switch (action) {
    case SCHEDULE_ACTION.list:
      return described(log, [...log.jobs.schedules.byId.values()]);
    case SCHEDULE_ACTION.remove: {
      if (known === undefined) return failed(ErrorCode.RESOURCE_NOT_FOUND);
      const errorCode = await log.proposeJobChange({ kind: 'removeSchedule', id });
      if (errorCode === ErrorCode.NONE) audit.changed(context, 'schedules', { topic: name, removed: shortened(id) });
      return failed(errorCode);
    }
    case SCHEDULE_ACTION.set: {
      const definition = { id, ...request.definition };
      if (known !== undefined && isSameDefinition(known.definition, definition)) return described(log, [known]);
      const response = await set(services, log, definition);
      if (response.errorCode === ErrorCode.NONE)
        audit.changed(context, 'schedules', { topic: name, set: shortened(id) });
      return response;
    }
    case SCHEDULE_ACTION.run: {
      const response = await run(services, log, request);
      if (response.errorCode === ErrorCode.NONE)
        audit.changed(context, 'schedules', { topic: name, ran: shortened(id) });
      return response;
    }
    default:
      return failed(ErrorCode.INVALID_REQUEST, `This broker version does not support the action ${action}`);
  }
}

async function set(services: Services, log: Partition, definition: ScheduleDefinition): Promise<SchedulesResponse> {
  const { schedules, recordRefusal } = services;
  const { nowMs } = schedules;
  if (!Number.isFinite(nowMs)) return failed(ErrorCode.NOT_LEADER_OR_FOLLOWER, "The other brokers' time is unknown");
  const refusal = recordRefusal();
  if (refusal !== undefined) return failed(ErrorCode.POLICY_VIOLATION, refusal);
  const problem = contentProblem(definition) ?? timingProblem(definition, nowMs);
  if (problem !== undefined) return failed(ErrorCode.INVALID_REQUEST, problem);

  const next = { nextMs: tickAfter(definition, nowMs), plannedMs: nowMs };
  const errorCode = await log.proposeJobChange({ kind: 'setSchedule', definition, ...next });
  if (errorCode === ErrorCode.POLICY_VIOLATION) schedules.didReject(log);
  if (errorCode !== ErrorCode.NONE) return failed(errorCode, errorCode === ErrorCode.POLICY_VIOLATION ? FULL : null);
  schedules.resume(log);
  // Another client may have removed it already.
  const stored = log.jobs.schedules.byId.get(definition.id) ?? { definition, ...next, revision: 0, lastOffset: -1 };
  return described(log, [stored]);
}

async function run(
  services: Services,
  log: Partition,
  { id, lastOffset }: SchedulesRequest,
): Promise<SchedulesResponse> {
  const { cluster, schedules, recordRefusal } = services;
  const { featureLevel } = cluster.image;
  if (featureLevel < LEVEL.manualTicks)
    return failed(ErrorCode.UNSUPPORTED_VERSION, needsLevel('Running a schedule', LEVEL.manualTicks, featureLevel));
  const refusal = recordRefusal();
  if (refusal !== undefined) return failed(ErrorCode.POLICY_VIOLATION, refusal);
  const errorCode = await runSchedule(log, id, lastOffset, schedules);
  const known = log.jobs.schedules.byId.get(id);
  if (known === undefined) return failed(ErrorCode.RESOURCE_NOT_FOUND);
  return errorCode === ErrorCode.NONE ? described(log, [known]) : failed(ErrorCode.NOT_LEADER_OR_FOLLOWER);
}

function contentProblem(definition: ScheduleDefinition): string | undefined {
  const hasDelay = definition.headers.some(({ key }) => key === RUN_AT_HEADER);
  return hasDelay ? `A schedule cannot have the header ${RUN_AT_HEADER}` : sizeProblem(definition);
}

function described({ jobs }: Partition, schedules: readonly Schedule[]): SchedulesResponse {
  return {
    errorCode: ErrorCode.NONE,
    schedules: schedules.map(
      ({ definition: { id, everyMs, cron, timeZone, headers }, nextMs, lastOffset, lastTickMs }) => ({
        id,
        everyMs,
        cron,
        timeZone,
        nextMs: nextMs === NEVER ? -1 : nextMs,
        lastOffset,
        isWaiting: jobs.progress.isWaiting(lastOffset),
        lastTickMs: lastTickMs ?? -1,
        priority: priorityIn(headers),
      }),
    ),
  };
}

function failed(errorCode: ErrorCode, errorMessage: string | null = null): SchedulesResponse {
  return { errorCode, errorMessage, schedules: [] };
}
