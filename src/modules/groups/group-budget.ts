/**
 * Limits the memory of the groups on all of a broker's replicas, by rejecting new groups. Only the coordinator checks,
 * before it proposes, so a broker above the limit still applies and serves everything that exists.
 */
import { clientName, type Holder, heaviestOf, type NamedClient, namePattern } from '../../broker/limits/holders.ts';
import { LimitMeter, NEAR_SHARE } from '../../broker/limits/limit-meter.ts';
import { sumOf } from '../../broker/metrics/sum-of.ts';
import type { Clock } from '../../std/environment.ts';
import { GROUP_BYTES } from './group-limits.ts';
import type { ShardSizes } from './group-sizes.ts';

/** Groups with one pattern that take this share of the limit are a heavy user. */
const HEAVY_SHARE = 0.1;
/** Measuring visits the offsets of all groups that have committed since, so not every new group may cause it. */
const MEASURE_INTERVAL_MS = 250;

interface Measurement {
  readonly atMs: number;
  readonly shards: readonly ShardSizes[];
  readonly bytes: number;
  /** Its name is a pattern. Undefined unless the limit is near. */
  readonly heaviest: Holder | undefined;
}

export class GroupBudget {
  readonly meter: LimitMeter;
  readonly #bytesMax: number;
  readonly #clock: Clock;
  readonly #shards: () => readonly ShardSizes[];
  #measurement: Measurement | undefined;
  /** The last client that asked for a group with the heaviest pattern. */
  #creator: { readonly pattern: string; readonly name: string } | undefined;

  constructor(bytesMax: number, clock: Clock, shards: () => readonly ShardSizes[]) {
    this.#bytesMax = bytesMax;
    this.#clock = clock;
    this.#shards = shards;
    this.meter = new LimitMeter(GROUP_BYTES, clock, () => ({
      used: this.#measure().bytes,
      max: bytesMax,
      heaviest: () => this.#heaviestUser(),
    }));
  }

  get isNear(): boolean {
    return this.#measure().bytes >= NEAR_SHARE * this.#bytesMax;
  }

  /** Returns the reason if there is no room for a new group. For a light user, the heaviest one does not count. */
  refuse(groupId: string, client: NamedClient): string | undefined {
    const { shards, bytes, heaviest } = this.#measure();
    if (heaviest === undefined) return undefined;
    const pattern = namePattern(groupId);
    if (pattern === heaviest.name) this.#creator = { pattern, name: clientName(client) };
    const ownBytes = sumOf(shards, ({ bytesByPattern }) => bytesByPattern.get(pattern) ?? 0);
    const isHeavy = pattern === heaviest.name || ownBytes >= HEAVY_SHARE * this.#bytesMax;
    if ((isHeavy ? bytes : bytes - heaviest.amount) < this.#bytesMax) return undefined;
    this.meter.rejected(clientName(client));
    return `The broker has no room for a new group (max.group.state.bytes=${this.#bytesMax}). Reuse a group id, or delete unused groups`;
  }

  #heaviestUser(): Holder | undefined {
    const { heaviest } = this.#measure();
    if (heaviest === undefined) return undefined;
    const creator = this.#creator?.pattern === heaviest.name ? ` (${this.#creator.name})` : '';
    return { ...heaviest, name: `group ${heaviest.name}${creator}` };
  }

  #measure(): Measurement {
    const atMs = this.#clock.monotonicMs();
    if (this.#measurement === undefined || atMs - this.#measurement.atMs >= MEASURE_INTERVAL_MS) {
      const shards = this.#shards();
      const bytes = sumOf(shards, (shard) => shard.bytes);
      const heaviest = bytes >= NEAR_SHARE * this.#bytesMax ? heaviestPattern(shards) : undefined;
      this.#measurement = { atMs, shards, bytes, heaviest };
    }
    return this.#measurement;
  }
}

function heaviestPattern(shards: readonly ShardSizes[]): Holder | undefined {
  return heaviestOf(
    shards.flatMap(({ bytesByPattern }) => [...bytesByPattern]),
    ([pattern]) => pattern,
    ([, bytes]) => bytes,
  );
}
