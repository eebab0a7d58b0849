/**
 * Tracks lost and corrupt data directories, and limits them to a minority of every group, as the guarantees require.
 */

import { METADATA_GROUP_ID } from '../../../src/std/brands.ts';
import { type ClusterFault, type ClusterPlan, minorityOf } from './cluster-plan.ts';
import type { SimulatedNode } from './simulated-node.ts';

export interface StoreLossesOptions {
  readonly plan: ClusterPlan;
  readonly nodes: readonly SimulatedNode[];
  /** All replicas are complete. */
  readonly isSettled: () => boolean;
}

const LOSSES: ReadonlySet<ClusterFault> = new Set([
  'wipe',
  'amnesia',
  'damageWal',
  'damageFiles',
  'staleSectors',
  'misdirectedWrites',
  'loseFiles',
  'staleData',
]);

export class StoreLosses {
  readonly #options: StoreLossesOptions;
  /** Losses are allowed only after the cluster has settled once. */
  #wasWhole = false;
  /** Until all replicas are back. */
  readonly #lost = new Set<SimulatedNode>();
  /** For the rest of the run. A node that refuses to start gets an empty disk. */
  readonly #damaged = new Set<SimulatedNode>();

  constructor(options: StoreLossesOptions) {
    this.#options = options;
  }

  isDamaged(node: SimulatedNode): boolean {
    return this.#damaged.has(node);
  }

  /** Nothing is lost, or all of it is back. */
  isWhole(): boolean {
    return this.#damaged.size === 0 && (this.#lost.size === 0 || this.#options.isSettled());
  }

  /** Call before a new loss, to forget earlier ones that have been repaired. */
  noticeRecovery(): void {
    const { plan, isSettled } = this.#options;
    if (this.#wasWhole && this.#lost.size === 0) return;
    if (!plan.faults.some((fault) => LOSSES.has(fault)) || !isSettled()) return;
    this.#wasWhole = true;
    this.#lost.clear();
  }

  /** Lagging replicas do not matter, because one member of every majority survives. */
  mayLose(node: SimulatedNode): boolean {
    if (!this.#wasWhole || this.#damaged.has(node) || this.#lost.has(node)) return false;
    return this.#damaged.size + this.#lost.size < minorityOf(this.#options.plan) && this.#keepsMetadataQuorum(node);
  }

  /** Draining one of five brokers shrinks the metadata quorum to three, which survives only one loss. */
  #keepsMetadataQuorum(next: SimulatedNode): boolean {
    const gone = new Set([...this.#damaged, ...this.#lost, next].map(({ brokerId }) => brokerId));
    return (
      gone.size === 1 ||
      this.#options.nodes.every(({ driver }) => {
        const voters = driver?.get(METADATA_GROUP_ID)?.membership.voters ?? [];
        return voters.length === 0 || 2 * voters.filter(({ brokerId }) => gone.has(brokerId)).length < voters.length;
      })
    );
  }

  /** Nothing is lost yet, so any node may lose its data. */
  mayLoseAny(): boolean {
    return this.#wasWhole && this.#damaged.size + this.#lost.size === 0 && minorityOf(this.#options.plan) > 0;
  }

  lost(node: SimulatedNode): void {
    this.#lost.add(node);
  }

  /** The node to corrupt: this one if the limit allows it, otherwise an earlier victim, if any. */
  victim(node: SimulatedNode): SimulatedNode | undefined {
    if (this.mayLose(node)) this.#damaged.add(node);
    return this.#damaged.has(node) ? node : [...this.#damaged][0];
  }
}
