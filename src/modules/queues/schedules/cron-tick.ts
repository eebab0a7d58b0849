/**
 * The ticks of a cron expression in a time zone. A *local* time is what the zone's clocks show, counted as if it were UTC.
 *
 * Croner finds only local times here. With a zone, it tries each second of a skipped hour, for centuries if the
 * expression matches nothing else, and it drops a fixed time whose skipped hour ends at midnight.
 */
import { Cron, CronPattern } from 'croner';
import { NEVER } from '../../../broker/partition/jobs/schedule.ts';
import { TimeZone } from './time-zone.ts';

const SECOND_MS = 1000;
/** No zone changes its offset by more than this, or twice within it. */
const DAY_MS = 86_400_000;
/** Each date falls on each weekday within this many years, even 29 February. */
const YEARS_SEARCHED = 41;
/** Other schedulers accept steps such as 0/15, and take each listed time for a fixed one. */
const DIALECT = { sloppyRanges: true, fixedTimeRule: 'no-wildcard' } as const;

/** The first local time from this one on that matches. */
type Search = (localMs: number) => number | undefined;

/** The first tick after `nowMs`. Throws if the expression is malformed or the zone is unknown. */
export function cronTickAfter(expression: string, timeZone: string, nowMs: number): number {
  const zone = TimeZone.named(timeZone);
  const pattern = new CronPattern(expression, undefined, DIALECT);
  const fromMs = SECOND_MS * (Math.floor(nowMs / SECOND_MS) + 1);
  const search = boundedSearch(pattern, new Date(fromMs - DAY_MS).getUTCFullYear());
  return (pattern.isFixedTime ? fixedTick : wildcardTick)(search, zone, fromMs);
}

/** The field of the years ends the search for an expression that never matches. */
function boundedSearch({ pattern, year: isYearAllowed }: CronPattern, firstYear: number): Search {
  const years: number[] = [];
  for (let year = firstYear; year < isYearAllowed.length && years.length < YEARS_SEARCHED; year++)
    if (isYearAllowed[year]) years.push(year);
  if (years.length === 0) return () => undefined;
  const fields = pattern.trim().split(/\s+/);
  const withSeconds = fields.length === 5 ? ['0', ...fields] : fields.slice(0, 6);
  const cron = new Cron([...withSeconds, years.join()].join(' '), { ...DIALECT, utcOffset: 0 });
  return (localMs) => cron.nextRun(new Date(localMs - SECOND_MS))?.getTime();
}

/** A fixed time runs once, as soon as the clocks have reached or passed it. */
function fixedTick(search: Search, zone: TimeZone, fromMs: number): number {
  const lastMs = fromMs - SECOND_MS;
  const changedMs = zone.changeBetween(lastMs - DAY_MS, lastMs) ?? lastMs;
  const shownMs = Math.max(...[lastMs, changedMs - SECOND_MS].map((timeMs) => timeMs + zone.offsetAt(timeMs)));
  const localMs = search(shownMs + SECOND_MS);
  if (localMs === undefined) return NEVER;
  const tickMs = localMs - zone.offsetAt(localMs - DAY_MS);
  const changeMs = zone.changeBetween(localMs - DAY_MS, tickMs);
  return changeMs === undefined ? tickMs : Math.max(changeMs, localMs - zone.offsetAt(changeMs));
}

/** A time with a wildcard or a step runs whenever the clocks show it. */
function wildcardTick(search: Search, zone: TimeZone, firstMs: number): number {
  for (let fromMs = firstMs; ;) {
    const offsetMs = zone.offsetAt(fromMs);
    const tickMs = (search(fromMs + offsetMs) ?? Number.POSITIVE_INFINITY) - offsetMs;
    const untilMs = Math.min(tickMs, fromMs + DAY_MS);
    const changeMs = zone.changeBetween(fromMs, untilMs);
    if (changeMs !== undefined) fromMs = changeMs;
    else if (tickMs === untilMs) return tickMs;
    else if (Number.isFinite(tickMs)) fromMs = Math.max(untilMs, tickMs - DAY_MS);
    else return NEVER;
  }
}
