/**
 * Deals with damage that brokers meet while a restore is running. Skipping it moves the partition's log start past it,
 * which gives the same log as skipping it before the restore, and keeps the records that clients have written since.
 */

import pMap from 'p-map';
import type { FoundDamage, NamedHole, StalledReplica } from '../../../admin-api/restore.ts';
import { definePeerService, json } from '../../../broker/calls/peer-service.ts';
import type { PartitionPlacement } from '../../../broker/cluster/metadata/metadata-image.ts';
import { encodeMoveLogStart } from '../../../broker/partition/partition-command.ts';
import { PartitionStateMachine } from '../../../broker/partition/partition-state-machine.ts';
import type { ProposalOutcome, RaftGroups } from '../../../raft/raft-group.ts';
import type { GroupId } from '../../../std/brands.ts';
import { BackupDamageError } from '../../bucket/backup-folder.ts';
import { nameOf } from '../../bucket/backup-keys.ts';
import { findDamage, findDamageBefore } from './find-damage.ts';
import type { RestoreParts } from './restore-parts.ts';
import type { RestoreSource } from './restore-source.ts';

export interface RestoreDamageOptions extends Pick<RestoreParts, 'controller' | 'progress' | 'log'> {
  readonly raft: RaftGroups;
  readonly source: RestoreSource;
}

interface SkipRequest {
  readonly groupId: GroupId;
  readonly to: number;
  /** Only asks whether the replica has the records. */
  readonly isCheck: boolean;
}

interface SkipResponse {
  /** The replica copied the records before they were damaged, so nothing was skipped. */
  readonly hasRecords: boolean;
}

export const SKIP = definePeerService({
  name: 'restore.skip',
  request: json<SkipRequest>(),
  response: json<SkipResponse>(),
});

const PARTITIONS_AT_ONCE = 8;
const REQUEST_TIMEOUT_MS = 10_000;
const STATE_LOST =
  'A running restore cannot skip a lost state. Start over with --skip-damaged, in a new cluster or under another topic name';

export class RestoreDamage {
  readonly #options: RestoreDamageOptions;

  constructor(options: RestoreDamageOptions) {
    this.#options = options;
    SKIP.serve(options.raft, (request) => this.#skipHere(request));
  }

  /** `name` is that of a restored topic, or undefined for a cluster restore. */
  async examine(name: string | undefined, skips: boolean): Promise<FoundDamage> {
    const { controller, progress, log } = this.#options;
    const topicId = name === undefined ? undefined : (controller.image.topics.get(name)?.topicId ?? '');
    const reports = [...(await progress.ask(topicId)).values()].flatMap(({ stalled = [] }) => stalled);
    reports.sort((some, other) => (some.to ?? 0) - (other.to ?? 0));
    const lastOfEach = new Map(reports.map((report) => [nameOf(report), report]));
    const skipped: NamedHole[] = [];
    const remaining: NamedHole[] = [];
    const examineOne = async (report: StalledReplica): Promise<void> => {
      const { partition, from, to } = report;
      const topic = controller.image.topicById(report.topicId);
      const placement = topic?.partitions[partition];
      if (topic === undefined || placement === undefined) return;
      const problem = await this.#confirm(report, placement);
      if (problem === undefined) return;
      const hole = { topic: topic.name, partition, from, to: to ?? from, isStateLost: to === undefined, problem };
      if (!skips) return void remaining.push(hole);
      const refusal = to === undefined ? STATE_LOST : await this.#skip(placement, to);
      if (refusal !== undefined) return void remaining.push({ ...hole, problem: `${problem}. ${refusal}` });
      log.warn(hole, 'A restored partition now begins after records that are damaged in its backup');
      skipped.push(hole);
    };
    await pMap(lastOfEach.values(), examineOne, { concurrency: PARTITIONS_AT_ONCE });
    return { isDone: true, skipped, remaining };
  }

  /** Reads the object again, because it may have been replaced, or be unreadable for only one broker. */
  async #confirm(report: StalledReplica, { groupId }: PartitionPlacement): Promise<string | undefined> {
    const { source, raft } = this.#options;
    // A leader sends its own state to the replica.
    if (report.to === undefined && raft.leaderOf(groupId)?.ready === true) return undefined;
    try {
      const { folder, row } = await source.find(report);
      if (row === undefined) return undefined;
      return await (report.to === undefined
        ? findDamage(folder, row.state)
        : findDamageBefore(folder, row.extents, report.to));
    } catch (error) {
      // Other errors decide nothing, and must not hide what was skipped in other partitions. The client asks again.
      return error instanceof BackupDamageError && report.to === undefined ? error.message : undefined;
    }
  }

  /** Asks every replica, and then tells the leader. Returns the reason if the records may not have been skipped. */
  async #skip({ groupId, replicas, removing }: PartitionPlacement, to: number): Promise<string | undefined> {
    const { raft } = this.#options;
    const leader = raft.leaderOf(groupId)?.leader;
    if (leader === undefined) return 'The partition has no leader. Try again when it has one';
    const checks = [...replicas, ...removing].map(({ brokerId }) => ({ brokerId, isCheck: true }));
    for (const { brokerId, isCheck } of [...checks, { brokerId: leader, isCheck: false }]) {
      try {
        const { hasRecords } = await SKIP.call(raft, brokerId, { groupId, to, isCheck }, REQUEST_TIMEOUT_MS);
        if (!hasRecords) continue;
        return `Broker ${brokerId} has these records, so they are not skipped. Reassign the partition to that broker alone, and then back`;
      } catch (error) {
        return `Skipping needs broker ${brokerId}: ${(error as Error).message}. Try again`;
      }
    }
    return undefined;
  }

  async #skipHere({ groupId, to, isCheck }: SkipRequest): Promise<SkipResponse> {
    const group = this.#options.raft.get(groupId);
    if (!(group?.stateMachine instanceof PartitionStateMachine)) throw new Error('It has no replica of the partition');
    const { log, tier } = group.stateMachine;
    const hasRecords = (log.localStartOffset < to && to <= log.endOffset) || tier.extentAt(to - 1) !== undefined;
    if (hasRecords || isCheck) return { hasRecords };
    // DeleteRecords would be rejected for a compacted topic.
    const outcome = await new Promise<ProposalOutcome>((resolve) =>
      group.propose([encodeMoveLogStart(-1, to)], resolve),
    );
    if (outcome.kind !== 'applied') throw new Error('It no longer leads the partition');
    return { hasRecords };
  }
}
