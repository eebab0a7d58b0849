/** Runs a schedule between two ticks, and tells whether that has added a job. */
import { listSchedules, runSchedule } from '../admin/schedules.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { type Place, placeName } from './jobs/job.ts';

/** The place is that of the schedule's last job. */
export interface ScheduleRun extends Place {
  /** False if an earlier job has not started yet. */
  readonly isAdded: boolean;
}

/** Undefined if there is no such schedule. */
export async function runScheduleNow(client: KafkaClient, topic: string, id: string): Promise<ScheduleRun | undefined> {
  const before = (await listSchedules(client, topic)).find((each) => each.id === id);
  const after = before && (await runSchedule(client, topic, id));
  return after && { topic, partition: 0, offset: after.lastOffset, isAdded: after.lastOffset !== before?.lastOffset };
}

export function describeRun(run: ScheduleRun): string {
  if (run.isAdded) return `Added job ${placeName(run)}`;
  return `No job was added, because the schedule's last one, ${placeName(run)}, has not started yet`;
}
