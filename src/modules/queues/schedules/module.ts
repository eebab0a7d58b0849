import type { BrokerCore, BrokerModule } from '../../../broker/module.ts';
import { LedSchedules } from './led-schedules.ts';
import { scheduleFindings } from './schedule-findings.ts';
import { SCHEDULE_METRICS } from './schedule-metrics.ts';
import { schedulesHandler } from './schedules-handler.ts';

export interface SchedulesModule extends BrokerModule {
  readonly schedules: LedSchedules;
}

/** Adds repeating jobs to their topics. */
export function schedulesModule(core: BrokerCore, recordRefusal: () => string | undefined): SchedulesModule {
  const { cluster, raft } = core;
  const schedules = new LedSchedules(core, recordRefusal);
  return {
    schedules,
    start() {
      raft.onLeadersChanged((changed) => {
        for (const id of changed) schedules.resume(cluster.partitionByGroup(id));
      });
      for (const log of cluster.partitions()) schedules.resume(log);
      return {
        handlers: (services) => [schedulesHandler({ ...services, schedules })],
        metrics: (registry) => SCHEDULE_METRICS.register(registry, schedules),
        limits: schedules.limits,
        findings: () => scheduleFindings(schedules),
        stop: () => schedules.stop(),
      };
    },
  };
}
