import { heaviestOf } from '../../../broker/limits/holders.ts';
import { LimitMeter } from '../../../broker/limits/limit-meter.ts';
import type { BrokerCore, BrokerModule } from '../../../broker/module.ts';
import type { IdTerms } from '../../../broker/partition/jobs/job-ids.ts';
import { Partition } from '../../../broker/partition/partition.ts';
import type { PartitionLog } from '../../../broker/partition/partition-log.ts';
import { entryOf } from '../../../std/entry-of.ts';
import { IdSweeper } from './id-sweeper.ts';
import { JOB_IDS } from './job-id-limits.ts';

/** The share of the limit that a partition may use whatever the others have, so that one queue cannot stop all. */
const ASSURED_SHARE = 0.005;
const RECOUNT_MS = 100;

/** Keeps a broker's job ids within their limit. The partitions themselves decide whether an id is taken. */
export function jobIdsModule({ cluster, config, environment, raft, time, skippedMs }: BrokerCore): BrokerModule {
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
  let counted = { atMs: Number.NEGATIVE_INFINITY, holders: [] as Partition[] };
  let isStopped = false;

  function sweeperOf(log: Partition): IdSweeper {
    return entryOf(sweepers, log, () => new IdSweeper(log, { timers, nowMs, onEnd: () => sweepers.delete(log) }));
  }

  function resume(log: PartitionLog | undefined): void {
    if (!isStopped && hasIds(log) && log.isReady) sweeperOf(log);
  }

  function termsFor(log: Partition, count: number): IdTerms | undefined {
    if (isStopped || !Number.isFinite(nowMs())) return undefined;
    if (clock.monotonicMs() - counted.atMs >= RECOUNT_MS) counted = { atMs: clock.monotonicMs(), holders: holders() };
    const others = counted.holders.reduce((sum, each) => sum + (each === log ? 0 : sizeOf(each)), 0);
    const sizeMax = Math.max(max - others, Math.floor(ASSURED_SHARE * max));
    sweeperOf(log).makeRoom(count, sizeMax);
    return { nowMs: nowMs(), sizeMax };
  }

  return {
    partitionHooks: { idBudget: { termsFor, didReject: ({ topic }) => meter.rejected(`topic ${topic}`) } },
    start() {
      raft.onLeadersChanged((changed) => {
        for (const id of changed) resume(cluster.partitionByGroup(id));
      });
      for (const log of cluster.partitions()) resume(log);
      return {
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
