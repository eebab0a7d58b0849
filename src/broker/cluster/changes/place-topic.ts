import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { isInternalTopic } from '../../../kafka-protocol/internal-topics.ts';
import { type BrokerId, brokerId } from '../../../std/brands.ts';
import { changeTopicConfigs } from '../../config/config-change.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { refuse } from '../controller/change-outcomes.ts';
import type { NewTopic } from '../controller/change-requests.ts';
import type { ConfigEntries } from '../metadata/config-entries.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import { hostsOf } from '../placement/hosts.ts';
import { type PlacementLoad, placePartitions } from '../placement/placement.ts';
import { brokersForNew } from './brokers-for-new.ts';
import type { PartitionBrokers } from './partition-brokers.ts';
import { brokersRefusal, tooManyPartitions } from './placement-refusals.ts';
import type { PlanContext } from './plan.ts';
import { unsupportedConfig } from './unsupported-config.ts';

export type NamedTopic = NewTopic & { readonly topicId: string };

export interface PlacedTopic {
  readonly name: string;
  readonly topicId: string;
  readonly isInternal: boolean;
  readonly partitions: PartitionBrokers;
  readonly configs: ConfigEntries;
}

/** Resolves a new topic's defaults, validates its configs and assigns its replicas. */
export function placeTopic(
  context: PlanContext,
  topic: NamedTopic,
  load: PlacementLoad,
  budget: { partitionsLeft: number },
): PlacedTopic | Outcome {
  const isManual = topic.assignments.length > 0;
  const partitionCount = isManual
    ? topic.assignments.length
    : topic.partitionCount === -1
      ? context.defaults.partitionCount
      : topic.partitionCount;
  if (partitionCount <= 0) {
    return refuse(ErrorCode.INVALID_PARTITIONS, 'Number of partitions was set to an invalid non-positive value.');
  }
  if (partitionCount > budget.partitionsLeft) return tooManyPartitions();
  const configs = changeTopicConfigs(
    new Map(),
    topic.configs.map(({ name, value }) => ({ name, operation: 'set' as const, value })),
  );
  if (configs.kind === 'refused') return refuse(configs.errorCode, configs.message);
  const unserved = unsupportedConfig(context, { name: topic.name }, configs.configs);
  if (unserved !== undefined) return unserved;

  let partitions: readonly (readonly BrokerId[])[];
  if (isManual) {
    partitions = [...topic.assignments]
      .sort((a, b) => a.partition - b.partition)
      .map((assignment) => assignment.brokerIds.map(brokerId));
  } else {
    const factor = topic.replicationFactor === -1 ? context.defaults.replicationFactor : topic.replicationFactor;
    const brokers = brokersForNew(context, factor);
    if ('errorCode' in brokers) return brokers;
    partitions = placePartitions(brokers, partitionCount, factor, load, context.random, hostsOf(context.state));
  }
  budget.partitionsLeft -= partitionCount;
  return {
    name: topic.name,
    topicId: topic.topicId,
    isInternal: isInternalTopic(topic.name),
    partitions,
    configs: [...configs.configs],
  };
}

/** Validates the manual assignment, if any. */
export function assignmentRefusal(state: MetadataState, topic: NewTopic): Outcome | undefined {
  if (topic.assignments.length === 0) return undefined;
  if (topic.partitionCount !== -1 || topic.replicationFactor !== -1) {
    return refuse(
      ErrorCode.INVALID_REQUEST,
      'With a manual assignment, the number of partitions and the replication factor must be -1',
    );
  }
  const sorted = [...topic.assignments].sort((a, b) => a.partition - b.partition);
  if (sorted.some((assignment, index) => assignment.partition !== index)) {
    return refuse(
      ErrorCode.INVALID_REPLICA_ASSIGNMENT,
      'Partitions of a manual assignment must be 0, 1, 2 … without gaps',
    );
  }
  return brokersRefusal(
    state,
    sorted.map((assignment) => assignment.brokerIds),
    sorted[0]?.brokerIds.length ?? 0,
  );
}
