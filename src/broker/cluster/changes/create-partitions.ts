import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { type BrokerId, brokerId } from '../../../std/brands.ts';
import { countBy } from '../../../std/count-by.ts';
import { TOPIC } from '../../security/rights.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { itemOutcomes, notAllowed, OK, refuse, toOutcome } from '../controller/change-outcomes.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import { hostsOf } from '../placement/hosts.ts';
import { loadOf, loadOfTopic, type PlacementLoad, placePartitions } from '../placement/placement.ts';
import type { ItemOutcome } from './applied.ts';
import { brokersForNew } from './brokers-for-new.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { MetadataRoom } from './metadata-room.ts';
import { newPlacements } from './new-placements.ts';
import { type PartitionBrokers, readPartitionBrokers, writePartitionBrokers } from './partition-brokers.ts';
import { brokersRefusal, PARTITIONS_PER_REQUEST_MAX, tooManyPartitions } from './placement-refusals.ts';
import type { PlanContext } from './plan.ts';

interface PlacedPartitions {
  readonly topicId: string;
  /** New partitions are numbered from here, which must be the topic's partition count. */
  readonly firstPartition: number;
  readonly partitions: PartitionBrokers;
}

export interface CreatePartitions {
  readonly kind: 'createPartitions';
  readonly topics: readonly PlacedPartitions[];
}

export interface NewPartitions {
  readonly name: string;
  /** The new total. */
  readonly count: number;
  readonly assignments: readonly (readonly number[])[] | null;
}

export interface CreatePartitionsChange {
  readonly kind: 'createPartitions';
  readonly topics: readonly NewPartitions[];
  readonly validateOnly: boolean;
}

export const createPartitions: CommandDefinition<CreatePartitions> &
  ChangeDefinition<CreatePartitionsChange, readonly Outcome[], CreatePartitions> = {
  kind: 'createPartitions',
  code: 4,
  write(writer, { topics }) {
    writeList(writer, topics, (topic) => {
      writer.uuid(topic.topicId);
      writer.uvarint(topic.firstPartition);
      writePartitionBrokers(writer, topic.partitions);
    });
  },
  read: (reader) => ({
    topics: readList(reader, () => ({
      topicId: reader.uuid(),
      firstPartition: reader.uvarint(),
      partitions: readPartitionBrokers(reader),
    })),
  }),
  plan(context, change) {
    const load = loadOf(context.state);
    const budget = { partitionsLeft: PARTITIONS_PER_REQUEST_MAX };
    const room = new MetadataRoom(context);
    const timesNamed = countBy(change.topics, (topic) => topic.name);
    const planned: PlacedPartitions[] = [];
    const refusals = change.topics.map((topic): Outcome | undefined => {
      if ((timesNamed.get(topic.name) ?? 0) > 1) {
        return refuse(ErrorCode.INVALID_REQUEST, `Topic ${topic.name} is in the request more than once`);
      }
      if (!context.isAllowed(TOPIC.alter, topic.name)) return notAllowed(TOPIC.alter);
      const placed = placeMorePartitions(context, topic, load, budget);
      if ('errorCode' in placed) return placed;
      const excess = room.takePartitions(placed.partitions);
      if (excess === undefined) planned.push(placed);
      return excess;
    });
    const nothing = change.validateOnly || planned.length === 0;
    return {
      command: nothing ? undefined : { kind: 'createPartitions', topics: planned },
      finish(applied) {
        const outcomes = applied === undefined ? planned.map((): ItemOutcome => 'done') : [...itemOutcomes(applied)];
        return refusals.map((refusal) => refusal ?? toOutcome(outcomes.shift() ?? 'conflict'));
      },
    };
  },
  apply(state, { topics }) {
    let next = state;
    const outcomes = topics.map(({ topicId, firstPartition, partitions }): ItemOutcome => {
      const topic = next.topicById(topicId);
      if (topic === undefined) return 'unknownTopic';
      if (topic.partitions.length !== firstPartition) return 'conflict';
      const placed = newPlacements(next, firstPartition, partitions);
      if (placed === undefined) return 'unknownBroker';
      next = next.withTopic({ ...topic, partitions: [...topic.partitions, ...placed.placements] }).with({
        nextGroupId: placed.nextGroupId,
        nextReplicaId: placed.nextReplicaId,
      });
      return 'done';
    });
    return { state: next, result: { kind: 'items', outcomes } };
  },
};

function placeMorePartitions(
  context: PlanContext,
  request: NewPartitions,
  load: PlacementLoad,
  budget: { partitionsLeft: number },
): PlacedPartitions | Outcome {
  const topic = context.state.topics.get(request.name);
  if (topic === undefined) return refuse(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'The topic does not exist.');
  if (topic.isInternal) {
    return refuse(
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      `Topic ${topic.name} is internal: adding partitions would remap its keys`,
    );
  }
  const current = topic.partitions.length;
  if (context.isRepeat && request.count === current) return OK;
  if (request.count <= current) {
    const relation = request.count === current ? `already has ${current}` : `currently has ${current}`;
    const message = `Topic ${relation} partition(s); the count can only increase, but ${request.count} was requested.`;
    return refuse(ErrorCode.INVALID_PARTITIONS, message);
  }
  const count = request.count - current;
  if (count > budget.partitionsLeft) return tooManyPartitions();
  const factor = topic.partitions[0]?.replicas.length ?? 1;
  let partitions: readonly (readonly BrokerId[])[];
  if (request.assignments !== null) {
    if (request.assignments.length !== count) {
      const message = `Attempted to add ${count} partition(s), but ${request.assignments.length} assignment(s) were given.`;
      return refuse(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message);
    }
    const refusal = brokersRefusal(context.state, request.assignments, factor);
    if (refusal !== undefined) return refusal;
    partitions = request.assignments.map((brokers) => brokers.map(brokerId));
  } else {
    const brokers = brokersForNew(context, factor);
    if ('errorCode' in brokers) return brokers;
    partitions = placePartitions(
      brokers,
      count,
      factor,
      load,
      context.random,
      hostsOf(context.state),
      loadOfTopic(topic),
    );
  }
  budget.partitionsLeft -= count;
  return { topicId: topic.topicId, firstPartition: current, partitions };
}
