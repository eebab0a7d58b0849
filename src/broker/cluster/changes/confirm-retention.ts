import { OK, type Outcome } from '../controller/change-outcomes.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';

/** An operator lets these topics' configs delete records again. */
export interface ConfirmRetention {
  readonly kind: 'confirmRetention';
  readonly topicIds: readonly string[];
}

export const confirmRetention: CommandDefinition<ConfirmRetention> & ChangeDefinition<ConfirmRetention, Outcome> = {
  kind: 'confirmRetention',
  code: 51,
  write: (writer, { topicIds }) => writeList(writer, topicIds, (topicId) => writer.uuid(topicId)),
  read: (reader) => ({ topicIds: readList(reader, () => reader.uuid()) }),
  plan({ state }, change) {
    const topicIds = change.topicIds.filter((topicId) => state.topicById(topicId)?.isRetentionPaused);
    return { command: topicIds.length === 0 ? undefined : { ...change, topicIds }, finish: () => OK };
  },
  apply(state, { topicIds }) {
    const confirmed = topicIds.flatMap((topicId) => state.topicById(topicId) ?? []);
    const topics = state.topics.withChanges(confirmed.map(({ isRetentionPaused: _, ...topic }) => [topic.name, topic]));
    return { state: state.with({ topics }), result: DONE };
  },
};
