import type { ScheduleRun } from '../admin/schedules.ts';
import { placeName } from './jobs/job.ts';

export function describeRun(run: ScheduleRun): string {
  if (run.isAdded) return `Added job ${placeName(run)}`;
  return `No job was added, because the schedule's last one, ${placeName(run)}, has not started yet`;
}
