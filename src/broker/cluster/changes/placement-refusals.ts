/** Validation shared by new topics, new partitions and reassignments. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { brokerId } from '../../../std/brands.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { refuse } from '../controller/change-outcomes.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import { hostsOf } from '../placement/hosts.ts';
import type { PlanContext } from './plan.ts';

/** Kafka's limit. A larger command would delay all other changes. */
export const PARTITIONS_PER_REQUEST_MAX = 10_000;

/** Validates a manual replica assignment. */
export function brokersRefusal(
  state: MetadataState,
  partitions: readonly (readonly number[])[],
  replicationFactor: number,
): Outcome | undefined {
  for (const brokers of partitions) {
    let problem: string | undefined;
    const stranger = brokers.find((id) => !state.brokers.has(brokerId(id)));
    const shared = hostsOf(state).sharedBy(brokers.map(brokerId));
    if (brokers.length === 0) problem = 'The manual assignment has a partition without replicas';
    else if (new Set(brokers).size !== brokers.length)
      problem = 'The manual assignment has a broker twice in one partition';
    else if (brokers.length !== replicationFactor) problem = 'All partitions must have the same number of replicas';
    else if (stranger !== undefined) problem = `The manual assignment has broker ${stranger}, which is not registered`;
    else if (shared !== undefined)
      problem = `The manual assignment has brokers ${shared.brokers.join(', ')} in one partition, which are on the same host, ${shared.name} (broker.host)`;
    if (problem !== undefined) return refuse(ErrorCode.INVALID_REPLICA_ASSIGNMENT, problem);
  }
  return undefined;
}

/** A restored topic needs a live host for each replica. BROKER_NOT_AVAILABLE means that offline brokers would suffice. */
export function restoredFactorRefusal(
  { state, liveBrokers }: Pick<PlanContext, 'state' | 'liveBrokers'>,
  topic: string,
  factor: number,
): Outcome | undefined {
  const hosts = hostsOf(state);
  const live = hosts.count(liveBrokers.map((broker) => broker.brokerId));
  if (factor <= live) return undefined;
  const problem = `Topic ${topic} has ${factor} replicas, but only ${live} ${hosts.areShared ? 'hosts' : 'brokers'} are live`;
  const registered = [...state.brokers.keys()].sort((a, b) => a - b);
  if (factor > hosts.count(registered)) {
    return refuse(ErrorCode.INVALID_REPLICATION_FACTOR, `${problem}: start more, or use --replication-factor ${live}`);
  }
  const offline = registered.filter((id) => !liveBrokers.some((broker) => broker.brokerId === id));
  return refuse(
    ErrorCode.BROKER_NOT_AVAILABLE,
    `${problem}: start the offline brokers (${offline.join(', ')}) and retry. Only if they are lost for good, use --replication-factor ${live}`,
  );
}

export function tooManyPartitions(): Outcome {
  const message = `Excessively large number of partitions per request: at most ${PARTITIONS_PER_REQUEST_MAX}.`;
  return refuse(ErrorCode.POLICY_VIOLATION, message);
}
