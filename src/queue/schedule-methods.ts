/** The methods of a queue for repeating jobs. The broker checks what depends on its clock and its time zones. */

import {
  type Definition,
  listSchedules,
  removeSchedule,
  type StoredSchedule,
  setSchedule,
} from '../client/admin/schedules.ts';
import { type ScheduleContent, sizeProblem } from '../kafka-protocol/schedule-size.ts';
import { EVERY_MS } from '../kafka-protocol/schedules-api.ts';
import { CONTENT_FIELDS, headersIn, isA, valueIn } from './adding/job-content.ts';
import { isId } from './adding/job-id.ts';
import { needs } from './permissions.ts';
import type { NewSchedule, OpenQueue, Schedule } from './queue.d.cts';
import type { QueueCalls } from './queue-calls.ts';
import { unknownName } from './unknown-name.ts';

const FIELDS: readonly string[] = [
  'id',
  'everyMs',
  'cron',
  'timeZone',
  ...CONTENT_FIELDS,
] satisfies (keyof NewSchedule)[];
const LENGTH_MAX = 256;

export function scheduleMethods(
  calls: QueueCalls,
  topic: string,
): Pick<OpenQueue, 'setSchedule' | 'schedules' | 'removeSchedule'> {
  const denied = needs(`Write on topic ${topic}`, [], 'queue');
  const set = calls.method((client, id: string, definition: Definition) =>
    setSchedule(client, topic, id, definition).catch(denied),
  );
  return {
    async setSchedule(schedule: NewSchedule, extra?: unknown) {
      // BullMQ takes the timing and the data in further arguments. A number comes from `schedules.map(queue.setSchedule)`.
      if (typeof extra === 'object' && extra !== null)
        throw new TypeError("setSchedule takes one argument, such as { id, cron: '0 9 * * *', timeZone, value }");
      // The schedule is copied before the call waits for its turn.
      const definition = definitionOf(schedule);
      const id = checkedId(schedule.id);
      const problem = sizeProblem({ id, ...definition });
      if (problem !== undefined) throw new TypeError(problem);
      return scheduleOf(await set(id, definition));
    },
    schedules: calls.method(async (client) => (await listSchedules(client, topic).catch(denied)).map(scheduleOf)),
    removeSchedule: calls.method(async (client, id: string) =>
      removeSchedule(client, topic, checkedId(id)).catch(denied),
    ),
  };
}

function checkedId(id: unknown): string {
  if (isId(id, LENGTH_MAX)) return id;
  throw new TypeError(`The id of a schedule must be a well-formed string of 1 to ${LENGTH_MAX} characters`);
}

function definitionOf(schedule: NewSchedule): Definition & Omit<ScheduleContent, 'id'> {
  if (!isA('Object', schedule))
    throw new TypeError("A schedule must be an object, such as { id: 'report', cron: '30 2 * * *' }");
  for (const name in schedule)
    if (!FIELDS.includes(name)) throw unknownName('field', name, `A schedule has ${FIELDS.join(', ')}`);
  const value = schedule.value === undefined && schedule.data === undefined ? null : valueIn(schedule);
  return { ...timingOf(schedule), value, headers: headersIn(schedule) };
}

function timingOf({ everyMs, cron, timeZone }: NewSchedule): Pick<Definition, 'everyMs' | 'cron' | 'timeZone'> {
  if ((everyMs === undefined) === (cron === undefined)) throw new TypeError('A schedule needs either everyMs or cron');
  if (everyMs !== undefined) {
    if (timeZone !== undefined) throw new TypeError('The field timeZone needs cron. An interval has no time zone');
    if (!(Number.isInteger(everyMs) && everyMs >= EVERY_MS.min && everyMs <= EVERY_MS.max))
      throw new TypeError(`The field everyMs must be an integer from ${EVERY_MS.min} to ${EVERY_MS.max}`);
    return { everyMs, cron: '', timeZone: '' };
  }
  if (!isId(cron, LENGTH_MAX)) throw new TypeError("The field cron must be a cron expression, such as '30 2 * * *'");
  if (timeZone !== undefined && !isId(timeZone, LENGTH_MAX))
    throw new TypeError('The field timeZone must name a time zone, such as Europe/Berlin');
  return { everyMs: 0, cron, timeZone: timeZone ?? 'UTC' };
}

function scheduleOf({ id, everyMs, cron, timeZone, nextMs, lastTickMs, isWaiting }: StoredSchedule): Schedule {
  const timing = everyMs > 0 ? { everyMs } : { cron, timeZone };
  return {
    id,
    ...timing,
    nextAt: nextMs === -1 ? undefined : new Date(nextMs),
    ...(lastTickMs !== -1 && { lastAt: new Date(lastTickMs) }),
    isWaiting,
  };
}
