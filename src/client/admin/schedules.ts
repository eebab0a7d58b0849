/** Sets, lists, runs and removes the repeating jobs of a topic. */
import type { DecodedResponseOf, EncodableRequestOf } from '../../kafka-protocol/api.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { SCHEDULE_ACTION, schedulesApi } from '../../kafka-protocol/schedules-api.ts';
import { FLOOR_LEVEL } from '../../std/feature-level.ts';
import { OWN_BROKERS, readFeatureLevel } from '../feature-level.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { expectNone } from '../request-error.ts';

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
  const known = (await listSchedules(client, topic)).find((each) => each.id === id);
  if (known === undefined) return undefined;
  const { lastOffset } = known;
  const response = await ask(client, { topic, action: SCHEDULE_ACTION.run, id, definition: NO_DEFINITION, lastOffset });
  if (response.errorCode === ErrorCode.RESOURCE_NOT_FOUND) return undefined;
  const offset = schedulesIn(response, topic)[0]!.lastOffset;
  return { topic, partition: 0, offset, isAdded: offset !== lastOffset };
}

async function ask(client: KafkaClient, body: Request): Promise<Response> {
  if ((await readFeatureLevel(client)).before < FLOOR_LEVEL) throw new Error(`Repeating jobs need ${OWN_BROKERS}`);
  return client.askLeader(body.topic, 0, { api: schedulesApi, body, codeOf: ({ errorCode }) => errorCode });
}

function schedulesIn({ errorCode, errorMessage, schedules }: Response, topic: string): readonly StoredSchedule[] {
  expectNone(`Schedules of topic ${topic}`, errorCode, errorMessage);
  return schedules;
}
