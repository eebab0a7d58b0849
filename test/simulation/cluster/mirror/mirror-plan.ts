/** The settings that a seed draws for a topic and a group that are mirrored from another cluster. */
import type { ClusterPlan } from '../cluster-plan.ts';
import type { Draw } from '../draw.ts';

export const MIRRORED = 'mirrored';
export const MIRRORED_GROUP = 'moving';
export const SOURCE_TOPIC_ID = 'c291cmNlLXRvcGljLWlkLg';

export interface MirrorPlan {
  readonly seed: number;
  /** The source's partitions begin at offsets up to about this. */
  readonly startMax: number;
  /** The source's configs. Under `short`, the target's own retention would delete almost everything. */
  readonly policy: 'keep' | 'short' | 'compact';
  /** Undefined: it still follows at the end. */
  readonly promotesAfterMs: number | undefined;
}

/** What else goes on in the target. */
export type Surroundings = Pick<ClusterPlan, 'faults'> &
  Partial<Pick<ClusterPlan, 'lake' | 'tier' | 'backup' | 'queues'>>;

export function drawMirror(draw: Draw, has: { hasQueues: boolean; hasTier: boolean }): MirrorPlan {
  return {
    seed: draw('mirror.seed').uint32(),
    // The oracle of share groups visits every offset.
    startMax: has.hasQueues ? 300 : draw('mirror.startMax').pick([300, 2 ** 33]),
    policy: draw('mirror.policy').pick(has.hasTier ? ['keep', 'short'] : ['keep', 'short', 'compact']),
    promotesAfterMs: draw('mirror.promotesAfterMs').pick([undefined, 1_500, 2_500, 6_000]),
  };
}

export function sourceConfigsOf({ policy }: MirrorPlan): Readonly<Record<string, string>> {
  return {
    'segment.bytes': '2000',
    'retention.ms': '-1',
    ...(policy === 'short' && { 'retention.ms': '500', 'retention.bytes': '2000' }),
    ...(policy === 'compact' && {
      'cleanup.policy': 'compact',
      'min.cleanable.dirty.ratio': '0.1',
      'max.compaction.lag.ms': '1000',
      'delete.retention.ms': '300',
    }),
  };
}
