import { Cron } from 'croner';
import { expect, test } from 'vitest';
import { NEVER, type Schedule, type Timing } from '../../../broker/partition/jobs/schedule.ts';
import { tickAfter } from './next-tick.ts';
import { planTicks } from './plan-ticks.ts';
import { timingProblem } from './timing-problem.ts';

const NOW_MS = Date.parse('2027-03-01T12:00:00Z');
const HOURLY = { everyMs: 3_600_000, cron: '', timeZone: '' };
const cron = (cron: string, timeZone = 'Europe/Berlin') => ({ everyMs: 0, cron, timeZone });
const scheduleOf = (id: string, timing: Timing, rest: Partial<Schedule> = {}): Schedule => ({
  definition: { id, ...timing, value: null, headers: [] },
  nextMs: NOW_MS,
  plannedMs: NOW_MS - 1000,
  revision: 1,
  lastOffset: -1,
  ...rest,
});
const plan = (schedules: Schedule[], nowMs: number) =>
  planTicks(schedules, { nowMs, stampMs: nowMs, isWaiting: (offset) => offset === 7 });

test.each([
  ['a time that spring skips runs when the clocks change', '30 2 * * *', '03-27T02:00', ['03-28T01:00', '03-29T00:30']],
  ['a time that autumn repeats runs once', '30 2 * * *', '10-30T01:00', ['10-31T00:30', '11-01T01:30']],
  [
    'an hourly job runs in both of those hours',
    '0 * * * *',
    '10-30T23:30',
    ['10-31T00:00', '10-31T01:00', '10-31T02:00'],
  ],
  ['a listed time that spring skips runs too', '0 2,14 * * *', '03-27T13:00', ['03-28T01:00', '03-28T12:00']],
  ['a listed time that autumn repeats runs once', '0 2,14 * * *', '10-30T13:00', ['10-31T00:00', '10-31T13:00']],
  ['a step of hours is a wildcard', '0 */2 * * *', '03-27T22:00', ['03-27T23:00', '03-28T02:00']],
  ['a step may start at a number', '5/30 * * * *', '06-01T00:00', ['06-01T00:05', '06-01T00:35']],
])('in Berlin, %s', (_, expression, from, expected) => {
  let atMs = Date.parse(`2027-${from}Z`);
  const ticks = expected.map(() => {
    atMs = tickAfter(cron(expression), atMs);
    return new Date(atMs).toISOString().slice(5, 16);
  });
  expect(ticks).toEqual(expected);
});

test('a fixed time runs although its skipped hour ends at midnight', () => {
  const tickMs = tickAfter(cron('30 23 * * *', 'America/Nuuk'), Date.parse('2027-03-27T12:00Z'));
  expect(tickMs).toBe(Date.parse('2027-03-28T01:00Z'));
});

test.each([
  ['Europe/Berlin', '03-28T01:00', '10-31T01:00'],
  ['America/Santiago', '04-04T03:00', '09-05T04:00'],
  ['Australia/Lord_Howe', '04-03T15:00', '10-02T15:30'],
  ['Pacific/Chatham', '04-03T14:00', '09-25T14:00'],
])('around the changes in %s, ticks are those that Croner finds with the zone', (timezone, ...changes) => {
  const options = { timezone, fixedTimeRule: 'no-wildcard' } as const;
  for (const expression of ['15 0,2,3,23 * * *', '0 2 * * *', '*/20 * * * *', '*/30 2 * * 0', '*/5 2 1 7 *', '@daily'])
    for (const change of changes)
      for (const minutes of [-2000, -61, -20, -0.01, 0, 10, 59, 61]) {
        const nowMs = Date.parse(`2027-${change}Z`) + minutes * 60_000;
        const expected = new Cron(expression, options).nextRun(new Date(nowMs));
        expect(new Date(tickAfter(cron(expression, timezone), nowMs)), `${expression} ${nowMs}`).toEqual(expected);
      }
});

test.each([
  `0 0 0 ${Array.from({ length: 28 }, (_, at) => `${at + 1}W`)} * +SUN 2020-9999`,
  // Only the hour that spring skips.
  '* * 2 * 3 SUNL',
])('the search for %s ends soon', (expression) => {
  const before = process.cpuUsage();
  expect(timingProblem(cron(expression), NOW_MS)).toContain('matches no time');
  expect(process.cpuUsage(before).user / 1000).toBeLessThan(1000);
});

