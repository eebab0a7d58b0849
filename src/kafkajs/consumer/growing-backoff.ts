/** The bug: only a rebalance resets the retries. Errors that are days apart double the backoff, and the sixth is a crash. */
import type { Batch } from 'kafkajs';
import { wrap } from '../wrap.ts';
import type { Runner } from './internals.ts';

const keyOf = ({ topic, partition }: Batch): string => `${topic}/${partition}`;

/** A success is a whole round of every fetcher, so that an error that always returns still ends in a crash. */
export function repairGrowingBackoff(runner: Runner): void {
  const group = runner.consumerGroup;
  const fetchesByNode = new Map<string, number>();
  /** The batches that have failed, until the consumer gets past them. They may be paused, or left out of a fetch. */
  const failed = new Map<string, Pick<Batch, 'topic' | 'partition'> & { readonly position: string }>();
  let hasSucceeded = false;
  let postponed: { readonly error: unknown } | undefined;

  function positionOf({ topic, partition }: Pick<Batch, 'topic' | 'partition'>): string {
    return `${group.offsetManager.resolvedOffsets[topic]?.[partition]}`;
  }

  wrap(runner, 'handleBatch', (handle, batch) =>
    handle(batch).catch((error: unknown) => {
      const position = positionOf(batch);
      const isUnfinished = !batch.isEmpty() && Number(position) <= Number(batch.lastOffset());
      if (isUnfinished) failed.set(keyOf(batch), { topic: batch.topic, partition: batch.partition, position });
      throw error;
    }),
  );
  wrap(runner, 'fetch', (fetch, nodeId) => {
    fetchesByNode.set(nodeId, (fetchesByNode.get(nodeId) ?? 0) + 1);
    for (const [key, batch] of failed) if (positionOf(batch) !== batch.position) failed.delete(key);
    hasSucceeded ||= failed.size === 0 && group.cluster.getNodeIds().every((id) => (fetchesByNode.get(id) ?? 0) > 1);
    return fetch(nodeId);
  });
  // When this resolves, the runner calls it again with fresh retries. The error then counts as the first.
  wrap(runner.fetchManager, 'start', async (start) => {
    const due = postponed;
    postponed = undefined;
    if (due) throw due.error;
    fetchesByNode.clear();
    hasSucceeded = false;
    await start().catch((error: unknown) => {
      if (!hasSucceeded || !runner.running) throw error;
      postponed = { error };
    });
  });
}
