import { expect, test } from 'vitest';
import { NEVER, type Schedule, type Timing } from '../../broker/partition/jobs/schedule.ts';
import { tickAfter, timingProblem } from './next-tick.ts';
import { planTicks } from './plan-ticks.ts';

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
  ['a step may start at a number', '5/30 * * * *', '06-01T00:00', ['06-01T00:05', '06-01T00:35']],
])('in Berlin, %s', (_, expression, from, expected) => {
  let atMs = Date.parse(`2027-${from}Z`);
  const ticks = expected.map(() => {
    atMs = tickAfter(cron(expression), atMs);
    return new Date(atMs).toISOString().slice(5, 16);
  });
  expect(ticks).toEqual(expected);
});

test.each([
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
