/** The bug: the retry of a commit overwrites the commits that were made after it. Here it repeats the newest offset. */

import { wrap } from '../wrap.ts';
import type { Offsets, PartitionOffset, Runner } from './internals.ts';
import type { Coordinator } from './moved-coordinator.ts';

export function repairCommitOrder(runner: Runner, coordinator: Coordinator): void {
  const newest = new Map<string, PartitionOffset>();
  /** The calls of `commitOffsets()`, which reach the coordinator again with each of kafkajs's retries. */
  const noted = new WeakSet<Offsets['topics']>();
  let previous: Promise<unknown> | undefined;

  function note({ topics }: Offsets): void {
    if (noted.has(topics)) return;
    for (const { topic, partitions } of topics) {
      for (const offset of partitions) newest.set(`${topic}/${offset.partition}`, offset);
    }
  }

  function updated(request: Offsets): Offsets {
    const topics = request.topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition }) => newest.get(`${topic}/${partition}`)!),
    }));
    return { ...request, topics };
  }

  wrap(runner, 'commitOffsets', (commit, offsets) => {
    note(offsets);
    noted.add(offsets.topics);
    return commit(offsets);
  });
  coordinator.standIn.offsetCommit = (request): Promise<unknown> => {
    note(request as Offsets);
    const response = coordinator.call('offsetCommit', (broker) => broker.offsetCommit(updated(request as Offsets)));
    // kafkajs remembers the commit that resolves last, which could undo a seek.
    previous = Promise.allSettled([previous, response]).then(() => response);
    return previous;
  };
}
