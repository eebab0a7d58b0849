import type { QueuesModule } from '../../modules/queues/module.ts';
import { nodeTimers } from '../../node/node-time.ts';
import { sleep } from '../../std/sleep.ts';
import type { TestBrokers } from './test-brokers.ts';

/** A group that starts jobs all the time always has something to report. */
const REPORT_POLLS = { count: 100, intervalMs: 10 };

/** Makes the attempts that count against rate limits older by the skipped time. */
export async function skipRateLimits(brokers: TestBrokers, byMs: number): Promise<void> {
  const queues = brokers
    .majority()
    .map(({ modules }) => modules.find((each): each is QueuesModule => 'shares' in each)!);
  // A start that its coordinator heard of only after the skip would count for a whole interval.
  for (let polls = 0; polls < REPORT_POLLS.count && queues.some(({ shares }) => shares.permits.hasNews); polls++)
    await sleep(nodeTimers, REPORT_POLLS.intervalMs);
  await Promise.all(queues.map(({ ledgers }) => ledgers.age(byMs)));
  for (const { shares } of queues) shares.permits.nudgeAll();
}
