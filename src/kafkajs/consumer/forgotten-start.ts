/**
 * The bug: a group that starts at the end of a partition stores no offset until it has handled a batch. After a crash or
 * a rebalance it starts at the new end, and skips the records in between. Here the start is committed before any fetch.
 */

import type { Admin } from 'kafkajs';
import { wrap } from '../wrap.ts';
import type { OffsetManager, Runner } from './internals.ts';

/** The metadata of such a commit. */
const START = 'flotilla:start';

/** Applications take the offset -1 to mean that their group is new, and then seek. */
export function hideCommittedStarts(admin: Admin): void {
  wrap(admin, 'fetchOffsets', async (fetch, options) => {
    const topics = await fetch(options);
    for (const entry of topics.flatMap(({ partitions }) => partitions)) {
      if (entry.metadata !== START) continue;
      entry.metadata = null;
      if (!options.resolveOffsets) entry.offset = '-1';
    }
    return topics;
  });
}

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
    const topics = starts
      .filter(({ topic }) => fromEnd.has(topic))
      .map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map((start) => ({ ...start, metadata: START })),
      }));
    if (topics.length > 0)
      await coordinator.offsetCommit({ groupId: group.groupId, memberId, groupGenerationId: generationId, topics });
    return starts;
  });
}
