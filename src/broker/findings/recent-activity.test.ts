import { expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import type { Activity } from '../metrics/metric-sources.ts';
import { RecentActivity } from './recent-activity.ts';

test('RecentActivity shows what was counted at once, and forgets it after a minute', async () => {
  const time = new SimulatedTime();
  let total: Activity = { counts: { stalls: 7 }, produceErrors: {} };
  const recent = new RecentActivity(() => total, time);
  recent.start();
  total = { counts: { stalls: 10 }, produceErrors: { INVALID_RECORD: 2 } };
  for (const ms of [0, 55_000]) {
    await time.runFor(ms);
    expect(recent.lastMinute()).toEqual({ counts: { stalls: 3 }, produceErrors: { INVALID_RECORD: 2 } });
  }
  await time.runFor(10_000);
  expect(recent.lastMinute()).toEqual({ counts: { stalls: 0 }, produceErrors: { INVALID_RECORD: 0 } });
});
