import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { countBy } from '../../../std/count-by.ts';
import { CLUSTER, TOPIC } from '../../security/rights.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { itemOutcomes, notAllowed, OK, refuse } from '../controller/change-outcomes.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import type { DeletionMarker } from '../metadata/metadata-image.ts';
import { DELETED_TOPICS_MAX, type MetadataState } from '../metadata/metadata-state.ts';
import type { ItemOutcome } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { deletionMarkersOf, withDeletionMarkers } from './deletion-markers.ts';

export interface DeleteTopics {
  readonly kind: 'deleteTopics';
  readonly topicIds: readonly string[];
}

export const deleteTopics: CommandDefinition<DeleteTopics> & ChangeDefinition<DeleteTopics, readonly Outcome[]> = {
  kind: 'deleteTopics',
  code: 3,
  write: (writer, { topicIds }) => writeList(writer, topicIds, (topicId) => writer.uuid(topicId)),
  read: (reader) => ({ topicIds: readList(reader, () => reader.uuid()) }),
  plan(context, change) {
    const { state } = context;
    const timesNamed = countBy(change.topicIds, (topicId) => topicId);
    const refusals = change.topicIds.map((topicId): Outcome | undefined => {
      const topic = state.topicById(topicId);
      if ((timesNamed.get(topicId) ?? 0) > 1) {
        return refuse(ErrorCode.INVALID_REQUEST, `Topic ${topic?.name ?? topicId} is in the request more than once`);
      }
      if (topic === undefined)
        return context.isRepeat ? OK : refuse(ErrorCode.UNKNOWN_TOPIC_ID, 'The topic id does not exist.');
      if (!context.isAllowed(TOPIC.delete, topic.name) && !context.isAllowed(CLUSTER.delete))
        return notAllowed(TOPIC.delete);
      if (!context.allowsTopicDeletion)
        return refuse(ErrorCode.TOPIC_DELETION_DISABLED, 'delete.topic.enable is false');
      if (!topic.isInternal) return undefined;
      return refuse(
        ErrorCode.INVALID_TOPIC_EXCEPTION,
        `Topic ${topic.name} is internal: it holds the state of groups or transactions`,
      );
    });
    const topicIds = change.topicIds.filter((_, index) => refusals[index] === undefined);
    return {
      command: topicIds.length === 0 ? undefined : { kind: 'deleteTopics', topicIds },
      finish(applied) {
        const outcomes = [...itemOutcomes(applied)];
        return refusals.map((refusal) => {
          if (refusal !== undefined) return refusal;
          return outcomes.shift() === 'done' ? OK : refuse(ErrorCode.UNKNOWN_TOPIC_ID, 'The topic id does not exist.');
        });
      },
    };
  },
  apply(state, { topicIds }) {
    const names = new Map<string, string>();
    const buried: DeletionMarker[] = [];
    const outcomes = topicIds.map((topicId): ItemOutcome => {
      const topic = state.topicById(topicId);
      if (topic === undefined || names.has(topicId)) return 'unknownTopic';
      names.set(topicId, topic.name);
      for (const partition of topic.partitions) {
        buried.push(...deletionMarkersOf(state, partition, [...partition.replicas, ...partition.removing]));
      }
      return 'done';
    });
    return {
      state: state.with({
        topics: state.topics.withChanges([], names.values()),
        topicNames: state.topicNames.withChanges([], names.keys()),
        deletedTopicIds: [...state.deletedTopicIds, ...names.keys()].slice(-DELETED_TOPICS_MAX),
        deletionMarkers: withDeletionMarkers(state, buried),
        restoredTopics: state.restoredTopics.withChanges([], [...names.keys()].filter(isForgotten(state))),
      }),
      result: { kind: 'items', outcomes },
    };
  },
};

/** An incomplete restore stays on record until its hold on the backup is released. */
function isForgotten({ restoredTopics }: MetadataState): (topicId: string) => boolean {
  return (topicId) => restoredTopics.get(topicId)?.isComplete === true;
}
