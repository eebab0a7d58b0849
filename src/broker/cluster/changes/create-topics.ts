import { ZERO_UUID } from '../../../kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { countBy } from '../../../std/count-by.ts';
import { CLUSTER, TOPIC } from '../../security/rights.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { itemOutcomes, notAllowed, OK, refuse, toOutcome } from '../controller/change-outcomes.ts';
import type { NewTopic, NewTopicOutcome } from '../controller/change-requests.ts';
import { readConfigs, sortedConfigs, writeConfigs } from '../metadata/config-entries.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import type { TopicImage } from '../metadata/metadata-image.ts';
import { hasAt } from '../migrations/earlier-levels.ts';
import { loadOf } from '../placement/placement.ts';
import type { ItemOutcome } from './applied.ts';
import { awaitsRestore, RESTORE_AWAITED } from './awaits-restore.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { MetadataRoom } from './metadata-room.ts';
import { newPlacements } from './new-placements.ts';
import { readPartitionBrokers, writePartitionBrokers } from './partition-brokers.ts';
import { assignmentRefusal, type NamedTopic, type PlacedTopic, placeTopic } from './place-topic.ts';
import { PARTITIONS_PER_REQUEST_MAX } from './placement-refusals.ts';
import type { PlanContext } from './plan.ts';
import { CollisionCheck, topicNameRefusal } from './topic-name-refusal.ts';

export interface CreateTopics {
  readonly kind: 'createTopics';
  readonly topics: readonly PlacedTopic[];
}

export interface CreateTopicsChange {
  readonly kind: 'createTopics';
  readonly topics: readonly NamedTopic[];
  readonly validateOnly: boolean;
  /** Requested by a broker, which may create internal topics. */
  readonly isInternal: boolean;
}

