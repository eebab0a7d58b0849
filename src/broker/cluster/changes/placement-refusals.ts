/** Why partitions that a client asks for are not placed, for new topics, new partitions and new targets. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { brokerId } from '../../../std/brands.ts';
import type { Outcome } from '../change-outcomes.ts';
import { refuse } from '../change-outcomes.ts';
import type { MetadataState } from '../metadata-state.ts';
import type { PlacementBroker } from '../placement.ts';

/** As many as Kafka takes in one request; a larger command would hold up everything behind it. */
export const PARTITIONS_PER_REQUEST_MAX = 10_000;

/** What is wrong with the brokers that partitions were assigned to by hand; undefined if nothing. */
export function brokersRefusal(
  state: MetadataState,
  partitions: readonly (readonly number[])[],
  replicationFactor: number,
): Outcome | undefined {
  for (const brokers of partitions) {
    let problem: string | undefined;
    const stranger = brokers.find((id) => !state.brokers.has(brokerId(id)));
    if (brokers.length === 0) problem = 'The manual assignment has a partition without replicas';
    else if (new Set(brokers).size !== brokers.length)
      problem = 'The manual assignment has a broker twice in one partition';
    else if (brokers.length !== replicationFactor) problem = 'All partitions must have the same number of replicas';
    else if (stranger !== undefined) problem = `The manual assignment has broker ${stranger}, which is not registered`;
    if (problem !== undefined) return refuse(ErrorCode.INVALID_REPLICA_ASSIGNMENT, problem);
  }
  return undefined;
}

/** Of a topic that comes from a backup, with as many replicas as it had. */
export function restoredFactorRefusal(
  liveBrokers: readonly PlacementBroker[],
  topic: string,
  factor: number,
): Outcome | undefined {
  const live = liveBrokers.length;
  if (factor <= live) return undefined;
  return refuse(
    ErrorCode.INVALID_REPLICATION_FACTOR,
    `Topic ${topic} has ${factor} replicas, and ${live} brokers are there: start more, or use --replication-factor ${live}`,
  );
}

export function tooManyPartitions(): Outcome {
  const message = `Excessively large number of partitions per request: at most ${PARTITIONS_PER_REQUEST_MAX}.`;
  return refuse(ErrorCode.POLICY_VIOLATION, message);
}
