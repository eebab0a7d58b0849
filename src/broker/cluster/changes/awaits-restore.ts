import type { PlanContext } from './plan.ts';

export const RESTORE_AWAITED = 'This cluster is waiting for a restore (restore.expected): run flotilla restore';

/** A topic or a schema that a client creates now would block the restore. */
export function awaitsRestore({ isRestoreExpected, state }: PlanContext): boolean {
  return (
    isRestoreExpected &&
    state.restored === undefined &&
    [...state.topics.values()].every(({ isInternal }) => isInternal)
  );
}
