/**
 * Replaces local replicas that may have forgotten a vote, since their ids must never act again. Each successor gets a
 * new id on the same broker, and joins as a learner.
 *
 * Replicas are replaced one at a time, and only while the others form an in-sync majority with a ready leader. No
 * acknowledged record then exists only on the corrupt replica. Requiring all others would deadlock if two of five are
 * corrupt.
 *
 * An unassigned corrupt replica has lost the record of its own removal, and gets a new deletion marker.
 */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { majority } from '../../../raft/core/quorum.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import { type BrokerId, type GroupId, METADATA_GROUP_ID, type ReplicaId } from '../../../std/brands.ts';
import type { Timers } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { ChangeClient } from '../controller/change-client.ts';
import type { PartitionPlacement } from '../metadata/metadata-image.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';

const INTERVAL_MS = 2_000;
const TIMEOUT_MS = 10_000;

export interface DamagedReplica {
  readonly groupId: GroupId;
  readonly replicaId: ReplicaId;
  readonly kind: 'entries' | 'identity';
}

export interface ReplicaReplacementOptions {
  readonly brokerId: BrokerId;
  /** Hex. */
  readonly storeId: string;
  readonly raft: Pick<RaftGroups, 'leaderOf'>;
  readonly stateMachine: MetadataStateMachine;
  readonly changes: ChangeClient;
  readonly timers: Timers;
  readonly log: Log;
  damagedReplicas(): readonly DamagedReplica[];
  fail(error: unknown): void;
}

export class ReplicaReplacement {
  readonly task: BackgroundTask;
  readonly #options: ReplicaReplacementOptions;
  /** The group whose successor is catching up. */
  #filling: GroupId | undefined;
  #replaced = 0;

  constructor(options: ReplicaReplacementOptions) {
    this.#options = options;
    this.task = new BackgroundTask({
      timers: options.timers,
      intervalMs: INTERVAL_MS,
      run: () => this.#run(),
      fail: (error) => options.fail(error),
    });
  }

  /** The number of replacements since startup. */
  get replaced(): number {
    return this.#replaced;
  }

  async #run(): Promise<void> {
    const { brokerId, raft, stateMachine, changes, log } = this.#options;
    const damaged = this.#options.damagedReplicas();
    if (damaged.length === 0) return;
    await this.#buryStrays(damaged);
    const lost = damaged.filter(({ kind }) => kind === 'identity');
    if (this.#filling !== undefined && raft.leaderOf(this.#filling)?.inSync.includes(brokerId) === false) return;
    this.#filling = undefined;
    for (const { groupId, replicaId } of lost) {
      const found = placementOf(stateMachine, groupId, replicaId);
      // An outgoing replica needs no successor. Any other does, because a reassignment may be waiting for it.
      if (found === undefined || found.placement.removing.some((each) => each.replicaId === replicaId)) continue;
      const { topicId, placement } = found;
      const leader = raft.leaderOf(groupId);
      if (leader?.ready !== true) continue;
      const voters = placement.movedFrom ?? placement.replicas.map((replica) => replica.brokerId);
      const whole = voters.filter((other) => other !== brokerId && leader.inSync.includes(other));
      if (whole.length < majority(voters.length)) continue;
      const { partition, version } = placement;
      const executed = await changes.execute<'replaceReplica'>(
        { kind: 'replaceReplica', topicId, partition, version, replicaId },
        TIMEOUT_MS,
      );
      if (executed.kind === 'timedOut' || executed.result.errorCode !== ErrorCode.NONE) return;
      this.#filling = groupId;
      this.#replaced++;
      log.warn(
        { groupId, replicaId },
        'Replacing a replica that may have forgotten a vote; the new replica will copy its data from the leader',
      );
      return;
    }
  }

  async #buryStrays(damaged: readonly DamagedReplica[]): Promise<void> {
    const { brokerId, storeId, stateMachine, changes, log } = this.#options;
    const { deletionMarkers } = stateMachine.image;
    const strays = damaged
      .filter(({ groupId, replicaId }) => groupId !== METADATA_GROUP_ID && !deletionMarkers.has(replicaId))
      .filter(({ groupId, replicaId }) => placementOf(stateMachine, groupId, replicaId) === undefined);
    if (strays.length === 0) return;
    for (const { groupId, replicaId } of strays) {
      log.warn(
        { groupId, replicaId },
        'A corrupt replica is no longer assigned to this broker; asking the controller to remove it',
      );
    }
    const replicas = strays.map(({ groupId, replicaId }) => ({ groupId, replicaId, brokerId, storeId }));
    await changes.execute<'buryReplicas'>({ kind: 'buryReplicas', replicas }, TIMEOUT_MS);
  }
}

/** Undefined if the replica is neither assigned nor outgoing. */
function placementOf(
  { image }: MetadataStateMachine,
  groupId: GroupId,
  replicaId: ReplicaId,
): { readonly topicId: string; readonly placement: PartitionPlacement } | undefined {
  for (const { topicId, partitions } of image.topics.values()) {
    const placement = partitions.find((each) => each.groupId === groupId);
    if (placement === undefined) continue;
    const known = [...placement.replicas, ...placement.removing];
    return known.some((replica) => replica.replicaId === replicaId) ? { topicId, placement } : undefined;
  }
  return undefined;
}
