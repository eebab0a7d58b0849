import type { FetchRequest } from '../../../kafka-protocol/messages/fetch.ts';
import type { FetchScope, PartitionResponse, ScopeWatcher, TopicResponse } from './fetch-scope.ts';
import type { FetchTarget, TargetResolver } from './fetch-target.ts';

/** The scope of a request without a session: every partition that it names. */
export class FullScope implements FetchScope {
  readonly sessionId = 0;
  readonly targets: FetchTarget[] = [];
  readonly rotation: number;
  readonly #topics: FetchRequest['topics'];

  constructor({ topics }: FetchRequest, resolver: TargetResolver, rotation: number) {
    this.#topics = topics;
    this.rotation = rotation;
    for (const named of topics) {
      const topic = resolver.topic(named);
      for (const wanted of named.partitions) this.targets.push(resolver.partition(topic, wanted));
    }
  }

  get isEmpty(): boolean {
    return this.targets.length === 0;
  }

  watch(watcher: ScopeWatcher): () => void {
    const unsubscribe = this.targets.map(({ log }, position) => log?.onChange(() => watcher.changed(position)));
    return () => {
      for (const stop of unsubscribe) stop?.();
    };
  }

  toTopics(answers: PartitionResponse[]): TopicResponse[] {
    const responses: TopicResponse[] = [];
    let position = 0;
    for (const { topic, topicId, partitions } of this.#topics) {
      responses.push({ topic, topicId, partitions: answers.slice(position, position + partitions.length) });
      position += partitions.length;
    }
    return responses;
  }
}
