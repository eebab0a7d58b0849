/** Keeps the replicas of a partition in one lane (see hosts.ts), as far as their hosts have a broker in that lane. */
import type { BrokerId } from '../../../std/brands.ts';
import type { Hosts } from './hosts.ts';

export class Lanes {
  readonly #hosts: Hosts;
  readonly #staying: ReadonlySet<BrokerId>;

  /** A broker that is not `staying` leaves a gap in its lane, which the other brokers of its host fill. */
  constructor(hosts: Hosts, staying: ReadonlySet<BrokerId>) {
    this.#hosts = hosts;
    this.#staying = staying;
  }

  isInLane(brokers: readonly BrokerId[]): boolean {
    const lanes = brokers.map((id) => this.#hosts.laneOf(id));
    return lanes.some((lane) => brokers.every((id) => this.#inLane(id, lane) === id));
  }

  /** Replaces each broker with the one that its host has in `lane`, if any. */
  shifted(brokers: readonly BrokerId[], lane: number): BrokerId[] {
    return brokers.map((id) => this.#inLane(id, lane));
  }

  /** Every way to have these replicas in one lane on the same hosts. */
  choices(brokers: readonly BrokerId[]): BrokerId[][] {
    const length = Math.max(...brokers.map((id) => this.#hosts.lanesOf(id).length));
    return Array.from({ length }, (_, lane) => this.shifted(brokers, lane)).filter((each) => this.isInLane(each));
  }

  #inLane(broker: BrokerId, lane: number): BrokerId {
    const sibling = this.#hosts.lanesOf(broker)[lane];
    return sibling !== undefined && this.#staying.has(sibling) ? sibling : broker;
  }
}
