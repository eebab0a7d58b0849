import { hasAt } from '../migrations/earlier-levels.ts';
import type { MetadataImage, TopicImage } from './metadata-image.ts';
import type { MetadataState } from './metadata-state.ts';

/** Internal topics are left out, because their coordinators trim them. */
export function withRetentionPaused(
  state: MetadataState,
  names: Iterable<string> = state.topics.keys(),
): MetadataState {
  if (!hasAt(state.featureLevel, 'topicFlags')) return state;
  const topics = [...names].flatMap((name) => state.topics.get(name) ?? []).filter(({ isInternal }) => !isInternal);
  return state.with({
    topics: state.topics.withChanges(topics.map((topic) => [topic.name, { ...topic, isRetentionPaused: true }])),
  });
}

export function pausedTopics({ topics }: Pick<MetadataImage, 'topics'>): TopicImage[] {
  const paused = [...topics.values()].filter(({ isRetentionPaused }) => isRetentionPaused);
  return paused.sort((some, other) => (some.name < other.name ? -1 : 1));
}