export const createTopics: CommandDefinition<CreateTopics> &
  ChangeDefinition<CreateTopicsChange, readonly NewTopicOutcome[], CreateTopics> = {
  kind: 'createTopics',
  code: 2,
  write(writer, { topics }) {
    writeList(writer, topics, (topic) => {
      writer.compactString(topic.name);
      writer.uuid(topic.topicId);
      writer.bool(topic.isInternal);
      writePartitionBrokers(writer, topic.partitions);
      writeConfigs(writer, topic.configs);
    });
  },
  read: (reader) => ({
    topics: readList(reader, () => ({
      name: reader.compactString(),
      topicId: reader.uuid(),
      isInternal: reader.bool(),
      partitions: readPartitionBrokers(reader),
      configs: readConfigs(reader),
    })),
  }),
  plan(context, change) {
    const planned: PlacedTopic[] = [];
    const answers: ({ kind: 'final'; outcome: NewTopicOutcome } | { kind: 'planned'; topic: PlacedTopic })[] = [];
    const load = loadOf(context.state);
    const collisions = new CollisionCheck(context.state);
    const budget = { partitionsLeft: PARTITIONS_PER_REQUEST_MAX };
    const room = new MetadataRoom(context);
    const timesNamed = countBy(change.topics, (topic) => topic.name);
    for (const topic of change.topics) {
      const existing = context.state.topics.get(topic.name);
      if (context.isRepeat && existing?.topicId === topic.topicId) {
        answers.push({ kind: 'final', outcome: createdOutcome(existing) });
        continue;
      }
      if (context.isRepeat && context.state.deletedTopicIds.includes(topic.topicId)) {
        // An earlier attempt created the topic and it was deleted since. Do not recreate it.
        const { name, topicId, partitionCount, replicationFactor } = topic;
        answers.push({ kind: 'final', outcome: { ...OK, name, topicId, partitionCount, replicationFactor } });
        continue;
      }
      const refusal =
        (timesNamed.get(topic.name) ?? 0) > 1
          ? refuse(ErrorCode.INVALID_REQUEST, `Topic ${topic.name} is in the request more than once`)
          : (creationRefusal(context, topic.name) ??
            restoreRefusal(context) ??
            topicNameRefusal(context, topic.name, change.isInternal, collisions) ??
            assignmentRefusal(context.state, topic));
      const placed = refusal ?? placeTopic(context, topic, load, budget);
      if ('errorCode' in placed) {
        answers.push({ kind: 'final', outcome: refusedTopic(topic, placed) });
        continue;
      }
      const excess = room.takeTopic(placed);
      if (excess !== undefined) {
        answers.push({ kind: 'final', outcome: refusedTopic(topic, excess) });
        continue;
      }
      planned.push(placed);
      answers.push({ kind: 'planned', topic: placed });
    }
    const nothing = change.validateOnly || planned.length === 0;
    return {
      command: nothing ? undefined : { kind: 'createTopics', topics: planned },
      finish(applied) {
        const outcomes = applied === undefined ? planned.map((): ItemOutcome => 'done') : [...itemOutcomes(applied)];
        return answers.map((answer) => {
          if (answer.kind === 'final') return answer.outcome;
          const { topic } = answer;
          const outcome = toOutcome(outcomes.shift() ?? 'conflict');
          const ok = outcome.errorCode === ErrorCode.NONE;
          return {
            ...outcome,
            name: topic.name,
            topicId: ok && !change.validateOnly ? topic.topicId : ZERO_UUID,
            partitionCount: ok ? topic.partitions.length : -1,
            replicationFactor: ok ? (topic.partitions[0]?.length ?? -1) : -1,
          };
        });
      },
    };
  },
  apply(state, { topics }) {
    const outcomes: ItemOutcome[] = [];
    const created = new Map<string, TopicImage>();
    const ids = new Map<string, string>();
    let counters = state;
    const deleted = new Set(state.deletedTopicIds);
    for (const topic of topics) {
      if (state.topics.has(topic.name) || created.has(topic.name)) {
        outcomes.push('topicExists');
        continue;
      }
      if (state.topicNames.has(topic.topicId) || ids.has(topic.topicId) || deleted.has(topic.topicId)) {
        outcomes.push('conflict');
        continue;
      }
      const placed = newPlacements(counters, 0, topic.partitions);
      if (placed === undefined) {
        outcomes.push('unknownBroker');
        continue;
      }
      counters = counters.with({ nextGroupId: placed.nextGroupId, nextReplicaId: placed.nextReplicaId });
      created.set(topic.name, {
        name: topic.name,
        topicId: topic.topicId,
        isInternal: topic.isInternal,
        partitions: placed.placements,
        configs: sortedConfigs(topic.configs),
        ...(hasAt(state.featureLevel, 'topicFlags') && { expiresFutureTimestamps: true }),
      });
      ids.set(topic.topicId, topic.name);
      outcomes.push('done');
    }
    return {
      state: counters.with({
        topics: state.topics.withChanges(created),
        topicNames: state.topicNames.withChanges(ids),
      }),
      result: { kind: 'items', outcomes },
    };
  },
};

function creationRefusal(context: PlanContext, name: string): Outcome | undefined {
  if (context.isAllowed(CLUSTER.create) || context.isAllowed(TOPIC.create, name)) return undefined;
  return notAllowed(TOPIC.create);
}

function createdOutcome(topic: TopicImage): NewTopicOutcome {
  return {
    ...OK,
    name: topic.name,
    topicId: topic.topicId,
    partitionCount: topic.partitions.length,
    replicationFactor: topic.partitions[0]?.replicas.length ?? -1,
  };
}

function refusedTopic(topic: NewTopic, outcome: Outcome): NewTopicOutcome {
  return { ...outcome, name: topic.name, topicId: ZERO_UUID, partitionCount: -1, replicationFactor: -1 };
}

function restoreRefusal(context: PlanContext): Outcome | undefined {
  return awaitsRestore(context) ? refuse(ErrorCode.POLICY_VIOLATION, RESTORE_AWAITED) : undefined;
}
