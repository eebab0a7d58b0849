/**
 * The bug: a commit that races with its own consumer's rejoin is rejected, although the consumer keeps the partition.
 * And one that is retried after a rejoin is accepted, although the consumer has lost the partition.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { protocolError } from '../exchange.ts';
import type { Load } from '../internals.ts';
import { wrap } from '../wrap.ts';
import { needsRejoin } from './errors.ts';
import type { ConsumerGroup, OffsetManager, Offsets, Runner } from './internals.ts';

export function repairCommitDuringRejoin(runner: Runner, load: Load): void {
  const group: ConsumerGroup = runner.consumerGroup;
  /** The generation in which `commitOffsets()` was called. */
  const origins = new WeakMap<Offsets, OffsetManager>();
  let joining: Promise<void> | undefined;

  wrap(group, 'joinAndSync', (join) => {
    joining ??= join().finally(() => {
      joining = undefined;
    });
    return joining;
  });
  wrap(runner, 'commitOffsets', (commit, offsets) => {
    origins.set(offsets, group.offsetManager);
    return commit(offsets);
  });
  wrap(group, 'commitOffsets', async (commit, offsets) => {
    const origin = offsets && origins.get(offsets);
    if (!origin) return commit(offsets);
    for (
      let used = group.offsetManager;
      used === origin || hasKept(offsets, origin, used);
      used = group.offsetManager
    ) {
      try {
        return await commit(offsets);
      } catch (error) {
        if (!needsRejoin(error)) throw error;
        await Promise.allSettled([joining]);
        if (group.offsetManager === used) throw error;
      }
    }
    throw protocolError(load, ErrorCode.ILLEGAL_GENERATION);
  });
}

/** In a generation between the two, another member may have had the partitions and committed later offsets. */
function hasKept({ topics }: Offsets, before: OffsetManager, after: OffsetManager): boolean {
  const hasAll = ({ memberAssignment }: OffsetManager): boolean =>
    topics.every(({ topic, partitions }) =>
      partitions.every(({ partition }) => memberAssignment[topic]?.includes(Number(partition))),
    );
  const isNext = after.memberId === before.memberId && after.generationId <= before.generationId + 1;
  return isNext && hasAll(before) && hasAll(after);
}
