/** When a schedule ticks. */
import { Cron } from 'croner';
import { NEVER, type Timing } from '../../broker/partition/jobs/schedule.ts';
import { EVERY_MS } from '../../kafka-protocol/schedules-api.ts';
import { messageOf } from '../../std/message-of.ts';

const CRON_LENGTH_MAX = 256;

/**
 * The first tick after `nowMs`. An interval keeps the rhythm of `lastMs`, so that late ticks do not add up. Throws if
 * this broker cannot evaluate the cron expression.
 */
export function tickAfter({ everyMs, cron, timeZone }: Timing, nowMs: number, lastMs = nowMs): number {
  if (everyMs > 0) return lastMs + everyMs * (Math.floor((nowMs - lastMs) / everyMs) + 1);
  // Other schedulers accept steps such as 0/15.
  return new Cron(cron, { timezone: timeZone, sloppyRanges: true }).nextRun(new Date(nowMs))?.getTime() ?? NEVER;
}

/** Why a schedule cannot have this timing, if it cannot. */
export function timingProblem(timing: Timing, nowMs: number): string | undefined {
  const { everyMs, cron, timeZone } = timing;
  if (cron === '') {
    const isValid = everyMs >= EVERY_MS.min && everyMs <= EVERY_MS.max && timeZone === '';
    return isValid ? undefined : `A schedule needs cron, or an everyMs from ${EVERY_MS.min} to ${EVERY_MS.max}`;
  }
  if (everyMs !== 0) return 'A schedule can have cron or everyMs, but not both';
  if (!isTimeZone(timeZone)) return 'The field timeZone must name a time zone, such as Europe/Berlin';
  const invalid = "The field cron must be a cron expression, such as '30 2 * * *'";
  // The library takes text with a colon for a single date.
  if (cron.length > CRON_LENGTH_MAX || cron.includes(':')) return invalid;
  try {
    return tickAfter(timing, nowMs) === NEVER ? 'The field cron matches no time in the future' : undefined;
  } catch (error) {
    return `${invalid}. ${messageOf(error).replace('CronPattern: ', '')}`;
  }
}

function isTimeZone(timeZone: string): boolean {
  try {
    return Boolean(new Intl.DateTimeFormat('en-US', { timeZone }));
  } catch {
    return false;
  }
}
