/**
 * Decides when a quarantined replica is released. It may have acknowledged entries that it then lost, so it
 * must not vote or lead until it has everything that was committed with its help.
 *
 * A leader that has committed an entry of its own term knows all commits of earlier terms. This replica's old
 * acknowledgements reached it before the current link came up. So a commit index received over this link, whose entry
 * has the leader's term, covers all of those commits. The replica is repaired once it has flushed up to that index.
 */
import type { AppendEntries } from '../core/types.ts';
import type { DriverContext } from './driver-context.ts';
import type { GroupReplica } from './group-replica.ts';

export class RepairWatch {
  readonly #context: DriverContext;

  constructor(context: DriverContext) {
    this.#context = context;
  }

  /** A quarantined replica received a message from its leader. */
  heard(replica: GroupReplica, message: AppendEntries): void {
    const { core } = replica;
    if (core === undefined || core.term !== message.term || core.leaderId !== message.from) return;
    replica.repairTarget = { term: message.term, index: message.commitIndex };
    this.consider(replica);
  }

  /** After a step of a quarantined replica. */
  consider(replica: GroupReplica): void {
    const { core, repairTarget } = replica;
    // A complete log does not make up for a lost state.
    if (core === undefined || replica.stateLost !== undefined) return;
    if (repairTarget === undefined || repairTarget.term !== core.term) return;
    if (core.applyIndex < repairTarget.index || core.termAt(repairTarget.index) !== repairTarget.term) return;
    replica.repairTarget = undefined;
    this.#context.log.info(
      { event: 'replica-repaired', groupId: replica.groupId, index: core.applyIndex },
      'A corrupt replica has been repaired',
    );
    this.#context.enqueue(() => {
      if (replica.removed) return;
      this.#context.storage.repaired(replica.replicaId);
      this.#context.step(replica, { kind: 'quarantined', nowMs: this.#context.nowMs, quarantined: false });
      this.#context.reviewFollowing(replica);
    });
  }
}
