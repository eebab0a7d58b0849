/**
 * A restore or a recovery of the metadata can bring back configs that were changed later, and a restored topic gets
 * the defaults of other brokers. Only an operator knows whether these may delete records.
 */
import { LEVEL } from '../../../std/feature-level.ts';
import type { MetadataImage, TopicImage } from './metadata-image.ts';
import type { MetadataState } from './metadata-state.ts';

export function canPauseRetention({ featureLevel }: Pick<MetadataImage, 'featureLevel'>): boolean {
  return featureLevel >= LEVEL.retentionPause;
}

/** Internal topics are left out, because their coordinators trim them. */
export function withRetentionPaused(
  state: MetadataState,
  names: Iterable<string> = state.topics.keys(),
): MetadataState {
  if (!canPauseRetention(state)) return state;
  const topics = [...names].flatMap((name) => state.topics.get(name) ?? []).filter(({ isInternal }) => !isInternal);
  return state.with({
    topics: state.topics.withChanges(topics.map((topic) => [topic.name, { ...topic, isRetentionPaused: true }])),
  });
}

export function pausedTopics({ topics }: Pick<MetadataImage, 'topics'>): TopicImage[] {
  const paused = [...topics.values()].filter(({ isRetentionPaused }) => isRetentionPaused);
  return paused.sort((some, other) => (some.name < other.name ? -1 : 1));
}
