/**
 * The bug: a consumer that crashes in an outage cannot leave its group, and restarts as a new member. The group then
 * waits for the old member's session to expire.
 */

import { wrap } from '../wrap.ts';
import type { ConsumerGroup, Runner } from './internals.ts';

/** Returns the repair for each of the consumer's runners. */
export function repairLostMemberId(): (runner: Runner) => void {
  let crashed: ConsumerGroup | undefined;
  return (runner) => {
    runner.consumerGroup.memberId = crashed?.memberId ?? null;
    crashed = undefined;
    wrap(runner, 'onCrash', async (crash, error) => {
      await crash(error);
      crashed = runner.consumerGroup;
    });
  };
}
