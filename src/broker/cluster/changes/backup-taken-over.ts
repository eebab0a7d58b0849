import type { Outcome } from '../controller/change-outcomes.ts';
import { OK } from '../controller/change-outcomes.ts';
import { readTakenOver, type TakenOverBackup, writeTakenOver } from '../metadata/ownership-state.ts';
import { hasAt } from '../migrations/earlier-levels.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';

/** Adds or replaces the record of a backup that this or another cluster took over. */
export interface BackupTakenOver {
  readonly kind: 'backupTakenOver';
  readonly backup: TakenOverBackup;
}

export const backupTakenOver: CommandDefinition<BackupTakenOver> & ChangeDefinition<BackupTakenOver, Outcome> = {
  kind: 'backupTakenOver',
  code: 31,
  write: (writer, { backup }) => writeTakenOver(writer, backup),
  read: (reader) => ({ backup: readTakenOver(reader) }),
  plan: (_, change) => ({ command: change, finish: () => OK }),
  apply(state, { backup }) {
    const { ownership, featureLevel } = state;
    if (!hasAt(featureLevel, 'takeOver')) return { state, result: DONE };
    const others = ownership.takenOver.filter(({ clusterId }) => clusterId !== backup.clusterId);
    return { state: state.with({ ownership: { ...ownership, takenOver: [...others, backup] } }), result: DONE };
  },
};
