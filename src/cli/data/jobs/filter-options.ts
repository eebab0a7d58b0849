/** The options that filter jobs. */
import { type Command, InvalidArgumentError } from 'commander';
import { STATES_WITH_LISTS, type StateWithList } from '../../../client/operations/jobs/job.ts';
import { type DeadJobFilter, FILTERS_OF_STATE, type JobFilter } from '../../../client/operations/jobs/job-filter.ts';
import { nodeClock } from '../../../node/node-time.ts';
import { DURATION } from '../../../std/quantities.ts';
import { isTimestamp, someText, timeOf } from '../../option-values.ts';

export interface FilterOptions extends DeadJobFilter {
  readonly dueFrom?: number;
  readonly dueUntil?: number;
}

const FLAGS = [
  ['reason', '--reason'],
  ['reasonLike', '--reason-like'],
  ['dueFromMs', '--due-from'],
  ['dueUntilMs', '--due-until'],
] as const;

export function addFilterOptions(command: Command): Command {
  return command
    .option('--key <KEY>', 'only the jobs with this key')
    .option('--id <ID>', 'only the jobs with this id', someText)
    .option('--reason <TEXT>', 'only the dead jobs whose reason contains this text, in any case', someText)
    .option('--reason-like <REASON>', 'only the dead jobs of this row of failures in groups describe', someText);
}

export function addDueOptions(command: Command): Command {
  return command
    .option('--due-from <TIME>', 'only the scheduled jobs that are due from this time on, such as 2h from now', dueTime)
    .option('--due-until <TIME>', 'only the scheduled jobs that are due before this time', dueTime);
}

/** Throws for a filter that the state does not have. */
export function filterOf(state: StateWithList, options: FilterOptions): JobFilter {
  const { key, id, reason, reasonLike, dueFrom: dueFromMs, dueUntil: dueUntilMs } = options;
  const filter = { key, id, reason, reasonLike, dueFromMs, dueUntilMs };
  for (const [name, flag] of FLAGS) {
    const states = STATES_WITH_LISTS.filter((each) => FILTERS_OF_STATE[each].includes(name));
    if (filter[name] !== undefined && !states.includes(state))
      throw new Error(`${flag} needs --state ${states.join(' or ')}`);
  }
  if (dueUntilMs !== undefined && dueUntilMs <= (dueFromMs ?? -1))
    throw new Error('--due-until must be after --due-from');
  return filter;
}

/** A duration counts forwards, because no scheduled job is due in the past. */
function dueTime(text: string): number {
  const nowMs = nodeClock.wallMs();
  const aheadMs = isTimestamp(text) ? undefined : DURATION.parse(text);
  const timeMs = aheadMs === undefined ? timeOf(text, nowMs) : nowMs + Number(aheadMs);
  if (timeMs !== undefined && timeMs >= 0 && Number.isSafeInteger(timeMs)) return timeMs;
  throw new InvalidArgumentError(
    'Expected a time such as 2030-01-31T12:00:00Z, or a duration from now such as 15m or 2h.',
  );
}
