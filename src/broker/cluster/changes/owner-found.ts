import type { Outcome } from '../controller/change-outcomes.ts';
import { OK } from '../controller/change-outcomes.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import { type BackupOwner, readOwner, writeOwner } from '../metadata/ownership-state.ts';
import { hasAt } from '../migrations/earlier-levels.ts';
import { DONE } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';

/** Records the owner of this cluster's backup, so that it stays known while the object store is unavailable. */
export interface OwnerFound {
  readonly kind: 'ownerFound';
  readonly owner: BackupOwner;
}

export const ownerFound: CommandDefinition<OwnerFound> & ChangeDefinition<OwnerFound, Outcome> = {
  kind: 'ownerFound',
  code: 30,
  write: (writer, { owner }) => writeOwner(writer, owner),
  read: (reader) => ({ owner: readOwner(reader) }),
  // Below the required feature level, each broker keeps the owner in memory only.
  plan: ({ state }, change) => ({
    command: isNews(state, change) ? change : undefined,
    finish: () => OK,
  }),
  apply: (state, found) => ({
    state: isNews(state, found) ? state.with({ ownership: { ...state.ownership, owner: found.owner } }) : state,
    result: DONE,
  }),
};

function isNews({ featureLevel, ownership }: MetadataState, { owner }: OwnerFound): boolean {
  return hasAt(featureLevel, 'takeOver') && owner.number > (ownership.owner?.number ?? 0);
}