test('the rarest date is found', () => {
  expect(tickAfter(cron('0 0 29 2 +MON', 'UTC'), Date.parse('2072-03-01'))).toBe(Date.parse('2112-02-29'));
});

test.each([
  ['half an hour early', '30 13 * * *', '03-02T12:30'],
  ['half an hour late', '30 12 * * *', '03-02T11:30'],
  ['between two ticks', '30 * * * *', '03-01T12:30'],
])('a tick that a leader with other zone rules planned %s runs once', (_, expression, next) => {
  const { ticks } = plan([scheduleOf('a', cron(expression))], NOW_MS);
  expect(ticks).toMatchObject([{ hasJob: true, nextMs: Date.parse(`2027-${next}Z`) }]);
});

test.each([
  [cron('0 9 * * *', 'BST'), 'BST is ambiguous'],
  [cron('0 9 * * 1/2'), 'needs a range'],
  [cron('0 0 9 * * 2,MON/3'), 'needs a range'],
  [cron('61 * * * *'), 'must be a cron expression'],
  [cron('* * *'), 'must be a cron expression'],
  [cron('2030-01-01T00:00:00'), 'must be a cron expression'],
  [cron('0 0 30 2 *'), 'matches no time in the future'],
  [cron('* * * * *', 'Europe/Berlim'), 'must name a time zone'],
  [cron('* * * * *', ''), 'must name a time zone'],
  [{ ...HOURLY, everyMs: 999 }, 'an everyMs from 1000'],
  [{ ...cron('* * * * *'), everyMs: 1000 }, 'not both'],
])('the timing %j is rejected', (timing, problem) => {
  expect(timingProblem(timing, NOW_MS)).toContain(problem);
});

test.each([cron('0 9 * * 1-7/2', 'CET'), cron('0/5 9 * * */2', 'utc'), cron('@daily', 'Japan')])(
  'the timing %j is accepted',
  (timing) => expect(timingProblem(timing, NOW_MS)).toBeUndefined(),
);

test('an outage gives one job, and an interval keeps its rhythm', () => {
  const { ticks, records } = plan([scheduleOf('a', HOURLY)], NOW_MS + 5.5 * HOURLY.everyMs);
  expect(ticks).toEqual([{ id: 'a', revision: 1, nextMs: NOW_MS + 6 * HOURLY.everyMs, hasJob: true }]);
  expect(records).toHaveLength(1);
});

test('a tick moves on without a job while the last one waits', () => {
  const { ticks, records } = plan([scheduleOf('a', HOURLY, { lastOffset: 7 })], NOW_MS);
  expect(ticks).toMatchObject([{ nextMs: NOW_MS + HOURLY.everyMs, hasJob: false }]);
  expect(records).toEqual([]);
});

test('clocks that are set back repeat no tick, and a large step does not stop the schedule', () => {
  const schedules = [scheduleOf('a', HOURLY)];
  expect(plan(schedules, NOW_MS - 1_800_000)).toMatchObject({ ticks: [], restMs: NOW_MS });
  const nowMs = NOW_MS - 365 * 86_400_000;
  expect(plan(schedules, nowMs).ticks).toMatchObject([{ nextMs: nowMs + HOURLY.everyMs, hasJob: false }]);
});

test('a round is limited, and takes the earliest schedules', () => {
  const schedules = Array.from({ length: 40 }, (_, at) =>
    scheduleOf(`${at}`, cron(`${at} * * * *`), { nextMs: NOW_MS - at }),
  );
  const { ticks, restMs } = plan(schedules, NOW_MS);
  expect(ticks.map(({ id }) => Number(id))).toEqual(Array.from({ length: 16 }, (_, at) => 39 - at));
  expect(restMs).toBe(NOW_MS);
});

test('a schedule that this broker cannot evaluate holds up no other, and one may end', () => {
  const schedules = [scheduleOf('a', cron('* * * * *', 'Mars/Olympus')), scheduleOf('b', cron('0 0 13 1 3 * 2027'))];
  expect(plan(schedules, NOW_MS)).toMatchObject({
    ticks: [{ id: 'b', nextMs: NEVER, hasJob: true }],
    problem: expect.stringContaining('Mars/Olympus'),
  });
});
