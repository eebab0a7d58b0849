import type { FetchResponse } from '../../../kafka-protocol/messages/fetch.ts';
import type { FetchTarget } from './fetch-target.ts';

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
