import { expect, test } from 'vitest';
import { binary, list } from '../../calls/binary.ts';
import { schedule } from './schedule.ts';

test('schedules are read back with and without the tick of their last job', () => {
  const definition = { id: 'a', everyMs: 1000, cron: '', timeZone: '', value: null, headers: [] };
  const schedules = [{ lastOffset: -1 }, { lastOffset: 0, lastTickMs: 5 }, { lastOffset: 0 }].map((last) => ({
    definition,
    nextMs: 9,
    plannedMs: 8,
    revision: 3,
    ...last,
  }));
  const { encode, decode } = binary(list(schedule));
  expect(decode(encode(schedules))).toEqual(schedules);
});
