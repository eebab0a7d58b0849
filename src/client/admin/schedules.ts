/** Sets, lists, runs and removes the repeating jobs of a topic. */

import type { DecodedResponseOf, EncodableRequestOf } from '../../kafka-protocol/api.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { SCHEDULE_ACTION, schedulesApi } from '../../kafka-protocol/schedules-api.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { FLOOR_LEVEL, LEVEL } from '../../std/feature-level.ts';
import { OWN_BROKERS, readFeatureLevel, whyLacking } from '../feature-level.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { expectGranted, expectNone, unknownUnlessRejected } from '../request-error.ts';

type Request = EncodableRequestOf<typeof schedulesApi>;
type Response = DecodedResponseOf<typeof schedulesApi>;

export type Definition = NonNullable<Request['definition']>;
export type StoredSchedule = Response['schedules'][number];

/** The place is that of the schedule's last job. */
export interface ScheduleRun {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** False if an earlier job has not started yet. */
  readonly isAdded: boolean;
}

const NO_DEFINITION: Definition = { everyMs: 0, cron: '', timeZone: '', value: null, headers: [] };
/** A late copy of these changes nothing. */
const REPEATABLE: readonly number[] = [SCHEDULE_ACTION.list, SCHEDULE_ACTION.run];
const FIRST_ATTEMPT_MS = 2000;

export async function setSchedule(
  client: KafkaClient,
  topic: string,
  id: string,
  definition: Definition,
): Promise<StoredSchedule> {
  const response = await ask(client, { topic, action: SCHEDULE_ACTION.set, id, definition });
  if (response.errorCode === ErrorCode.INVALID_REQUEST) throw new TypeError(response.errorMessage ?? undefined);
  return schedulesIn(response, topic)[0]!;
}

/** In the order of their ids. */
export async function listSchedules(client: KafkaClient, topic: string): Promise<StoredSchedule[]> {
  const response = await ask(client, { topic, action: SCHEDULE_ACTION.list, id: '', definition: NO_DEFINITION });
  return schedulesIn(response, topic).toSorted((some, other) => (some.id < other.id ? -1 : 1));
}

/** Returns false if there was no such schedule. */
export async function removeSchedule(client: KafkaClient, topic: string, id: string): Promise<boolean> {
  const response = await ask(client, { topic, action: SCHEDULE_ACTION.remove, id, definition: NO_DEFINITION });
  if (response.errorCode === ErrorCode.RESOURCE_NOT_FOUND) return false;
  expectNone(`Schedules of topic ${topic}`, response.errorCode, response.errorMessage);
  return true;
}

/** Adds the schedule's job now, unless its last one still waits. Undefined if there is no such schedule. */
export async function runSchedule(client: KafkaClient, topic: string, id: string): Promise<ScheduleRun | undefined> {
  const problem = whyLacking('Running a schedule', LEVEL.manualTicks, (await readFeatureLevel(client)).before);
  if (problem !== undefined) throw new Error(problem);
  const known = (await listSchedules(client, topic)).find((each) => each.id === id);
  if (known === undefined) return undefined;
  const { lastOffset } = known;
  const list = flotillaCommand('schedules', 'list', { operand: topic });
  const after = await ask(client, { topic, action: SCHEDULE_ACTION.run, id, definition: NO_DEFINITION, lastOffset })
    .then((response) => (response.errorCode === ErrorCode.RESOURCE_NOT_FOUND ? [] : schedulesIn(response, topic)))
    .catch(unknownUnlessRejected(`whether a job was added. Before you repeat this, see the last tick in ${list}`));
  const offset = after[0]?.lastOffset;
  if (offset === undefined) return undefined;
  return { topic, partition: 0, offset, isAdded: offset !== lastOffset };
}

async function ask(client: KafkaClient, body: Request): Promise<Response> {
  if ((await readFeatureLevel(client)).before < FLOOR_LEVEL) throw new Error(`Repeating jobs need ${OWN_BROKERS}`);
  const response = await client.askLeader(body.topic, 0, {
    api: schedulesApi,
    body,
    codeOf: ({ errorCode }) => errorCode,
    ...(REPEATABLE.includes(body.action) && { firstAttemptMs: FIRST_ATTEMPT_MS }),
  });
  if (response.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
    const permission = `${body.action === SCHEDULE_ACTION.list ? 'Read or Write' : 'Write'} on the topic`;
    expectGranted(`Schedules of topic ${body.topic}`, permission, response.errorCode);
  }
  return response;
}

function schedulesIn({ errorCode, errorMessage, schedules }: Response, topic: string): readonly StoredSchedule[] {
  expectNone(`Schedules of topic ${topic}`, errorCode, errorMessage);
  return schedules;
}
