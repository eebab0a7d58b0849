/**
 * Drives the Raft configuration of each led partition to the target in the metadata, and reports when it is reached.
 * Only then do outgoing replicas get deletion markers.
 *
 * A report deletes data, so the group must never need those replicas again. Two rules ensure that:
 * - A leader reports only a committed configuration, and only after a quorum has confirmed its leadership.
 * - A leader refreshes its metadata before any change, so it never pursues a target older than a report.
 */

import type { Member } from '../../../raft/core/types.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import type { GroupId } from '../../../std/brands.ts';
import type { Timers } from '../../../std/environment.ts';
import type { PartitionLog } from '../../partition/partition-log.ts';
import type { PartitionVersion } from '../changes/partition-version.ts';
import type { Cluster } from '../cluster.ts';
import type { ChangeClient } from '../controller/change-client.ts';
import { sameReplicas } from '../membership/metadata-membership.ts';
import { isMoving, type PartitionPlacement, type ReplicaPlacement } from '../metadata/metadata-image.ts';
import { hostsOf } from './hosts.ts';

/** A run scans every partition. Metadata changes trigger one, so the interval only serves retries. */
const INTERVAL_MS = 3_000;
const TIMEOUT_MS = 10_000;
/** Limits concurrent changes, because each new member receives a whole partition. */
const CHANGES_MAX = 8;

export interface ReassignmentOptions {
  readonly cluster: Pick<Cluster, 'image' | 'partitions' | 'partitionByGroup' | 'liveBrokers' | 'refresh'>;
  readonly raft: Pick<RaftGroups, 'onLeadersChanged'>;
  readonly changes: ChangeClient;
  readonly timers: Timers;
  fail(error: unknown): void;
}

export class Reassignment {
  readonly task: BackgroundTask;
  readonly #options: ReassignmentOptions;
  /** The version of the target that each group is being driven to. */
  readonly #changing = new Map<GroupId, number>();
  readonly #unreported: PartitionVersion[] = [];

  constructor(options: ReassignmentOptions) {
    this.#options = options;
    this.task = new BackgroundTask({
      timers: options.timers,
      intervalMs: INTERVAL_MS,
      run: () => this.#run(),
      fail: (error) => options.fail(error),
    });
    options.raft.onLeadersChanged((groupIds) => {
      const logs = groupIds.flatMap((groupId) => options.cluster.partitionByGroup(groupId) ?? []);
      if (logs.some((log) => this.#targetOf(log) !== undefined)) this.task.trigger();
    });
  }

  async #run(): Promise<void> {
    const { cluster, changes, fail } = this.#options;
    const partitions = this.#unreported.splice(0);
    // If a report is lost, or rejected because the target changed, the partition becomes due again.
    if (partitions.length > 0)
      await changes.execute<'replicasFinal'>({ kind: 'replicasFinal', partitions }, TIMEOUT_MS);
    const due = this.#due().map((log) => ({ log, term: log.group.currentTerm }));
    if (due.length === 0 || !(await cluster.refresh(TIMEOUT_MS))) return;
    for (const { log, term } of due) {
      const target = this.#targetOf(log);
      if (target !== undefined && log.group.currentTerm === term) this.#drive(log, target).catch(fail);
    }
  }

  /** All running changes with a new target, then other groups up to the limit. */
  #due(): PartitionLog[] {
    const { cluster } = this.#options;
    const live = new Set(cluster.liveBrokers());
    const redirected: PartitionLog[] = [];
    const promising: PartitionLog[] = [];
    // These may wait forever for an offline broker, so they come last.
    const doubtful: PartitionLog[] = [];
    for (const log of cluster.partitions()) {
      const target = this.#targetOf(log);
      if (target === undefined) continue;
      if (this.#changing.has(log.groupId)) redirected.push(log);
      else if (this.#reachable(target).every(({ brokerId }) => live.has(brokerId))) promising.push(log);
      else doubtful.push(log);
    }
    return [...redirected, ...[...promising, ...doubtful].slice(0, Math.max(0, CHANGES_MAX - this.#changing.size))];
  }

  /** The target to start driving to. Undefined on a follower, or if it is reached or already being pursued. */
  #targetOf({ group, groupId, topicId, partition }: PartitionLog): PartitionPlacement | undefined {
    if (group.role !== 'leader' || !group.isReady) return undefined;
    const target = this.#options.cluster.image.topicById(topicId)?.partitions[partition];
    if (target === undefined || this.#changing.get(groupId) === target.version) return undefined;
    const { voters, votersOutgoing, learners } = group.membership;
    const reachable = this.#reachable(target);
    const isThere = votersOutgoing.length === 0 && learners.length === 0 && sameReplicas(voters, reachable);
    return isThere && (!isMoving(target) || reachable !== target.replicas) ? undefined : target;
  }

  /** While the target includes a retired directory, a survivor on each host votes and the reassignment stays open. */
  #reachable({ replicas, removing }: PartitionPlacement): readonly ReplicaPlacement[] {
    const { image } = this.#options.cluster;
    const exists = ({ storeId }: ReplicaPlacement): boolean => !image.retiredStores.has(storeId);
    if (replicas.every(exists)) return replicas;
    const survivors = [...replicas, ...removing].filter(exists);
    const apart = hostsOf(image).onePerHost(survivors.map(({ brokerId }) => brokerId));
    return survivors.filter((each) => replicas.includes(each) || apart.includes(each.brokerId));
  }

  async #drive({ group, groupId, topicId, partition }: PartitionLog, target: PartitionPlacement): Promise<void> {
    const { version } = target;
    const replicas = this.#reachable(target);
    const term = group.currentTerm;
    const voters = replicas.map(({ replicaId, brokerId, storeId }): Member => ({ replicaId, brokerId, storeId }));
    this.#changing.set(groupId, version);
    const isCommitted = await group.changeVoters(voters);
    // A leader that removed itself leaves the report to the next one.
    const isFinal = isCommitted && (await new Promise<boolean>((resolve) => group.readBarrier(resolve)));
    if (this.#changing.get(groupId) === version) this.#changing.delete(groupId);
    if (isFinal && group.currentTerm === term && isMoving(target) && replicas === target.replicas)
      this.#unreported.push({ topicId, partition, version });
    if (isCommitted) this.task.trigger();
  }
}
