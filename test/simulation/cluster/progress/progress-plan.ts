/** Which seeds end with a held fault, and what their clients can expect. */
import { METADATA_GROUP_ID } from '../../../../src/std/brands.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../../../src/std/feature-level.ts';
import type { ClusterPlan } from '../cluster-plan.ts';
import { drawsOf } from '../draw.ts';
import { imageOf } from '../node-image.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import { HELD_FAULTS, type HeldFault } from './held-faults.ts';
import type { ProgressBounds, ProgressCheckOptions } from './progress-check.ts';

/** For what no property sets: the clients' first retries, and the brokers' periodic checks. */
const RETRIES_MS = 2_000;
/** An election comes first, and kafkajs's backoff can double the wait. A transaction is a dozen writes in a row. */
const FLUSHES = { send: 30, other: 80 };
/** With more, heartbeats can miss the shortest liveness timeouts in a healthy cluster. */
const CLOCK_DRIFT_MAX = 0.1;

export type ProgressPlan = Pick<
  ProgressCheckOptions,
  'random' | 'fault' | 'victim' | 'others' | 'flushMs' | 'bounds' | 'hasKafkajs'
>;

/** `healthy` are the brokers that run on undamaged disks. */
export function drawProgress(
  seed: number,
  plan: ClusterPlan,
  healthy: readonly SimulatedNode[],
): ProgressPlan | undefined {
  const fault = plan.heldFault;
  if (fault === undefined || !canHoldFault(plan, healthy)) return undefined;
  const random = drawsOf(seed)('progress');
  const [victim, ...others] = random.shuffle(healthy);
  // A write also waits for the flush before its own, so all but the first of these exceed the limit.
  const flushMs = random.pick([0.2, 0.6, 0.8]) * Number(plan.properties['raft.disk.stall.limit.ms']);
  const bounds = boundsOf(HELD_FAULTS[fault], plan, flushMs);
  // The switch may have been left so that no client gets a gateway.
  return { random, fault, victim: victim!, others, flushMs, bounds, hasKafkajs: plan.kafkajs?.turnsSwitch !== true };
}

function boundsOf(
  { noticeMs, hasSlowFlushes }: HeldFault,
  { properties }: ClusterPlan,
  flushMs: number,
): ProgressBounds {
  const livenessMs = Number(properties['raft.liveness.timeout.ms']);
  const stallMs = Number(properties['raft.disk.stall.limit.ms']);
  const failoverMs = noticeMs({ livenessMs, stallMs }) + Number(properties['raft.election.timeout.ms']);
  // kafkajs's backoff can double the wait.
  const pauseMs = 2 * failoverMs + RETRIES_MS;
  const slowMs = hasSlowFlushes ? flushMs : 0;
  // The other operations can wait for a coordinator, and then for a leader.
  return { sendMs: pauseMs + FLUSHES.send * slowMs, otherMs: 2 * pauseMs + FLUSHES.other * slowMs };
}

/** The held fault must be the only reason to wait. Seeds with a calm period have four times the default timeouts. */
export function canHoldFault(plan: ClusterPlan, healthy: readonly SimulatedNode[]): boolean {
  return (
    plan.brokers >= 3 &&
    healthy.length === plan.brokers &&
    !healthy.some(keepsSingleVoter) &&
    healthy.every((node) => imageOf(node)?.featureLevel === HIGHEST_FEATURE_LEVEL) &&
    Number(plan.properties['raft.liveness.timeout.ms']) <= 1_000 &&
    plan.clockRates.every((rate) => Math.abs(rate - 1) <= CLOCK_DRIFT_MAX) &&
    plan.users?.quota === undefined
  );
}

/** After a recovery, a drained broker gets no vote. The loss of the only voter then leaves no majority. */
function keepsSingleVoter(node: SimulatedNode): boolean {
  const voters = node.driver?.get(METADATA_GROUP_ID)?.membership.voters;
  return voters?.length === 1 && (imageOf(node)?.drained.size ?? 0) > 0;
}
