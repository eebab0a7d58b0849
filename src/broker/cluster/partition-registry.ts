/**
 * Reconciles the local replicas with the metadata image, and looks them up by topic or group.
 *
 * A replica is created when the image assigns it to this data directory. It is deleted only on a deletion marker, never
 * because it is absent, and the deletion is reported to the controller. Lookups stop finding a deleted topic in the
 * event loop turn that applies the deletion.
 */

import type { Member, Membership } from '../../raft/core/types.ts';
import type { RaftGroup, RaftGroups } from '../../raft/raft-group.ts';
import { type BrokerId, type GroupId, METADATA_GROUP_ID, type ReplicaId } from '../../std/brands.ts';
import type { Timers } from '../../std/environment.ts';
import type { PartitionLog } from '../partition/partition-log.ts';
import { DeletedEpochs } from './deleted-epochs.ts';
import {
  type DeletionMarker,
  originOf,
  type PartitionPlacement,
  type ReplicaPlacement,
  type TopicImage,
} from './metadata/metadata-image.ts';
import { MetadataState } from './metadata/metadata-state.ts';
import { FirstElections } from './placement/first-elections.ts';
import { firstReplicasOf } from './placement/first-replicas.ts';
import { encodeReplicaDescriptor } from './replica-descriptor.ts';

export interface PartitionRegistryOptions {
  readonly brokerId: BrokerId;
  /** Hex. */
  readonly storeId: string;
  readonly raft: RaftGroups;
  readonly timers: Timers;
  /** Outgoing replicas are then created too, because their files may be the only ones with the records. */
  hasLostWal?(): boolean;
  /** Wraps a local group, whose state machine was already created from its descriptor. */
  openPartition(group: RaftGroup, topic: TopicImage, partition: number): PartitionLog;
  /** Called after opening, and whenever the effective configs may have changed. */
  configure?(partition: PartitionLog, topic: TopicImage): void;
  /** Called before a replica is removed, because its topic was deleted or it left the group. */
  closePartition?(partition: PartitionLog): void;
  /** Called once the replicas are deleted from disk. Must be idempotent. */
  onRemoved(replicaIds: readonly ReplicaId[]): void;
  /** Stops the broker if a deletion fails. */
  fail(error: unknown): void;
}

export class PartitionRegistry {
  readonly #options: PartitionRegistryOptions;
  /** By name, then by partition number. */
  readonly #byTopic = new Map<string, (PartitionLog | undefined)[]>();
  readonly #byGroup = new Map<GroupId, PartitionLog>();
  readonly #removing = new Set<ReplicaId>();
  /** Replicas that must be deleted before their local successors can be created. */
  readonly #successors = new Map<ReplicaId, { readonly topic: string; readonly partition: number }>();
  readonly #elections: FirstElections;
  readonly #deletedEpochs = new DeletedEpochs();
  #reconciled: MetadataState | undefined;

  constructor(options: PartitionRegistryOptions) {
    this.#options = options;
    this.#elections = new FirstElections(options.raft, options.timers);
  }

  get(topic: string, partition: number): PartitionLog | undefined {
    return this.#byTopic.get(topic)?.[partition];
  }

  byGroup(groupId: GroupId): PartitionLog | undefined {
    return this.#byGroup.get(groupId);
  }

  all(): Iterable<PartitionLog> {
    return this.#byGroup.values();
  }

