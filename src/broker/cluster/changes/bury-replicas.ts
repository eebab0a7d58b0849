import { METADATA_GROUP_ID, type ReplicaId } from '../../../std/brands.ts';
import type { Outcome } from '../change-outcomes.ts';
import { readList, writeList } from '../list-codec.ts';
import type { Tombstone } from '../metadata-image.ts';
import { readTombstone, writeTombstone } from '../replica-codec.ts';
import type { ItemOutcome } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { planAsAsked } from './plan-as-asked.ts';
import { withTombstones } from './tombstones.ts';

/**
 * Their stores still have these replicas, but lost what was in their logs, perhaps their removal: a tombstone for each
 * that was given out and is not placed any more.
 */
export interface BuryReplicas {
  readonly kind: 'buryReplicas';
  readonly replicas: readonly Tombstone[];
}

export const buryReplicas: CommandDefinition<BuryReplicas> & ChangeDefinition<BuryReplicas, readonly Outcome[]> = {
  kind: 'buryReplicas',
  code: 13,
  write(writer, { replicas }) {
    writeList(writer, replicas, (replica) => writeTombstone(writer, replica));
  },
  read: (reader) => ({ replicas: readList(reader, () => readTombstone(reader)) }),
  plan: planAsAsked,
  /**
   * A replica id means one replica for ever, so one that was given out and is placed nowhere has been removed: the
   * store that has it still did not hear, or forgot.
   */
  apply(state, { replicas }) {
    const placed = new Set<ReplicaId>();
    for (const { metadataReplicaId } of state.registrations.values()) placed.add(metadataReplicaId);
    for (const { partitions } of state.topics.values()) {
      for (const placement of partitions) {
        for (const replica of [...placement.replicas, ...placement.removing]) placed.add(replica.replicaId);
      }
    }
    const buried: Tombstone[] = [];
    const outcomes = replicas.map((replica): ItemOutcome => {
      if (state.registrations.get(replica.brokerId)?.storeId !== replica.storeId) return 'unknownBroker';
      if (replica.groupId === METADATA_GROUP_ID || replica.replicaId >= state.nextReplicaId) return 'conflict';
      if (placed.has(replica.replicaId)) return 'conflict';
      buried.push(replica);
      return 'done';
    });
    return { state: state.with({ tombstones: withTombstones(state, buried) }), result: { kind: 'items', outcomes } };
  },
};
