/** Lets clients check a broker's response against the oracle. */

import { LEVEL } from '../../../src/std/feature-level.ts';
import type { ClusterOracle } from './cluster-oracle.ts';
import { imageOf } from './node-image.ts';
import type { Key } from './simulated-history.ts';
import type { SimulatedNode } from './simulated-node.ts';

export class ClusterTruth {
  readonly #oracle: ClusterOracle;
  readonly #find: (key: Key) => number | undefined;
  readonly #nodes: readonly SimulatedNode[];
  readonly #groups = new Map<Key, number>();
  #takesLargeEntries = false;

  /** `find`: the Raft group of a key; undefined while no broker knows it. */
  constructor(oracle: ClusterOracle, nodes: readonly SimulatedNode[], find: (key: Key) => number | undefined) {
    this.#oracle = oracle;
    this.#nodes = nodes;
    this.#find = find;
  }

  /** The feature level for large entries is committed. A broker that lags must refresh before rejecting one. */
  get takesLargeEntries(): boolean {
    this.#takesLargeEntries ||= this.#nodes.some((node) => (imageOf(node)?.featureLevel ?? 0) >= LEVEL.largeEntries);
    return this.#takesLargeEntries;
  }

  /** Checks an acknowledged batch. A negative offset is ignored. */
  acknowledged(key: Key, baseOffset: number, batch: Uint8Array): void {
    const group = this.#groupOf(key);
    if (group !== undefined && baseOffset >= 0) this.#oracle.acknowledged(group, baseOffset, batch);
  }

  fetched(key: Key, baseOffset: number, batch: Uint8Array): void {
    const group = this.#groupOf(key);
    if (group !== undefined) this.#oracle.fetched(group, baseOffset, batch);
  }

  offsetCommitted(group: string, { topic, partition }: Key, offset: number): void {
    this.#oracle.offsetCommitted(group, topic, partition, offset);
  }

  #groupOf(key: Key): number | undefined {
    const known = this.#groups.get(key) ?? this.#find(key);
    if (known !== undefined) this.#groups.set(key, known);
    return known;
  }
}
