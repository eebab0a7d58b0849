import type { Outcome } from '../controller/change-outcomes.ts';
import { OK } from '../controller/change-outcomes.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';

/** All replicas have their state from the backup, or from a leader. */
export interface RestoreComplete {
  readonly kind: 'restoreComplete';
}

export const restoreComplete: CommandDefinition<RestoreComplete> & ChangeDefinition<RestoreComplete, Outcome> = {
  kind: 'restoreComplete',
  code: 15,
  write: () => {},
  read: () => ({}),
  plan: ({ state }, change) => ({
    command: state.restored?.isComplete === false ? change : undefined,
    finish: () => OK,
  }),
  apply: (state) => ({
    state: state.restored === undefined ? state : state.with({ restored: { ...state.restored, isComplete: true } }),
    result: DONE,
  }),
};
