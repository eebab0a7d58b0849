import { heaviestOf } from '../../../broker/limits/holders.ts';
import { LimitMeter } from '../../../broker/limits/limit-meter.ts';
import type { BrokerCore, BrokerModule } from '../../../broker/module.ts';
import type { IdTerms } from '../../../broker/partition/jobs/job-ids.ts';
import { Partition } from '../../../broker/partition/partition.ts';
import type { PartitionLog } from '../../../broker/partition/partition-log.ts';
import { entryOf } from '../../../std/entry-of.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import type { LedShares } from '../led-shares.ts';
import { GrowthGuard } from './growth-guard.ts';
import { IdSweeper } from './id-sweeper.ts';
import { JOB_IDS } from './job-id-limits.ts';
import { jobIdsHandler } from './job-ids-handler.ts';

/** The share of the limit that a partition may use whatever the others have, so that one queue cannot stop all. */
const ASSURED_SHARE = 0.005;
/** A partition remembers at least this share of the limit in cancelled jobs that all groups have passed. */
const REMEMBERED_SHARE = 0.05;
const RECOUNT_MS = 100;

/** Finds and cancels jobs by their ids, and keeps the ids within their limit. Apply decides whether an id is taken. */
export function jobIdsModule(core: BrokerCore, shares: LedShares): BrokerModule {
  const { cluster, config, environment, raft, time, skippedMs } = core;
  const { clock, timers } = environment;
  const max = config['max.job.ids'];
  const sweepers = new Map<Partition, IdSweeper>();
  const nowMs = (): number => time.jobClockMs() + (skippedMs?.() ?? 0);
  const holders = (): Partition[] => [...cluster.partitions()].filter(hasIds);
  const meter = new LimitMeter(JOB_IDS, clock, () => ({
    used: holders().reduce((sum, log) => sum + sizeOf(log), 0),
    max,
    heaviest: () => heaviestOf(holders(), ({ topic }) => `topic ${topic}`, sizeOf),
  }));
  const guard = new GrowthGuard({
    cluster,
    clock,
    shares,
    hasTakenIds: (log) => log.jobs.ids.hasTaken(nowMs()) || (sweepers.has(log) && log.pendingBytes > 0),
  });
  let counted = { atMs: Number.NEGATIVE_INFINITY, holders: [] as Partition[] };
  let isStopped = false;

  function sweeperOf(log: Partition): IdSweeper {
    const host = { timers, nowMs, rememberedMax: REMEMBERED_SHARE * max, onEnd: () => sweepers.delete(log) };
    return entryOf(sweepers, log, () => new IdSweeper(log, host));
  }

  function resume(log: PartitionLog | undefined): void {
    if (!isStopped && hasIds(log) && log.isReady) sweeperOf(log);
  }

  function termsFor(log: Partition, count: number): IdTerms | string {
    if (isStopped || !Number.isFinite(nowMs())) return "The leader does not know the other brokers' time yet";
    if (guard.isSuspended(log)) return 'The topic is about to get more partitions';
    if (clock.monotonicMs() - counted.atMs >= RECOUNT_MS) counted = { atMs: clock.monotonicMs(), holders: holders() };
    const others = counted.holders.reduce((sum, each) => sum + (each === log ? 0 : sizeOf(each)), 0);
    const sizeMax = Math.max(max - others, Math.floor(ASSURED_SHARE * max));
    sweeperOf(log).makeRoom(count, sizeMax);
    return { nowMs: nowMs(), sizeMax, hasSuccessors: cluster.image.featureLevel >= LEVEL.cancelledJobs };
  }

  return {
    partitionHooks: { idBudget: { termsFor, didReject: ({ topic }) => meter.rejected(`topic ${topic}`) } },
    start() {
      raft.onLeadersChanged((changed) => {
        for (const id of changed) resume(cluster.partitionByGroup(id));
      });
      for (const log of cluster.partitions()) resume(log);
      guard.serve(raft);
      return {
        handlers: (services) => [jobIdsHandler({ ...services, shares, nowMs })],
        refuseGrowth: (topic, count, isDryRun) => guard.refuse(topic, count, isDryRun),
        limits: [meter],
        stop() {
          isStopped = true;
          for (const sweeper of sweepers.values()) sweeper.stop();
        },
      };
    },
  };
}

function sizeOf({ jobs }: Partition): number {
  return jobs.ids.size;
}

function hasIds(log: PartitionLog | undefined): log is Partition {
  return log instanceof Partition && sizeOf(log) > 0;
}
