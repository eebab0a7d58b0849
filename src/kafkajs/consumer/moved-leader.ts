/**
 * The bug: when one broker fails, all fetchers stop and back off. When a leader moves, one fetcher rejoins the group
 * while the others go on. That rejects their commits, and skips records in partitions that have no commit yet.
 */
import { entryOf } from '../../std/entry-of.ts';
import type { KafkajsError, RetrySettings } from '../internals.ts';
import { wrap } from '../wrap.ts';
import { isOneOf, isTimeout, isUnreachable, withoutClientRetries } from './errors.ts';
import type { Runner } from './internals.ts';
import type { Coordinator } from './moved-coordinator.ts';
import { QuickRetries } from './quick-retries.ts';

const MOVED = ['NOT_LEADER_FOR_PARTITION', 'LEADER_NOT_AVAILABLE', 'FENCED_LEADER_EPOCH', 'UNKNOWN_LEADER_EPOCH'];

export function repairMovedLeader(runner: Runner, coordinator: Coordinator, retry: RetrySettings): void {
  const group = runner.consumerGroup;
  const retriesByNode = new Map<string, QuickRetries>();
  const recoverAsUsual = group.recoverFromFetch.bind(group);

  async function recover(error: KafkajsError, retries: QuickRetries): Promise<void> {
    const hasMoved = isOneOf(error, MOVED);
    const isFailover = hasMoved || isUnreachable(error) || isTimeout(error);
    if (!isFailover || !(await retries.waitForNext())) return recoverAsUsual(error);
    if (!runner.running) return;
    if (hasMoved) {
      // Flotilla also sends this error until a new coordinator has heard from the member.
      coordinator.forget();
      group.lastRequest = 0;
    }
    await group.cluster.refreshMetadata().catch((failure: unknown) => {
      if (!isUnreachable(withoutClientRetries(failure))) throw failure;
    });
  }

  // This method is not told which fetcher has failed.
  group.recoverFromFetch = (error): Promise<void> => Promise.reject(error);
  wrap(group, 'fetch', async (fetch, nodeId) => {
    try {
      const batches = await fetch(nodeId);
      retriesByNode.delete(nodeId);
      return batches;
    } catch (error) {
      const retries = entryOf(retriesByNode, nodeId, () => new QuickRetries(retry));
      await recover(withoutClientRetries(error), retries);
      return [];
    }
  });
}
