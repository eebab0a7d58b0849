import type { FetchRequest, FetchResponse } from '../../../kafka-protocol/messages/fetch.ts';
import type { FetchTarget, TargetResolver } from './fetch-target.ts';

export type TopicResponse = FetchResponse['responses'][number];
export type PartitionResponse = TopicResponse['partitions'][number];

export interface ScopeWatcher {
  /** The log of the target at this position changed, or the target was just added. */
  changed(position: number): void;
  /** No more changes will be reported. */
  ended(): void;
}

/** The partitions that one Fetch request looks at. */
export interface FetchScope {
  /** 0 without a session. */
  readonly sessionId: number;
  /** Can grow while it is watched. */
  readonly targets: readonly FetchTarget[];
  /** Reading begins at this target, modulo their number. */
  readonly rotation: number;
  /** Nothing can ever arrive. */
  readonly isEmpty: boolean;
  /** Returns the function that stops watching. */
  watch(watcher: ScopeWatcher): () => void;
  /** Takes the result of each target, in their order. Call it once. */
  toTopics(answers: PartitionResponse[]): TopicResponse[];
}

/** The scope of a request without a session: every partition that it names. */
export function fullScope({ topics }: FetchRequest, resolver: TargetResolver, rotation: number): FetchScope {
  const targets: FetchTarget[] = [];
  for (const named of topics) {
    const topic = resolver.topic(named);
    for (const wanted of named.partitions) targets.push(resolver.partition(topic, wanted));
  }
  return {
    sessionId: 0,
    targets,
    rotation,
    isEmpty: targets.length === 0,
    watch(watcher) {
      const unsubscribe = targets.map(({ log }, position) => log?.onChange(() => watcher.changed(position)));
      return () => {
        for (const stop of unsubscribe) stop?.();
      };
    },
    toTopics(answers) {
      let end = 0;
      return topics.map(({ topic, topicId, partitions: { length } }) => {
        end += length;
        return { topic, topicId, partitions: answers.slice(end - length, end) };
      });
    },
  };
}
