/** Whether a seed runs a `ConsumerFleet`, and how the fleet fits into the rest of the plan. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import type { ClusterPlan } from '../cluster/cluster-plan.ts';
import type { FleetOptions, FleetTimes } from './consumer-fleet.ts';

export interface FleetPlan extends FleetTimes {
  readonly seed: number;
}

const SHARE = 0.33;

export function drawFleet(random: SeededRandom, electionMs: number): FleetPlan | undefined {
  if (!random.chance(SHARE)) return undefined;
  return {
    seed: random.below(2 ** 31),
    sessionTimeoutMs: 8 * electionMs,
    heartbeatIntervalMs: Math.round(electionMs / 3),
    assignmentIntervalMs: random.pick([0, Math.round(electionMs / 3)]),
  };
}

export function fleetOptionsOf({
  topics,
  faults,
}: ClusterPlan): Pick<FleetOptions, 'topics' | 'regexes' | 'toleratedCodes' | 'mayExpireOffsets'> {
  return {
    topics: Array.from({ length: topics }, (_, at) => `topic-${at}`),
    regexes: ['topic-.*', 'topic-0|volatile', 'volatile|trimmed'],
    toleratedCodes: faults.includes('upgrade') ? [ErrorCode.UNSUPPORTED_VERSION] : [],
    mayExpireOffsets: faults.includes('daysPass') || faults.includes('clockJump'),
  };
}
