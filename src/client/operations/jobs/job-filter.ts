/** The filters of the lists of jobs, which the command line and the console share. */
import type { StateWithList } from './job.ts';

/** Stands for the reason of a failure that has none, as in `flotilla groups describe`. */
export const NO_REASON = '(none given)';

/** A job must match all that is given. */
export interface DeadJobFilter {
  readonly key?: string | undefined;
  readonly id?: string | undefined;
  /** A part of the reason, in any case. */
  readonly reason?: string | undefined;
  /** A whole reason. It matches those that share its row among the group's failures. */
  readonly reasonLike?: string | undefined;
}

export interface JobFilter extends DeadJobFilter {
  readonly dueFromMs?: number | undefined;
  /** Exclusive. */
  readonly dueUntilMs?: number | undefined;
}

export const FILTERS_OF_STATE: Readonly<Record<StateWithList, readonly (keyof JobFilter)[]>> = {
  running: ['key', 'id'],
  retrying: ['key', 'id'],
  scheduled: ['key', 'id', 'dueFromMs', 'dueUntilMs'],
  dead: ['key', 'id', 'reason', 'reasonLike'],
};

export function hasFilter(filter: JobFilter): boolean {
  return Object.values(filter).some((value) => value !== undefined);
}
