/** Lets retention keep expired jobs and open dead letters, within the broker's limit. */
import type { Holder } from '../../../broker/limits/holders.ts';
import { LimitMeter } from '../../../broker/limits/limit-meter.ts';
import type { BrokerCore } from '../../../broker/module.ts';
import { RetentionHold } from '../../../broker/partition/retention-hold.ts';
import type { JobKeeper } from '../../../broker/partition/shares/job-retention.ts';
import { KEPT_JOBS } from './hold-limits.ts';
import { OpenLetters } from './open-letters.ts';

export function jobKeeper(core: BrokerCore): JobKeeper & { readonly limit: LimitMeter } {
  const { cluster, config, environment, isSpaceShort } = core;
  const bytesMax = config['group.share.retention.hold.bytes'];
  const letters = new OpenLetters(cluster);
  const hold = new RetentionHold({ bytesMax, isSpaceShort, onDecided: (hasGivenUp) => hasGivenUp && limit.evicted() });
  const limit: LimitMeter = new LimitMeter(KEPT_JOBS, environment.clock, () => ({
    used: hold.heldBytes,
    max: bytesMax,
    heaviest: () => heaviestTopic(hold),
  }));
  return {
    hold,
    limit,
    firstOpenLetter: (log, range) => letters.first(log, range),
    prepareLoss: (log, range) => letters.prepareLoss(log, range),
  };
}

function heaviestTopic({ held }: RetentionHold): Holder | undefined {
  const topics = Array.from(
    Map.groupBy([...held], ([{ topic }]) => topic),
    ([topic, own]) => ({ name: `topic ${topic}`, amount: own.reduce((sum, [, bytes]) => sum + bytes, 0) }),
  );
  return topics.sort((some, other) => other.amount - some.amount)[0];
}
