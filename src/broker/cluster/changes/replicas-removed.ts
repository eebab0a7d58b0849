import { type ReplicaId, replicaId } from '../../../std/brands.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { planUnchanged } from './plan-unchanged.ts';

/** Confirms that these replicas were deleted from disk. */
export interface ReplicasRemoved {
  readonly kind: 'replicasRemoved';
  readonly replicaIds: readonly ReplicaId[];
}

export const replicasRemoved: CommandDefinition<ReplicasRemoved> &
  ChangeDefinition<ReplicasRemoved, readonly Outcome[]> = {
  kind: 'replicasRemoved',
  code: 7,
  write: (writer, { replicaIds }) => writeList(writer, replicaIds, (id) => writer.int64(id)),
  read: (reader) => ({ replicaIds: readList(reader, () => replicaId(reader.int64())) }),
  plan: planUnchanged,
  apply: (state, { replicaIds }) => ({
    state: state.with({ deletionMarkers: state.deletionMarkers.withChanges([], replicaIds) }),
    result: { kind: 'items', outcomes: replicaIds.map(() => 'done') },
  }),
};
