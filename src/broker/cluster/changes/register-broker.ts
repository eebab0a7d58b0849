import type { StoreClaim } from '../../../raft/identity/store-claim.ts';
import { type BrokerId, type ReplicaId, replicaId } from '../../../std/brands.ts';
import {
  type BrokerEndpoints,
  readBrokerHost,
  readEndpoints,
  writeBrokerHost,
  writeEndpoints,
} from '../metadata/broker-endpoints.ts';
import type { ReplicaPlacement, TopicImage } from '../metadata/metadata-image.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';

/** Registering a known broker with a different `storeId` retires its old data directory. */
export interface RegisterBroker {
  readonly kind: 'registerBroker';
  readonly broker: BrokerEndpoints;
  /** 0 allocates a new id. */
  readonly metadataReplicaId: ReplicaId | 0;
}

export interface RegisterBrokerChange {
  readonly kind: 'registerBroker';
  readonly broker: BrokerEndpoints;
  /** The lost data directory that the operator says this one replaces. */
  readonly replaces?: string;
}

/** No `metadataReplicaId` means rejection: for the reason in `claim`, or else because the directory is retired. */
export interface RegisterBrokerResult {
  readonly metadataReplicaId?: ReplicaId;
  readonly claim?: StoreClaim;
}

export const registerBroker: CommandDefinition<RegisterBroker> &
  ChangeDefinition<RegisterBrokerChange, RegisterBrokerResult, RegisterBroker> = {
  kind: 'registerBroker',
  code: 1,
  write(writer, { broker, metadataReplicaId }) {
    writeEndpoints(writer, broker);
    writer.int64(metadataReplicaId);
    if (broker.brokerHost !== undefined) writeBrokerHost(writer, broker.brokerHost);
  },
  read(reader) {
    const broker = readEndpoints(reader);
    const metadataReplicaId = replicaId(reader.int64());
    return {
      broker: reader.remaining === 0 ? broker : { ...broker, brokerHost: readBrokerHost(reader) },
      metadataReplicaId,
    };
  },
  plan({ membership: { voters, votersOutgoing, learners } }, { broker }) {
    const member = [...voters, ...votersOutgoing, ...learners].find(
      (candidate) => candidate.brokerId === broker.brokerId && candidate.storeId === broker.storeId,
    );
    return {
      command: { kind: 'registerBroker', broker, metadataReplicaId: member?.replicaId ?? 0 },
      finish(applied) {
        return applied?.kind === 'registered' ? { metadataReplicaId: applied.metadataReplicaId } : {};
      },
    };
  },
  apply(state, { broker, metadataReplicaId }) {
    if (state.retiredStores.has(broker.storeId)) return { state, result: { kind: 'storeRetired' } };
    const known = state.registrations.get(broker.brokerId);
    let nextReplicaId = state.nextReplicaId;
    let ownReplicaId: ReplicaId;
    if (known?.storeId === broker.storeId) ownReplicaId = known.metadataReplicaId;
    else ownReplicaId = metadataReplicaId === 0 ? replicaId(nextReplicaId++) : metadataReplicaId;
    const registration = { ...broker, metadataReplicaId: ownReplicaId };
    let next = state.with({
      registrations: new Map(state.registrations).set(broker.brokerId, registration),
      nextReplicaId,
      // Unregistering (an empty host) ends a drain, since the id may be reused by a new broker.
      drained: broker.host === '' ? new Set([...state.drained].filter((id) => id !== broker.brokerId)) : state.drained,
    });
    if (known !== undefined && known.storeId !== broker.storeId) {
      next = replaceStore(next, broker.brokerId, known.storeId, broker.storeId);
    }
    return { state: next, result: { kind: 'registered', metadataReplicaId: ownReplicaId } };
  },
};

/** Assigns a successor on the new directory for every replica on the old one. Each group changes its own voters. */
function replaceStore(state: MetadataState, broker: BrokerId, oldStoreId: string, newStoreId: string): MetadataState {
  let nextReplicaId = state.nextReplicaId;
  const changed: [string, TopicImage][] = [];
  // Sorted, so that all brokers allocate the same replica ids.
  for (const name of [...state.topics.keys()].sort()) {
    const topic = state.topics.get(name) as TopicImage;
    let isChanged = false;
    const partitions = topic.partitions.map((partition) => {
      const lost = partition.replicas.find((replica) => replica.brokerId === broker && replica.storeId === oldStoreId);
      if (lost === undefined) return partition;
      isChanged = true;
      const successor: ReplicaPlacement = {
        replicaId: replicaId(nextReplicaId++),
        brokerId: broker,
        storeId: newStoreId,
      };
      return {
        ...partition,
        replicas: partition.replicas.map((replica) => (replica === lost ? successor : replica)),
        removing: [...partition.removing, lost],
        version: partition.version + 1,
      };
    });
    if (isChanged) changed.push([name, { ...topic, partitions }]);
  }
  // The old directory can never confirm these deletions.
  const orphaned = [...state.deletionMarkers.values()].filter((marker) => marker.storeId === oldStoreId);
  return state.with({
    nextReplicaId,
    topics: state.topics.withChanges(changed),
    retiredStores: new Set(state.retiredStores).add(oldStoreId),
    deletionMarkers: state.deletionMarkers.withChanges(
      [],
      orphaned.map((marker) => marker.replicaId),
    ),
  });
}
