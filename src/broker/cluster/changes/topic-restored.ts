import type { Outcome } from '../controller/change-outcomes.ts';
import { OK } from '../controller/change-outcomes.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';

/** The topic is fully restored or deleted, so it no longer holds data in the backup. */
export interface TopicRestored {
  readonly kind: 'topicRestored';
  readonly topicId: string;
}

export const topicRestored: CommandDefinition<TopicRestored> & ChangeDefinition<TopicRestored, Outcome> = {
  kind: 'topicRestored',
  code: 17,
  write: (writer, { topicId }) => writer.uuid(topicId),
  read: (reader) => ({ topicId: reader.uuid() }),
  plan: ({ state }, change) => ({
    command: state.restoredTopics.get(change.topicId)?.isComplete === false ? change : undefined,
    finish: () => OK,
  }),
  apply(state, { topicId }) {
    const topic = state.restoredTopics.get(topicId);
    const isThere = topic !== undefined && state.topicNames.has(topicId);
    const restoredTopics = state.restoredTopics.withChanges(
      isThere ? [[topicId, { ...topic, isComplete: true }]] : [],
      isThere ? [] : [topicId],
    );
    return { state: state.with({ restoredTopics }), result: DONE };
  },
};
