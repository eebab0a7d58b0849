/**
 * Which brokers share a machine (broker.host). A broker without one is a host of its own. A broker's lane is the rank
 * of its id within its host. Partitions that stay in one lane keep the messages between two brokers few and full.
 */
import type { BrokerId } from '../../../std/brands.ts';

export interface HostedBroker {
  readonly brokerId: BrokerId;
  readonly brokerHost?: string | null | undefined;
}

/** Some brokers of one host. */
export interface HostBrokers {
  readonly name: string;
  readonly brokers: readonly BrokerId[];
}

export class Hosts {
  readonly #names = new Map<BrokerId, string>();
  /** Each sorted by id. */
  readonly #brokers = new Map<string, BrokerId[]>();

  constructor(brokers: Iterable<HostedBroker>) {
    for (const { brokerId, brokerHost } of [...brokers].sort((a, b) => a.brokerId - b.brokerId)) {
      if (typeof brokerHost !== 'string') continue;
      this.#names.set(brokerId, brokerHost);
      this.#brokers.set(brokerHost, [...this.brokersOn(brokerHost), brokerId]);
    }
  }

  /** Some host has several brokers. */
  get areShared(): boolean {
    return this.#names.size > this.#brokers.size;
  }

  get names(): string[] {
    return [...this.#brokers.keys()].sort();
  }

  nameOf(broker: BrokerId): string | undefined {
    return this.#names.get(broker);
  }

  brokersOn(name: string): readonly BrokerId[] {
    return this.#brokers.get(name) ?? [];
  }

  /** The brokers of this broker's host, itself included, by lane. */
  lanesOf(broker: BrokerId): readonly BrokerId[] {
    const name = this.#names.get(broker);
    return name === undefined ? [broker] : this.brokersOn(name);
  }

  laneOf(broker: BrokerId): number {
    return this.lanesOf(broker).indexOf(broker);
  }

  /** Whether one of `others` is this broker, or is on its host. */
  isTaken(broker: BrokerId, others: readonly BrokerId[]): boolean {
    return this.lanesOf(broker).some((id) => others.includes(id));
  }

  /** The first of these brokers on each host. */
  onePerHost(brokers: Iterable<BrokerId>): BrokerId[] {
    const kept: BrokerId[] = [];
    for (const id of brokers) if (!this.isTaken(id, kept)) kept.push(id);
    return kept;
  }

  count(brokers: Iterable<BrokerId>): number {
    return this.onePerHost(brokers).length;
  }

  /** This broker's host, if it has several brokers and `holds` is true of them all. */
  wholeHostOf(broker: BrokerId, holds: (broker: BrokerId) => boolean): HostBrokers | undefined {
    const brokers = this.lanesOf(broker);
    return brokers.every(holds) ? this.sharedBy(brokers) : undefined;
  }

  /** A host that has more than one of these brokers. */
  sharedBy(brokers: readonly BrokerId[]): HostBrokers | undefined {
    for (const id of brokers) {
      const name = this.#names.get(id);
      if (name === undefined) continue;
      const together = brokers.filter((other) => this.#names.get(other) === name);
      if (together.length > 1) return { name, brokers: together };
    }
    return undefined;
  }
}

type Registered = { readonly brokers: ReadonlyMap<BrokerId, HostedBroker> };

const known = new WeakMap<Registered['brokers'], Hosts>();

/** Cached, because an image keeps its map of brokers until a registration changes. */
export function hostsOf({ brokers }: Registered): Hosts {
  const hosts = known.get(brokers) ?? new Hosts(brokers.values());
  known.set(brokers, hosts);
  return hosts;
}

/** The highest replication factor that the registered brokers allow. */
export function hostCount(image: Registered): number {
  return hostsOf(image).count(image.brokers.keys());
}
