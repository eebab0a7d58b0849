/** Whether a seed runs a `ConsumerFleet`, and how the fleet fits into the rest of the plan. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import type { ClusterPlan } from '../cluster/cluster-plan.ts';
import type { Draw } from '../cluster/draw.ts';
import type { FleetOptions, FleetTimes } from './consumer-fleet.ts';

export interface FleetPlan extends FleetTimes {
  readonly seed: number;
}

const SHARE = 0.33;

export function drawFleet(draw: Draw, electionMs: number): FleetPlan | undefined {
  if (!draw('fleet').chance(SHARE)) return undefined;
  return {
    seed: draw('fleet.seed').below(2 ** 31),
    sessionTimeoutMs: 8 * electionMs,
    heartbeatIntervalMs: Math.round(electionMs / 3),
    assignmentIntervalMs: draw('fleet.assignmentIntervalMs').pick([0, Math.round(electionMs / 3)]),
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
