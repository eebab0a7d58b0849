import type { Outcome } from '../controller/change-outcomes.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import type { ItemOutcome } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { deletionMarkersOf, withDeletionMarkers } from './deletion-markers.ts';
import { type PartitionVersion, readPartitionVersion, writePartitionVersion } from './partition-version.ts';
import { planUnchanged } from './plan-unchanged.ts';

/** Reports that these partitions' Raft configurations have reached their targets. */
export interface ReplicasFinal {
  readonly kind: 'replicasFinal';
  readonly partitions: readonly PartitionVersion[];
}

export const replicasFinal: CommandDefinition<ReplicasFinal> & ChangeDefinition<ReplicasFinal, readonly Outcome[]> = {
  kind: 'replicasFinal',
  code: 9,
  write(writer, { partitions }) {
    writeList(writer, partitions, (partition) => writePartitionVersion(writer, partition));
  },
  read: (reader) => ({ partitions: readList(reader, () => readPartitionVersion(reader)) }),
  plan: planUnchanged,
  apply(state, { partitions }) {
    let next = state;
    const outcomes = partitions.map(({ topicId, partition, version }): ItemOutcome => {
      const topic = next.topicById(topicId);
      const placement = topic?.partitions[partition];
      if (topic === undefined || placement === undefined) return 'unknownTopic';
      // A newer target may have taken a removed replica back.
      if (placement.version !== version) return 'conflict';
      const deletionMarkers = withDeletionMarkers(next, deletionMarkersOf(next, placement, placement.removing));
      const changed = { ...placement, removing: [], movedFrom: undefined };
      next = next
        .withTopic({ ...topic, partitions: topic.partitions.with(partition, changed) })
        .with({ deletionMarkers });
      return 'done';
    });
    return { state: next, result: { kind: 'items', outcomes } };
  },
};
