import type { BrokerCore, BrokerModule, ModuleParts } from '../../broker/module.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { BackgroundTask } from '../../std/background-task.ts';
import { GroupCoordinator } from './group-coordinator.ts';
import { groupFindings } from './group-findings.ts';
import { GROUP_METRICS } from './group-metrics.ts';
import type { GroupShard } from './group-shard.ts';
import { groupHandlers } from './handlers/group-handlers.ts';
import { askLeaders, findNextRecords, NEXT_RECORDS } from './progress/next-records.ts';
import { CHECK_MS } from './progress/partition-progress.ts';
import { progressFindings } from './progress/progress-findings.ts';
import { ProgressWatch } from './progress/progress-watch.ts';

/** Consumer groups and their committed offsets. */
export function groupsModule(core: BrokerCore): BrokerModule & { readonly coordinator: GroupCoordinator } {
  const coordinator = new GroupCoordinator(core);
  return { coordinator, start: () => start(core, coordinator) };
}

function start({ cluster, raft, environment, audit, fail }: BrokerCore, coordinator: GroupCoordinator): ModuleParts {
  const { timers } = environment;
  NEXT_RECORDS.serve(raft, (lookups) => findNextRecords(cluster, lookups));
  const progress = new ProgressWatch({
    states: () => [...coordinator.shards()].filter(isServing).map(({ state }) => state),
    image: () => cluster.image,
    ask: (lookups) => askLeaders(cluster, raft, lookups),
    timers,
  });
  const checks = new BackgroundTask({ timers, intervalMs: CHECK_MS, run: () => progress.check(), fail });
  checks.start();
  return {
    handlers: () => groupHandlers(coordinator, audit),
    metrics: (registry) =>
      GROUP_METRICS.register(registry, { positions: () => coordinator.positions(), stuck: () => progress.stuck }),
    limits: coordinator.limits,
    findings: () => [...groupFindings(coordinator), ...progressFindings(progress)],
    stop: () => checks.stop(),
  };
}

function isServing(shard: GroupShard): boolean {
  return shard.availability() === ErrorCode.NONE;
}
