import { METADATA_GROUP_ID, type ReplicaId } from '../../../std/brands.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import type { DeletionMarker } from '../metadata/metadata-image.ts';
import { readDeletionMarker, writeDeletionMarker } from '../metadata/replica-codec.ts';
import type { ItemOutcome } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { withDeletionMarkers } from './deletion-markers.ts';
import { planUnchanged } from './plan-unchanged.ts';

/** Adds deletion markers for unassigned replicas whose corrupt WAL may have lost the record of their removal. */
export interface BuryReplicas {
  readonly kind: 'buryReplicas';
  readonly replicas: readonly DeletionMarker[];
}

export const buryReplicas: CommandDefinition<BuryReplicas> & ChangeDefinition<BuryReplicas, readonly Outcome[]> = {
  kind: 'buryReplicas',
  code: 13,
  write(writer, { replicas }) {
    writeList(writer, replicas, (replica) => writeDeletionMarker(writer, replica));
  },
  read: (reader) => ({ replicas: readList(reader, () => readDeletionMarker(reader)) }),
  plan: planUnchanged,
  /** Replica ids are never reused, so an allocated id that is assigned nowhere belongs to a removed replica. */
  apply(state, { replicas }) {
    const placed = new Set<ReplicaId>();
    for (const { metadataReplicaId } of state.registrations.values()) placed.add(metadataReplicaId);
    for (const { partitions } of state.topics.values()) {
      for (const placement of partitions) {
        for (const replica of [...placement.replicas, ...placement.removing]) placed.add(replica.replicaId);
      }
    }
    const buried: DeletionMarker[] = [];
    const outcomes = replicas.map((replica): ItemOutcome => {
      if (state.registrations.get(replica.brokerId)?.storeId !== replica.storeId) return 'unknownBroker';
      if (replica.groupId === METADATA_GROUP_ID || replica.replicaId >= state.nextReplicaId) return 'conflict';
      if (placed.has(replica.replicaId)) return 'conflict';
      buried.push(replica);
      return 'done';
    });
    return {
      state: state.with({ deletionMarkers: withDeletionMarkers(state, buried) }),
      result: { kind: 'items', outcomes },
    };
  },
};
