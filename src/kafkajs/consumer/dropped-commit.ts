/**
 * The bug: once a stop has begun, `commitOffsets()` resolves without committing. The stop waits for running handlers, so
 * each graceful shutdown repeats their records.
 */

import { wrap } from '../wrap.ts';
import type { Offsets, Runner } from './internals.ts';

export function repairDroppedCommit(runner: Runner): void {
  const group = runner.consumerGroup;
  const committed = new WeakSet<Offsets>();
  wrap(group, 'commitOffsets', async (commit, offsets) => {
    await commit(offsets);
    if (offsets) committed.add(offsets);
  });
  wrap(runner, 'commitOffsets', async (commit, offsets) => {
    await commit(offsets);
    if (runner.consuming && !committed.has(offsets)) await group.commitOffsets(offsets);
  });
}
