import { type BrokerId, replicaId } from '../../../std/brands.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import type { ReplicaPlacement } from '../metadata/metadata-image.ts';
import { hasAt } from '../migrations/earlier-levels.ts';
import { hostsOf } from '../placement/hosts.ts';
import type { ItemOutcome } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { readBrokerIds, writeBrokerIds } from './partition-brokers.ts';
import { type PartitionVersion, readPartitionVersion, writePartitionVersion } from './partition-version.ts';
import { planUnchanged } from './plan-unchanged.ts';

interface PartitionTarget extends PartitionVersion {
  /** Preferred leader first. */
  readonly brokerIds: readonly BrokerId[];
}

/** Sets reassignment targets. */
export interface SetReplicas {
  readonly kind: 'setReplicas';
  readonly partitions: readonly PartitionTarget[];
}

export const setReplicas: CommandDefinition<SetReplicas> & ChangeDefinition<SetReplicas, readonly Outcome[]> = {
  kind: 'setReplicas',
  code: 8,
  write(writer, { partitions }) {
    writeList(writer, partitions, (partition) => {
      writePartitionVersion(writer, partition);
      writeBrokerIds(writer, partition.brokerIds);
    });
  },
  read: (reader) => ({
    partitions: readList(reader, () => ({ ...readPartitionVersion(reader), brokerIds: readBrokerIds(reader) })),
  }),
  plan: planUnchanged,
  apply(state, { partitions }) {
    let next = state;
    const outcomes = partitions.map(({ topicId, partition, version, brokerIds }): ItemOutcome => {
      const topic = next.topicById(topicId);
      const placement = topic?.partitions[partition];
      if (topic === undefined || placement === undefined) return 'unknownTopic';
      if (placement.version !== version) return 'conflict';
      if (brokerIds.length === 0 || new Set(brokerIds).size < brokerIds.length) return 'conflict';
      // The mover plans outside the controller's queue, so a broker may have registered another host since.
      const isNew = (id: BrokerId): boolean => placement.replicas.every((replica) => replica.brokerId !== id);
      const isCrowding = (id: BrokerId, at: number): boolean => hostsOf(state).isTaken(id, brokerIds.toSpliced(at, 1));
      if (brokerIds.some((id, at) => isNew(id) && isCrowding(id, at))) return 'conflict';
      let nextReplicaId = next.nextReplicaId;
      // An outgoing replica still exists, and is reused if its broker is assigned again.
      const existing = [...placement.replicas, ...placement.removing];
      const replicas: ReplicaPlacement[] = [];
      for (const id of brokerIds) {
        const storeId = next.registrations.get(id)?.storeId;
        if (storeId === undefined) return 'unknownBroker';
        const kept = existing.find((replica) => replica.brokerId === id && replica.storeId === storeId);
        replicas.push(kept ?? { replicaId: replicaId(nextReplicaId++), brokerId: id, storeId });
      }
      const removing = existing.filter((replica) => !replicas.includes(replica));
      const movedFrom = placement.movedFrom ?? placement.replicas.map((replica) => replica.brokerId);
      const changed = {
        ...placement,
        replicas,
        removing,
        version: version + 1,
        movedFrom: hasAt(next.featureLevel, 'reassignment') ? movedFrom : undefined,
      };
      next = next
        .withTopic({ ...topic, partitions: topic.partitions.with(partition, changed) })
        .with({ nextReplicaId });
      return 'done';
    });
    return { state: next, result: { kind: 'items', outcomes } };
  },
};
