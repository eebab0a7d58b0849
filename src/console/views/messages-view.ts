import { sum } from '../sum.ts';
import type { Topic } from '../watch/poll.ts';
import { requireTopic } from './topics-view.ts';
import type { ViewContext } from './view.ts';

export function messagesView(context: ViewContext) {
  const { query, look, history } = context;
  const written = ({ partitions }: Topic): number => sum(partitions, ({ end }) => end);
  const topic =
    query.topic === undefined || look.topics.size === 0
      ? [...look.topics.values()].sort((a, b) => written(b) - written(a))[0]
      : requireTopic(context, query.topic);
  return {
    topics: [...look.topics.keys()],
    topic: topic?.name,
    partitionCount: topic?.partitions.length ?? 0,
    /** The records at which groups are stuck or have stopped. */
    stops: [...history.groups].flatMap(([group, { stops }]) =>
      stops
        .filter((each) => each.topic === topic?.name)
        .map(({ partition, next, isStuck }) => ({ group, partition, offset: next, isStuck, others: stops.length - 1 })),
    ),
  };
}
