import { assert } from '../../../std/assert.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { itemOutcomes, OK, toOutcome } from '../controller/change-outcomes.ts';
import { withRetentionPaused } from '../metadata/paused-retention.ts';
import { readTopicSource, type TopicSource, writeTopicSource } from '../metadata/restored-topic.ts';
import { loadOf } from '../placement/placement.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { createTopics } from './create-topics.ts';
import { MetadataRoom } from './metadata-room.ts';
import { type NamedTopic, type PlacedTopic, placeTopic } from './place-topic.ts';
import { PARTITIONS_PER_REQUEST_MAX, restoredFactorRefusal } from './placement-refusals.ts';
import { CollisionCheck, topicNameRefusal } from './topic-name-refusal.ts';

/** Restores one topic from a backup into a running cluster. */
export interface RestoreTopic {
  readonly kind: 'restoreTopic';
  readonly topic: PlacedTopic;
  readonly source: TopicSource;
}

export interface RestoreTopicChange {
  readonly kind: 'restoreTopic';
  /** Has a new topic id, so that leftover state of the original topic does not apply to it. */
  readonly topic: NamedTopic;
  readonly source: TopicSource;
  readonly validateOnly: boolean;
}

export const restoreTopic: CommandDefinition<RestoreTopic> &
  ChangeDefinition<RestoreTopicChange, Outcome, RestoreTopic> = {
  kind: 'restoreTopic',
  code: 16,
  write(writer, { topic, source }) {
    createTopics.write(writer, { kind: 'createTopics', topics: [topic] });
    writeTopicSource(writer, source);
  },
  read(reader) {
    const [topic] = createTopics.read(reader).topics;
    assert(topic !== undefined, 'A restoreTopic command has no topic');
    return { topic, source: readTopicSource(reader) };
  },
  plan(context, { topic, source, validateOnly }) {
    const done = (outcome: Outcome) => ({ command: undefined, finish: () => outcome });
    const { state, isRepeat } = context;
    if (isRepeat && state.restoredTopics.has(topic.topicId)) return done(OK);
    const placed =
      topicNameRefusal(context, topic.name, false, new CollisionCheck(state)) ??
      restoredFactorRefusal(context, source.name, topic.replicationFactor) ??
      placeTopic(context, topic, loadOf(state), { partitionsLeft: PARTITIONS_PER_REQUEST_MAX });
    if ('errorCode' in placed) return done(placed);
    // Even a cluster above a limit can undo a deletion.
    const isReturning = source.origin.clusterId === state.clusterId && source.name === topic.name;
    const excess = isReturning ? undefined : new MetadataRoom(context).takeTopic(placed);
    if (excess !== undefined) return done(excess);
    if (validateOnly) return done(OK);
    return {
      command: { kind: 'restoreTopic', topic: placed, source },
      finish: (applied) => toOutcome(itemOutcomes(applied)[0]!),
    };
  },
  apply(state, { topic, source }) {
    const created = createTopics.apply(state, { kind: 'createTopics', topics: [topic] });
    if (itemOutcomes(created.result)[0] !== 'done') return created;
    const restoredTopics = state.restoredTopics.withChanges([[topic.topicId, { ...source, isComplete: false }]]);
    return { ...created, state: withRetentionPaused(created.state, [topic.name]).with({ restoredTopics }) };
  },
};
