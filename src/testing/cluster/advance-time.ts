import type { PartitionStateMachine } from '../../broker/partition/partition-state-machine.ts';
import { GroupCoordinator } from '../../modules/groups/group-coordinator.ts';
import type { QueuesModule } from '../../modules/queues/module.ts';
import type { LedSchedules } from '../../modules/queues/schedules/led-schedules.ts';
import type { SchedulesModule } from '../../modules/queues/schedules/module.ts';
import type { SharePartition } from '../../modules/queues/share-partition.ts';
import { TransactionCoordinator } from '../../modules/transactions/transaction-coordinator.ts';
import { nodeClock, nodeTimers } from '../../node/node-time.ts';
import type { Assembly } from '../../server/assemble.ts';
import { sleep } from '../../std/sleep.ts';
import { skipRateLimits } from './skip-rate-limits.ts';
import type { TestBrokers } from './test-brokers.ts';
import { PATIENCE_MS } from './wait-until.ts';

/** Separates the timestamps from before a skip from those after it. */
const GAP_MS = 2;
/** Longer jobs run on through the skip. */
const JOB_POLLS = { count: 50, intervalMs: 10 };

/** Skips time, and runs the brokers' own housekeeping until it finds nothing more to do. */
export async function advanceTime(brokers: TestBrokers, byMs: number): Promise<void> {
  const { skipped } = brokers;
  await brokers.settle();
  await untilJobsEnd(brokers);
  // Retention and compaction take whole segments, so no segment may span the skip.
  for (const { log } of replicasOn(brokers.majority())) log.sealBelow(log.endOffset);
  await sleep(nodeTimers, GAP_MS);
  const atMs = nodeClock.wallMs();
  skipped.add(atMs, byMs);
  noteLogEnds(brokers, byMs);
  await sleep(nodeTimers, GAP_MS);
  await skipRateLimits(brokers, byMs);
  for (const share of sharesOn(brokers.majority())) share.sweepNow();
  await untilTicked(brokers);
  for (const each of brokers.majority().flatMap(({ coordinators }) => coordinators))
    if (each instanceof GroupCoordinator) await each.keepNewPartitions();
  await brokers.until(async () => {
    const side = brokers.majority();
    const before = progressOn(side);
    await Promise.all(side.map((broker) => keepHouse(broker, brokers, atMs)));
    await Promise.all(side.map(untilProposed));
    await brokers.caughtUp();
    const isCompacting = replicasOn(side.filter(({ driver }) => !driver.diskFull)).some(
      ({ durablyCompactedTo, compaction }) => durablyCompactedTo < compaction.to,
    );
    return isCompacting || progressOn(side) !== before ? 'retention or compaction is still running' : undefined;
  });
}

function noteLogEnds(brokers: TestBrokers, byMs: number): void {
  const all = brokers.active().flatMap(({ partitions }) => [...partitions.replicas()]);
  for (const replicas of Map.groupBy(all, ({ topicId, partition }) => `${topicId} ${partition}`).values()) {
    const { topicId, partition } = replicas[0]!;
    const endOffset = Math.max(...replicas.map(({ stateMachine }) => stateMachine.log.endOffset));
    brokers.skippedOffsets.add(topicId, partition, { endOffset, byMs });
  }
}

/** A test sees its handler fail before the broker does, and means to skip the backoff that follows. */
async function untilJobsEnd(brokers: TestBrokers): Promise<void> {
  for (let polls = 0; polls < JOB_POLLS.count; polls++) {
    const side = brokers.majority();
    if (sharesOn(side).every((share) => share.progress().counts.running === 0) && !hasWaitingTicks(side)) break;
    await sleep(nodeTimers, JOB_POLLS.intervalMs);
  }
}

/** Such a job would stand for the tick that the skip is to cause. */
function hasWaitingTicks(side: readonly Assembly[]): boolean {
  return tickersOn(side).some(
    ({ log: { jobs, shares } }) =>
      shares.size > 0 &&
      [...jobs.schedules.byId.values()].some(({ lastOffset }) => jobs.progress.isWaiting(lastOffset)),
  );
}

/** Each schedule that the skip has made due adds one job, as after an outage. */
async function untilTicked(brokers: TestBrokers): Promise<void> {
  const dueMs = nodeClock.wallMs() + brokers.skipped.since(0);
  await brokers.until(async () => {
    const late = tickersOn(brokers.majority()).filter(
      ({ log, problem }) =>
        problem === undefined && [...log.jobs.schedules.byId.values()].some(({ nextMs }) => nextMs < dueMs),
    );
    for (const ticker of late) ticker.wake();
    return late.length > 0 ? 'schedules are still adding their jobs' : undefined;
  });
}

function tickersOn(side: readonly Assembly[]): LedSchedules['tickers'] {
  return side.flatMap(
    ({ modules }) => modules.find((each): each is SchedulesModule => 'schedules' in each)!.schedules.tickers,
  );
}

function sharesOn(side: readonly Assembly[]): SharePartition[] {
  return side.flatMap(({ modules }) => modules.find((each): each is QueuesModule => 'shares' in each)!.shares.all());
}

async function keepHouse(
  { partitions, coordinators }: Assembly,
  { skipped, dueTimes }: TestBrokers,
  atMs: number,
): Promise<void> {
  const nowMs = nodeClock.wallMs();
  const shorten = (limitMs: number): number => skipped.shorten(limitMs, nowMs);
  const timeFor = (limitMs: number): number => nowMs + (limitMs - shorten(limitMs));
  for (const each of coordinators) {
    if (each instanceof GroupCoordinator) {
      for (const shard of each.shards()) shard.offsets.expire(timeFor(each.config.offsetsRetentionMs));
    } else if (each instanceof TransactionCoordinator) {
      for (const shard of each.shards()) shard.expire(timeFor(each.config.idExpirationMs));
    }
  }
  await partitions.maintainNow(nowMs, {
    retention: shorten,
    dueTimes,
    compaction: (limits) => ({
      ...limits,
      lagMinMs: shorten(limits.lagMinMs),
      deleteRetentionMs: shorten(limits.deleteRetentionMs),
      // Everything from before the skip is due, however little it is.
      lagMaxMs: nowMs - atMs,
    }),
  });
}

/** Housekeeping waits for the controller to confirm configs, and then for the driver. This queues up behind it. */
async function untilProposed({ services, driver }: Assembly): Promise<void> {
  await services.controller.refresh(PATIENCE_MS);
  await new Promise<void>((resolve) => nodeTimers.soon(() => driver.enqueue(resolve)));
}

function replicasOn(side: readonly Assembly[]): PartitionStateMachine[] {
  return side.flatMap(({ partitions }) => Array.from(partitions.replicas(), ({ stateMachine }) => stateMachine));
}

function progressOn(side: readonly Assembly[]): string {
  const states = replicasOn(side).map((each) => [
    each.log.startOffset,
    each.compaction,
    each.durablyCompactedTo,
    each.isCompacted,
  ]);
  return JSON.stringify(states);
}
