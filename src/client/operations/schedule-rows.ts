/** Schedules, as the command line and the console show them. */
import { listSchedules, type StoredSchedule } from '../admin/schedules.ts';
import type { KafkaClient } from '../kafka-client.ts';

export interface ScheduleRow {
  readonly id: string;
  readonly everyMs: number | null;
  readonly cron: string | null;
  readonly timeZone: string | null;
  readonly priority: string;
  readonly nextMs: number | null;
  /** The tick of its last job. */
  readonly lastTickMs: number | null;
  /** In partition 0. */
  readonly lastOffset: number | null;
  readonly isWaiting: boolean;
}

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
  ['ms', 1],
] as const;

export async function scheduleRows(client: KafkaClient, topic: string): Promise<ScheduleRow[]> {
  return (await listSchedules(client, topic)).map(rowOf);
}

export function repetitionOf({ everyMs, cron, timeZone }: ScheduleRow): string {
  if (everyMs === null) return `${cron} (${timeZone})`;
  const [unit, unitMs] = UNITS.find(([, each]) => everyMs % each === 0)!;
  return `every ${everyMs / unitMs} ${unit}`;
}

function rowOf(schedule: StoredSchedule): ScheduleRow {
  const { id, everyMs, cron, timeZone, priority, nextMs, lastTickMs, lastOffset, isWaiting } = schedule;
  const known = (number: number): number | null => (number === -1 ? null : number);
  return {
    id,
    everyMs: everyMs || null,
    cron: cron || null,
    timeZone: timeZone || null,
    priority,
    nextMs: known(nextMs),
    lastTickMs: known(lastTickMs),
    lastOffset: known(lastOffset),
    isWaiting,
  };
}
