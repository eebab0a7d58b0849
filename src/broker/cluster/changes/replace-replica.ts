import { type ReplicaId, replicaId } from '../../../std/brands.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { itemOutcomes, toOutcome } from '../controller/change-outcomes.ts';
import type { ReplicaPlacement } from '../metadata/metadata-image.ts';
import { type Applied, DONE, type ItemOutcome } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { deletionMarkersOf, withDeletionMarkers } from './deletion-markers.ts';
import { type PartitionVersion, readPartitionVersion, writePartitionVersion } from './partition-version.ts';

/** Replaces a replica that may have forgotten a vote with a new one in the same data directory. */
export interface ReplaceReplica extends PartitionVersion {
  readonly kind: 'replaceReplica';
  readonly replicaId: ReplicaId;
}

export const replaceReplica: CommandDefinition<ReplaceReplica> & ChangeDefinition<ReplaceReplica, Outcome> = {
  kind: 'replaceReplica',
  code: 12,
  write(writer, command) {
    writePartitionVersion(writer, command);
    writer.int64(command.replicaId);
  },
  read: (reader) => ({ ...readPartitionVersion(reader), replicaId: replicaId(reader.int64()) }),
  plan: (_, change) => ({ command: change, finish: (applied) => toOutcome(itemOutcomes(applied)[0]!) }),
  /** The old replica takes no part in its group, so it is marked for deletion before the configuration changes. */
  apply(state, { topicId, partition, version, replicaId: lostId }) {
    const refused = (outcome: ItemOutcome): Applied => ({ state, result: { kind: 'items', outcomes: [outcome] } });
    const topic = state.topicById(topicId);
    const placement = topic?.partitions[partition];
    if (topic === undefined || placement === undefined) return refused('unknownTopic');
    const lost = placement.replicas.find((replica) => replica.replicaId === lostId);
    if (placement.version !== version || lost === undefined) return refused('conflict');
    // If the broker has a new data directory, the replica was already replaced.
    if (state.registrations.get(lost.brokerId)?.storeId !== lost.storeId) return refused('unknownBroker');
    const successor: ReplicaPlacement = { ...lost, replicaId: replicaId(state.nextReplicaId) };
    const replicas = placement.replicas.map((replica) => (replica === lost ? successor : replica));
    const changed = { ...placement, replicas, version: version + 1 };
    const next = state.withTopic({ ...topic, partitions: topic.partitions.with(partition, changed) });
    return {
      state: next.with({
        nextReplicaId: state.nextReplicaId + 1,
        deletionMarkers: withDeletionMarkers(next, deletionMarkersOf(next, placement, [lost])),
      }),
      result: DONE,
    };
  },
};
