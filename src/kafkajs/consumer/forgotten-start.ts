/**
 * The bug: a group that starts at the end of a partition stores no offset until it has handled a batch. After a crash or
 * a rebalance it starts at the new end, and skips the records in between. Here the start is committed before any fetch.
 */
import type { OffsetManager, Runner } from './internals.ts';
import { wrap } from './wrap.ts';

export function repairForgottenStart({ autoCommit, consumerGroup: group }: Runner): void {
  if (!autoCommit) return;
  let lastTurn: Promise<void> | undefined;
  /** The generation that has found no committed offset. In a later one, another member may have committed. */
  let origin: OffsetManager;

  // The fetchers take turns, so that a start overwrites neither a seek nor an earlier start.
  wrap(group, 'seekOffsets', (seek, partitions) => {
    const work = (): Promise<void> => {
      origin = group.offsetManager;
      return seek(partitions);
    };
    const turn = (lastTurn?.then(work) ?? work()).finally(() => {
      if (lastTurn === turn) lastTurn = undefined;
    });
    lastTurn = turn;
    return turn;
  });
  // kafkajs calls this for the partitions that have no committed offset.
  wrap(group.cluster, 'fetchTopicsOffset', async (findStarts, wanted) => {
    const { coordinator, generationId, memberId } = origin;
    const starts = await findStarts(wanted);
    const fromEnd = new Set(wanted.flatMap(({ topic, fromBeginning }) => (fromBeginning ? [] : topic)));
    const topics = starts.filter(({ topic }) => fromEnd.has(topic));
    if (topics.length > 0)
      await coordinator.offsetCommit({ groupId: group.groupId, memberId, groupGenerationId: generationId, topics });
    return starts;
  });
}
