/** Decides which schedules tick in one entry, and builds their jobs. */
import type { Tick } from '../../../broker/partition/jobs/job-command.ts';
import type { Schedule, Timing } from '../../../broker/partition/jobs/schedule.ts';
import { JOB_HEADER } from '../../../kafka-protocol/job-headers.ts';
import type { RecordHeader } from '../../../kafka-protocol/record-cursor.ts';
import type { NewRecord } from '../../../kafka-protocol/records.ts';
import { bytesOf } from '../../../kafka-protocol/schedule-size.ts';
import { messageOf } from '../../../std/message-of.ts';
import { tickAfter, tickAfterDue } from './next-tick.ts';

/** A smaller step back of the clocks only makes the next tick late, so that no tick runs twice. */
const SET_BACK_MS = 3_600_000;
/** Evaluating a cron expression takes about a millisecond. */
const ROUND = { bytesMax: 64 * 1024, expressionsMax: 16 };

export interface TickSituation {
  /** The job clock. */
  readonly nowMs: number;
  /** The timestamp for the records. */
  readonly stampMs: number;
  /** Whether the job at this offset has yet to start. */
  isWaiting(offset: number): boolean;
}

export interface TickPlan {
  readonly ticks: readonly Tick[];
  readonly records: readonly NewRecord[];
  /** When the earliest schedule is due that is not in the plan. */
  readonly restMs: number;
  /** Why this broker cannot evaluate a schedule. Its time zones may be older than those of the one that took it. */
  readonly problem: string | undefined;
}

/** The earliest come first, so that none starves if more are due than one round takes. */
export function planTicks(schedules: Iterable<Schedule>, { nowMs, stampMs, isWaiting }: TickSituation): TickPlan {
  const due: Schedule[] = [];
  let restMs = Number.POSITIVE_INFINITY;
  for (const each of schedules) {
    if (each.nextMs <= nowMs || nowMs < each.plannedMs - SET_BACK_MS) due.push(each);
    else restMs = Math.min(restMs, each.nextMs);
  }
  const next = new NextTicks(nowMs);
  const ticks: Tick[] = [];
  const records: NewRecord[] = [];
  let sizeBytes = 0;
  for (const each of due.sort((some, other) => some.nextMs - other.nextMs)) {
    const { definition, revision, lastOffset } = each;
    if (sizeBytes >= ROUND.bytesMax || next.evaluated >= ROUND.expressionsMax)
      return { ticks, records, restMs: nowMs, problem: next.problem };
    const nextMs = next.after(definition, each.nextMs);
    if (nextMs === undefined) continue;
    // While the last job waits, it stands for the ticks that follow. So an outage of the workers leaves no pile.
    const hasJob = each.nextMs <= nowMs && !isWaiting(lastOffset);
    ticks.push({ id: definition.id, revision, nextMs, hasJob });
    if (hasJob) records.push(jobOf(each, stampMs));
    sizeBytes += bytesOf(definition);
  }
  return { ticks, records, restMs, problem: next.problem };
}

/** Many schedules share an expression, which is evaluated once. */
class NextTicks {
  evaluated = 0;
  problem: string | undefined;
  readonly #nowMs: number;
  readonly #known = new Map<string, number | undefined>();

  constructor(nowMs: number) {
    this.#nowMs = nowMs;
  }

  /** `tickMs` is ahead if the clocks were set back. */
  after(timing: Timing, tickMs: number): number | undefined {
    if (timing.everyMs > 0) return tickAfter(timing, this.#nowMs, Math.min(tickMs, this.#nowMs));
    const key = `${tickMs} ${timing.timeZone} ${timing.cron}`;
    if (!this.#known.has(key)) this.#known.set(key, this.#evaluate(timing, tickMs));
    return this.#known.get(key);
  }

  #evaluate(timing: Timing, tickMs: number): number | undefined {
    const nowMs = this.#nowMs;
    try {
      const nextMs = tickMs <= nowMs ? tickAfterDue(timing, nowMs, tickMs) : tickAfter(timing, nowMs);
      this.evaluated++;
      return nextMs;
    } catch (error) {
      this.problem = messageOf(error);
      return undefined;
    }
  }
}

export function jobOf(
  { definition: { id, value, headers }, nextMs, lastTickMs }: Schedule,
  timestamp: number,
): NewRecord {
  const key = Buffer.from(id);
  const own: RecordHeader[] = [
    { key: JOB_HEADER.schedule, value: key },
    { key: JOB_HEADER.tick, value: Buffer.from(`${nextMs}`) },
  ];
  if (lastTickMs !== undefined) own.push({ key: JOB_HEADER.previousTick, value: Buffer.from(`${lastTickMs}`) });
  return { timestamp, key, value, headers: [...headers, ...own] };
}