  /** Applies the changes since the last call. */
  reconcile(image: MetadataState): void {
    // Corruption can roll the image back. Acting on it could recreate removed replicas under ids that have voted.
    if (image.appliedIndex < (this.#options.raft.get(METADATA_GROUP_ID)?.commitIndexAtStart ?? 0)) return;
    const previous = this.#reconciled ?? MetadataState.initial(image.clusterId);
    this.#reconciled = image;
    for (const name of image.topics.changedSince(previous.topics)) {
      this.#reconcileTopic(name, previous.topics.get(name), image.topics.get(name));
    }
    if (previous.brokerConfigs !== image.brokerConfigs) this.#configureAll(image);
    for (const id of image.deletionMarkers.changedSince(previous.deletionMarkers)) {
      const marker = image.deletionMarkers.get(id);
      if (marker !== undefined) this.#bury(marker);
    }
  }

  close(): void {
    this.#elections.close();
  }

  #reconcileTopic(name: string, before: TopicImage | undefined, topic: TopicImage | undefined): void {
    if (before !== undefined && before.topicId !== topic?.topicId) {
      const { raft } = this.#options;
      const termOf = ({ groupId }: PartitionPlacement): number =>
        raft.get(groupId)?.currentTerm ?? raft.leaderOf(groupId)?.term ?? 0;
      this.#deletedEpochs.add(name, before.partitions.map(termOf));
      for (const partition of this.#byTopic.get(name) ?? []) {
        if (partition === undefined) continue;
        this.#byGroup.delete(partition.groupId);
        this.#options.closePartition?.(partition);
      }
      this.#byTopic.delete(name);
      before = undefined;
    }
    if (topic === undefined) return;
    for (const placement of topic.partitions) {
      const old = before?.partitions[placement.partition];
      if (old !== placement) this.#reconcilePartition(topic, placement);
    }
    if (before !== undefined && before.configs !== topic.configs) this.#configure(topic);
  }

  #reconcilePartition(topic: TopicImage, placement: PartitionPlacement): void {
    const before = this.#options.raft.get(placement.groupId);
    const own = this.#ownOf(placement);
    if (before !== undefined && own !== undefined && before.replicaId !== own.replicaId) {
      // A broker has at most one replica of a group.
      this.#successors.set(before.replicaId, { topic: topic.name, partition: placement.partition });
      return;
    }
    if (this.#byGroup.has(placement.groupId)) return;
    const group = this.#options.raft.get(placement.groupId) ?? this.#create(topic, placement);
    if (group === undefined) return;
    // An outgoing replica is served too, because it may lead until the final configuration.
    const partition = this.#options.openPartition(group, topic, placement.partition);
    let partitions = this.#byTopic.get(topic.name);
    if (partitions === undefined) {
      partitions = [];
      this.#byTopic.set(topic.name, partitions);
    }
    partitions[placement.partition] = partition;
    this.#byGroup.set(placement.groupId, partition);
    this.#options.configure?.(partition, topic);
  }

  /** Creates the local replica, if `placement` has one. */
  #create(topic: TopicImage, placement: PartitionPlacement): RaftGroup | undefined {
    const { firstVoters, outgoing } = this.#creatable(placement);
    const own = this.#ownOf({ replicas: [...placement.replicas, ...outgoing] });
    if (own === undefined) return undefined;
    const isFirstVoter = firstVoters.includes(own);
    const initialState = isFirstVoter ? originOf(this.#reconciled!, topic.topicId, placement)?.seed : undefined;
    const group = this.#options.raft.create({
      groupId: placement.groupId,
      replicaId: own.replicaId,
      membership: isFirstVoter ? foundingMembership(firstVoters) : joiningMembership(placement, own),
      descriptor: encodeReplicaDescriptor({
        kind: 'partition',
        topic: topic.name,
        topicId: topic.topicId,
        partition: placement.partition,
        isInternal: topic.isInternal,
      }),
      initialState,
      firstTerm: isFirstVoter ? this.#deletedEpochs.of(topic.name) : undefined,
    });
    // A restored replica campaigns by itself once it can lead.
    const campaigns = placement.version === 0 && placement.replicas[0] === own && initialState === undefined;
    if (campaigns) this.#elections.begin(placement.groupId);
    return group;
  }

  /** Which replicas start as voters, and which outgoing ones are still created. */
  #creatable(placement: PartitionPlacement): Record<'firstVoters' | 'outgoing', readonly ReplicaPlacement[]> {
    const first = firstReplicasOf(this.#reconciled!, placement) ?? [];
    if (!this.#options.hasLostWal?.()) return { firstVoters: first, outgoing: first };
    // After the loss of the WAL, any replica may have existed before and have left files.
    return { firstVoters: placement.version === 0 ? first : [], outgoing: placement.removing };
  }

  #ownOf({ replicas }: Pick<PartitionPlacement, 'replicas'>): ReplicaPlacement | undefined {
    const { brokerId, storeId } = this.#options;
    return replicas.find((replica) => replica.brokerId === brokerId && replica.storeId === storeId);
  }

  /** Creates a deleted replica's successor, if one is still assigned. */
  #succeed(removed: ReplicaId): void {
    const successor = this.#successors.get(removed);
    this.#successors.delete(removed);
    const topic = successor === undefined ? undefined : this.#reconciled?.topics.get(successor.topic);
    const placement = topic?.partitions[successor?.partition ?? 0];
    if (topic !== undefined && placement !== undefined) this.#reconcilePartition(topic, placement);
  }

  #configureAll(image: MetadataState): void {
    for (const name of this.#byTopic.keys()) {
      const topic = image.topics.get(name);
      if (topic !== undefined) this.#configure(topic);
    }
  }

  #configure(topic: TopicImage): void {
    for (const partition of this.#byTopic.get(topic.name) ?? []) {
      if (partition !== undefined) this.#options.configure?.(partition, topic);
    }
  }

  #bury(marker: DeletionMarker): void {
    const { brokerId, storeId, raft, onRemoved, fail } = this.#options;
    const { groupId, replicaId } = marker;
    if (marker.brokerId !== brokerId || marker.storeId !== storeId || this.#removing.has(replicaId)) return;
    if (raft.get(groupId)?.replicaId === replicaId) this.#forget(groupId);
    this.#removing.add(replicaId);
    // A replica that the WAL no longer has may still have files, if a crash interrupted its removal.
    raft.remove(groupId, replicaId).then(() => {
      this.#removing.delete(replicaId);
      onRemoved([replicaId]);
      this.#succeed(replicaId);
    }, fail);
  }

  /** Closes a replica that left its group while the topic still exists. */
  #forget(groupId: GroupId): void {
    const partition = this.#byGroup.get(groupId);
    if (partition === undefined) return;
    this.#byGroup.delete(groupId);
    const partitions = this.#byTopic.get(partition.topic);
    if (partitions?.[partition.partition] === partition) partitions[partition.partition] = undefined;
    this.#options.closePartition?.(partition);
  }
}

/** A group's first replicas must all start with the same voters. */
function foundingMembership(first: readonly ReplicaPlacement[]): Membership {
  return { voters: first.map(member), votersOutgoing: [], learners: [] };
}

/** A later replica is a learner until its log has a membership, so that it never campaigns. */
function joiningMembership(placement: PartitionPlacement, own: ReplicaPlacement): Membership {
  // Excludes the replica on this broker's previous data directory.
  const others = [...placement.replicas, ...placement.removing].filter(({ brokerId }) => brokerId !== own.brokerId);
  return { voters: others.map(member), votersOutgoing: [], learners: [member(own)] };
}

function member({ replicaId, brokerId, storeId }: ReplicaPlacement): Member {
  return { replicaId, brokerId, storeId };
}
