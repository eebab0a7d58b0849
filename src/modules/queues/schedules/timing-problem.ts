import { NEVER, type Timing } from '../../../broker/partition/jobs/schedule.ts';
import { EVERY_MS } from '../../../kafka-protocol/schedules-api.ts';
import { messageOf } from '../../../std/message-of.ts';
import { tickAfter } from './next-tick.ts';
import { TimeZone } from './time-zone.ts';

const CRON_LENGTH_MAX = 256;
/** Node takes BST for Bangladesh, and gives EST no summer time. */
const AMBIGUOUS_ZONE = /^(?!UTC|GMT|[CEW]ET)[A-Z]{3}$/i;
/** Schedulers disagree about whether `1/2` includes Sunday. */
const OPEN_WEEKDAY_STEP = /(^\+?|,)(?!0|SUN)\w+\//i;

/** Why a schedule cannot have this timing, if it cannot. */
export function timingProblem(timing: Timing, nowMs: number): string | undefined {
  const { everyMs, cron, timeZone } = timing;
  if (cron === '') {
    const isValid = everyMs >= EVERY_MS.min && everyMs <= EVERY_MS.max && timeZone === '';
    return isValid ? undefined : `A schedule needs cron, or an everyMs from ${EVERY_MS.min} to ${EVERY_MS.max}`;
  }
  if (everyMs !== 0) return 'A schedule can have cron or everyMs, but not both';
  return zoneProblem(timeZone) ?? cronProblem(timing, nowMs);
}

function zoneProblem(timeZone: string): string | undefined {
  const invalid = 'The field timeZone must name a time zone, such as Europe/Berlin';
  if (AMBIGUOUS_ZONE.test(timeZone)) return `${invalid}. The abbreviation ${timeZone} is ambiguous`;
  try {
    TimeZone.named(timeZone);
    return undefined;
  } catch {
    return invalid;
  }
}

function cronProblem(timing: Timing, nowMs: number): string | undefined {
  const invalid = "The field cron must be a cron expression, such as '30 2 * * *'";
  if (timing.cron.length > CRON_LENGTH_MAX) return invalid;
  const fields = timing.cron.trim().split(/\s+/);
  if (OPEN_WEEKDAY_STEP.test(fields[5] ?? fields[4] ?? ''))
    return 'In the field cron, a step of weekdays needs a range: 1-7/2 includes Sunday, and 1-6/2 does not';
  try {
    return tickAfter(timing, nowMs) === NEVER ? 'The field cron matches no time in the future' : undefined;
  } catch (error) {
    return `${invalid}. ${messageOf(error).replace('CronPattern: ', '')}`;
  }
}
