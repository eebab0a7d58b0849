import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { Violation } from '../raft-oracle.ts';
import { newestImage } from './node-image.ts';
import { findingsOf, loseWal, recover } from './recovery-operator.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { VirtualClient } from './virtual-client.ts';

/** The share among seeds that end with three or more undamaged brokers. */
const SHARE = 0.2;
const WALS_SHARE = 0.15;
/** Longer than a broker takes to notice that another one is gone. */
const NOTICE_MS = 3_000;

export class LostMajority {
  readonly #random: SeededRandom;
  readonly #nodes: readonly SimulatedNode[];

  constructor(seed: number, nodes: readonly SimulatedNode[]) {
    this.#random = new SeededRandom(seed + 0x10_0000);
    this.#nodes = nodes;
  }

  /** The brokers that lose their disks in this seed, mostly none. Every partition keeps a replica. */
  chooseVictims(): readonly SimulatedNode[] {
    const nodes = this.#nodes;
    if (nodes.length < 3 || !this.#random.chance(SHARE)) return [];
    const victims = this.#random.shuffle(nodes).slice(0, (nodes.length >> 1) + 1);
    const survives = (broker: number): boolean => victims.every(({ brokerId }) => brokerId !== broker);
    const placements = [...newestImage(nodes)!.topics.values()].flatMap(({ partitions }) => partitions);
    return placements.every(({ replicas }) => replicas.some(({ brokerId }) => survives(brokerId))) ? victims : [];
  }

  /** No replica has an entry that another one of its group lacks. */
  isEven(): boolean {
    const ends = new Map<number, number>();
    return this.#nodes.every(({ driver }) =>
      [...(driver?.all() ?? [])].every(({ groupId, lastIndex, appliedIndex }) => {
        if (!ends.has(groupId)) ends.set(groupId, lastIndex);
        return ends.get(groupId) === appliedIndex && appliedIndex === lastIndex;
      }),
    );
  }

  /** In some of the other seeds, all brokers stop gracefully and lose only their WALs. */
  choosesWals(): boolean {
    return this.#random.chance(WALS_SHARE);
  }

  async loseWalsAndRecover(client: VirtualClient): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.stop()));
    for (const node of this.#nodes) await loseWal(node);
    for (const node of this.#nodes) node.start();
    await recover(client, []);
    client.close();
  }

  async loseAndRecover(victims: readonly SimulatedNode[], client: VirtualClient): Promise<void> {
    for (const node of victims) node.wipe(this.#random);
    // An operator may start the empty brokers before the recovery has ended.
    const early = victims.filter(() => this.#random.chance(0.5));
    await client.sleep(NOTICE_MS);
    const survivor = this.#nodes.find((node) => !victims.includes(node))!;
    const findings = await findingsOf(client, survivor.port);
    const isStuck = findings.some(({ code }) => code === 'no-controller' || code === 'no-leader');
    const isExplained = findings.some(({ remedy }) => remedy.includes('flotilla recover'));
    if (isStuck && !isExplained) throw new Violation('Doctor does not name flotilla recover for a lost majority');
    const lost = victims.map(({ brokerId }) => brokerId);
    const recovered = recover(client, lost);
    await client.sleep(NOTICE_MS);
    for (const node of early) node.start();
    await recovered;
    for (const node of victims) if (!early.includes(node)) node.start();
    client.close();
  }
}
