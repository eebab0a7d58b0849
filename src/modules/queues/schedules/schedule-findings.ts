/** The findings name no schedule, because its id is the key of its jobs. */
import { advise, type Finding } from '../../../admin-api/finding.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { counted } from '../../../std/counted.ts';
import type { LedSchedules } from './led-schedules.ts';

const LATE_MS = 60_000;

export function* scheduleFindings({ tickers, nowMs }: LedSchedules): Generator<Finding> {
  for (const { log, problem } of tickers) {
    const { topic, jobs, shares } = log;
    const all = [...jobs.schedules.byId.values()];
    const command = flotillaCommand('schedules', 'list', { operand: topic });
    const late = all.filter(({ nextMs }) => nextMs < nowMs - LATE_MS).length;
    if (late > 0)
      yield {
        code: 'schedules-late',
        severity: 'warning',
        problem: `Topic ${topic} has ${counted(late, 'schedule')} whose tick is over a minute late`,
        cause: problem ?? 'More ticks are due than the leader can add',
        consequence: 'Each adds one job for all the ticks that it has missed, once that is resolved',
        ...advise('Resolve that problem. To see the schedules', command),
      };
    if (shares.size === 0 && all.some(({ lastOffset }) => jobs.progress.isWaiting(lastOffset)))
      yield {
        code: 'schedules-without-workers',
        severity: 'notice',
        problem: `Topic ${topic} has schedules, but no share group reads it`,
        cause: 'No worker has started yet. A consumer group does not count',
        consequence: 'A schedule adds no further job until its last one has started',
        ...advise('Start a worker, or remove the schedules. To see them', command),
      };
  }
}
