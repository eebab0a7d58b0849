import { type MetricTable, registerCounter } from '../../../broker/metrics/collected-metric.ts';
import type { LedSchedules } from './led-schedules.ts';

export const SCHEDULE_METRICS: MetricTable<Pick<LedSchedules, 'ticks'>> = {
  title: 'Repeating jobs',
  register: (registry, source) =>
    registerCounter(
      registry,
      {
        name: 'schedule_ticks_total',
        help: "Ticks of the schedules led here, by outcome: added, or skipped because the schedule's last job had not started",
        watch: 'skipped',
      },
      () => Object.entries(source.ticks).map(([outcome, value]) => ({ labels: { outcome }, value })),
    ),
};
