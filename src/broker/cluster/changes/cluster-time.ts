import type { Outcome } from '../controller/change-outcomes.ts';
import { OK } from '../controller/change-outcomes.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';

export interface ClusterTimeCommand {
  readonly kind: 'clusterTime';
  readonly timeMs: number;
}

export const clusterTime: CommandDefinition<ClusterTimeCommand> & ChangeDefinition<ClusterTimeCommand, Outcome> = {
  kind: 'clusterTime',
  code: 10,
  write: (writer, { timeMs }) => writer.int64(timeMs),
  read: (reader) => ({ timeMs: reader.int64() }),
  plan: (_, change) => ({ command: change, finish: () => OK }),
  // Never moves back, because time-based deletions cannot be undone.
  apply: (state, { timeMs }) => ({
    state: state.with({ clusterTimeMs: Math.max(state.clusterTimeMs ?? 0, timeMs) }),
    result: DONE,
  }),
};
