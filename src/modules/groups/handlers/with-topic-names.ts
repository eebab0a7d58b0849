import type { GroupCoordinator } from '../group-coordinator.ts';

/** From version 10, OffsetCommit and OffsetFetch name topics by id. */
export const TOPIC_IDS_SINCE_VERSION = 10;

/** Fills in the name of each topic. It is empty for an id that the controller does not know either. */
export async function withTopicNames<Topic extends { readonly topicId: string; readonly name: string }>(
  topics: readonly Topic[],
  coordinator: Pick<GroupCoordinator, 'topicNameOf' | 'refreshTopics'>,
): Promise<Topic[] | undefined> {
  const isKnown = topics.every(({ topicId }) => coordinator.topicNameOf(topicId) !== undefined);
  if (!isKnown && !(await coordinator.refreshTopics())) return undefined;
  return topics.map((topic) => ({ ...topic, name: coordinator.topicNameOf(topic.topicId) ?? '' }));
}
