/** The share group that a seed draws. It reads the topics of the other workloads, and so meets their features. */
import type { Draw } from '../draw.ts';

export const QUEUE_GROUP = 'workers';
export const DEAD_LETTERS = 'dlq.jobs';
export const DELAYED = 'delayed';
/** The longest delay of a job that becomes due during the run. */
export const DELAY_MAX_MS = 8_000;

export interface QueueRules {
  readonly start: 'earliest' | 'latest';
  readonly readsCommitted: boolean;
  readonly attempts: number;
  readonly backoffMs: number;
  readonly lockMs: number;
  readonly deadLetters: 'none' | 'headers' | 'copies';
  readonly ordersByKey?: boolean;
}

export interface DelaysPlan {
  readonly seed: number;
  readonly hasTransactions: boolean;
  readonly compresses: boolean;
  readonly hasPriorities: boolean;
  /** Some jobs wait for weeks, and so meet the recovery and the last backup of a run. */
  readonly hasDistantJobs: boolean;
  readonly retention: Readonly<Record<string, string>>;
  /** Set if production queues also add jobs with ids, and declare schedules. */
  readonly idsSeed?: number;
}

/** A limit of 0 is none. */
export interface LimitsPlan {
  readonly seed: number;
  readonly rateMax: number;
  readonly intervalMs: number;
  readonly concurrency: number;
  readonly pauses: boolean;
}

export interface QueuePlan {
  readonly seed: number;
  readonly members: number;
  /** A production worker runs beside the model members. */
  readonly hasWorker: boolean;
  /** An operator retries and discards the dead jobs, if the group has dead letters. */
  readonly hasOperator: boolean;
  readonly waitingMax: number;
  readonly rules: QueueRules;
  readonly delays: DelaysPlan | undefined;
  readonly limits: LimitsPlan | undefined;
}

export function drawQueues(draw: Draw): QueuePlan | undefined {
  if (!draw('queues').chance(0.34)) return undefined;
  return {
    seed: draw('queues.seed').uint32(),
    members: draw('queues.members').between(2, 3),
    hasWorker: draw('queues.hasWorker').chance(0.6),
    hasOperator: draw('queues.handlesDeadJobs').chance(0.34),
    waitingMax: draw('queues.waitingMax').pick([30, 10_000]),
    rules: {
      start: draw('queues.start').pick(['earliest', 'earliest', 'latest'] as const),
      readsCommitted: draw('queues.readsCommitted').chance(0.7),
      attempts: draw('queues.attempts').pick([2, 3, 6]),
      backoffMs: draw('queues.backoffMs').pick([0, 50, 200]),
      lockMs: draw('queues.lockMs').pick([1_000, 2_000]),
      deadLetters: draw('queues.deadLetters').pick(['none', 'headers', 'copies', 'copies'] as const),
      ...(draw('queues.ordersByKey').chance(0.4) && { ordersByKey: true }),
    },
    delays: drawDelays(draw),
    limits: drawLimits(draw),
  };
}

function drawDelays(draw: Draw): DelaysPlan | undefined {
  if (!draw('delays').chance(0.5)) return undefined;
  return {
    seed: draw('delays.seed').uint32(),
    hasTransactions: draw('delays.hasTransactions').chance(0.6),
    compresses: draw('delays.compresses').chance(0.3),
    hasPriorities: draw('delays.hasPriorities').chance(0.5),
    hasDistantJobs: draw('delays.hasDistantJobs').chance(0.5),
    retention: draw('delays.retention').pick([{}, { 'retention.bytes': '4000' }, { 'retention.ms': '1000' }]),
    ...(draw('delays.hasIds').chance(0.5) && { idsSeed: draw('delays.idsSeed').uint32() }),
  };
}

function drawLimits(draw: Draw): LimitsPlan | undefined {
  if (!draw('isLimited').chance(0.3)) return undefined;
  const kind = draw('groupLimits.kind').pick(['rate', 'concurrency', 'both'] as const);
  return {
    seed: draw('groupLimits.seed').uint32(),
    rateMax: kind === 'concurrency' ? 0 : draw('groupLimits.rateMax').pick([5, 30]),
    intervalMs: draw('groupLimits.intervalMs').pick([200, 1_000]),
    concurrency: kind === 'rate' ? 0 : draw('groupLimits.concurrency').pick([2, 8]),
    pauses: draw('groupLimits.pauses').chance(0.5),
  };
}

/** The body of the IncrementalAlterConfigs request that gives the group these rules. */
export function configRequest(rules: QueueRules) {
  const configs = Object.entries({
    'share.auto.offset.reset': rules.start,
    'share.isolation.level': rules.readsCommitted ? 'read_committed' : 'read_uncommitted',
    'share.delivery.count.limit': rules.attempts,
    'share.retry.backoff.ms': rules.backoffMs,
    'share.record.lock.duration.ms': rules.lockMs,
    'share.partition.max.record.locks': 100,
    'errors.deadletterqueue.topic.name': rules.deadLetters === 'none' ? '' : DEAD_LETTERS,
    'errors.deadletterqueue.copy.record.enable': rules.deadLetters === 'copies',
    ...(rules.ordersByKey !== undefined && { 'share.key.ordering.enable': rules.ordersByKey }),
  }).map(([name, value]) => ({ name, configOperation: 0, value: `${value}` }));
  return { resources: [{ resourceType: 32, resourceName: QUEUE_GROUP, configs }], validateOnly: false };
}
