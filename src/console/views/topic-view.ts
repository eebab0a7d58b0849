import { nameOf } from '../../client/topic-partition.ts';
import { groupRows } from './groups-view.ts';
import { requireTopic, slowestReaders, topicFacts } from './topics-view.ts';
import type { ViewContext } from './view.ts';
import { writing } from './writing.ts';

export function topicView(context: ViewContext) {
  const { query, storage, held, history } = context;
  const topic = requireTopic(context, query.name);
  const readers = slowestReaders(history, nameOf);
  return {
    ...topicFacts(topic, context),
    isMirror: held.topics.has(topic.name),
    storageAtMs: storage.atMs,
    writing: writing(context, topic.name),
    readers: groupRows(history, topic.name),
    partitions: topic.partitions.map((each) => ({
      ...each,
      start: each.end && (storage.starts.get(nameOf(each)) ?? undefined),
      bytes: storage.sizes.get(nameOf(each)),
      reader: readers.get(nameOf(each)),
    })),
  };
}
