import { PartitionStateMachine } from '../../../src/broker/partition/partition-state-machine.ts';
import { Violation } from '../raft-oracle.ts';
import { type Coverage, noteChange, type ReplicaView, viewOf } from './coverage.ts';
import type { SimulatedNode } from './simulated-node.ts';

/** A replica's state at the last check. */
interface Seen {
  readonly commit: number;
  readonly applied: number;
  readonly term: number;
  readonly end: number;
  readonly stable: number;
  readonly view: ReplicaView;
}

/** Checks that no running replica moves backwards. */
export class MonotoneReplicas {
  readonly #seen = new WeakMap<object, Seen>();

  check(nodes: readonly SimulatedNode[], coverage: Coverage): void {
    for (const { brokerId, driver } of nodes) {
      for (const group of driver?.all() ?? []) {
        const { commitIndex, appliedIndex, currentTerm, stateMachine } = group;
        const isPartition = stateMachine instanceof PartitionStateMachine;
        const end = isPartition ? stateMachine.log.endOffset : 0;
        const stable = isPartition ? stateMachine.lastStableOffset : 0;
        const seen = this.#seen.get(group);
        const view = viewOf(group);
        const who = `Replica ${group.replicaId} of group ${group.groupId} on broker ${brokerId}`;
        if (seen !== undefined) {
          noteChange(coverage, seen.view, view);
          if (commitIndex < seen.commit || appliedIndex < seen.applied || currentTerm < seen.term || end < seen.end) {
            throw new Violation(`${who} moved an index, its term or its log end backwards`);
          }
          if (stable < seen.stable) throw new Violation(`${who} moved its last stable offset below ${seen.stable}`);
        }
        if (appliedIndex > commitIndex) throw new Violation(`${who} applied what is not committed`);
        this.#seen.set(group, { commit: commitIndex, applied: appliedIndex, term: currentTerm, end, stable, view });
      }
    }
  }
}
