import { nameOf, type TopicPartition } from '../../client/topic-partition.ts';
import type { Clock } from '../../std/environment.ts';
import { ReadPosition } from './read-position.ts';

/** After this long, any fetch with the member's client id counts, in case a connection was attributed wrongly. */
const DOUBT_MS = 1_000;

interface Assignment {
  readonly group: string;
  readonly clientId: string | null;
  readonly sinceMs: number;
  readonly partitions: ReadonlySet<string>;
  readonly unfetched: Set<string>;
}

type HasCommit = (group: string, partition: TopicPartition) => boolean;

interface Fetcher {
  readonly clientId: string | null;
  readonly connection: object;
}

/**
 * Notes when each member first fetches its partitions. Only then has it chosen where to start, so that a record written
 * next is certain to reach it.
 *
 * A Fetch names no group, and consumers of several groups often share a client id. So a connection that starts to fetch
 * a partition is attributed to the group that has waited longest for that.
 */
export class FirstFetches {
  readonly #clock: Clock;
  readonly #hasCommit: HasCommit;
  /** By member id, oldest first. */
  readonly #assignments = new Map<string, Assignment>();
  /** The group by connection and partition. */
  readonly #owners = new WeakMap<object, Map<string, string>>();
  /** By group and partition. */
  readonly #positions = new Map<string, Map<string, ReadPosition>>();

  constructor(clock: Clock, hasCommit: HasCommit) {
    this.#clock = clock;
    this.#hasCommit = hasCommit;
  }

  assigned(group: string, memberId: string, clientId: string | null, partitions: readonly TopicPartition[]): void {
    const unfetched = new Set(partitions.map(nameOf));
    // The previous owner may have left without fetching.
    for (const earlier of this.#assignments.values()) {
      if (earlier.group === group) for (const name of unfetched) earlier.unfetched.delete(name);
    }
    this.#assignments.delete(memberId);
    this.#assignments.set(memberId, {
      group,
      clientId,
      sinceMs: this.#clock.monotonicMs(),
      partitions: new Set(unfetched),
      unfetched,
    });
  }

  /** A KIP-848 member keeps fetching the partitions that it had before. */
  reassigned(group: string, memberId: string, clientId: string | null, partitions: readonly TopicPartition[]): void {
    const before = this.#assignments.get(memberId);
    const fetched = [...(before?.partitions ?? [])].filter((name) => !before!.unfetched.has(name));
    this.assigned(group, memberId, clientId, partitions);
    for (const name of fetched) this.#assignments.get(memberId)!.unfetched.delete(name);
  }

  fetched({ clientId, connection }: Fetcher, partition: TopicPartition, offset: number): void {
    const name = nameOf(partition);
    const owners = this.#owners.get(connection) ?? new Map<string, string>();
    for (const { group, sinceMs, unfetched, ...member } of this.#assignments.values()) {
      if (member.clientId !== clientId || !unfetched.has(name)) continue;
      const isOverdue = this.#clock.monotonicMs() - sinceMs > DOUBT_MS;
      if (!isOverdue && !owners.has(name)) this.#owners.set(connection, owners.set(name, group));
      if (!isOverdue && owners.get(name) !== group) continue;
      unfetched.delete(name);
      if ((owners.get(name) ?? group) !== group) continue;
      const position = this.positionOf(group, partition) ?? new ReadPosition();
      this.#positions.set(group, (this.#positions.get(group) ?? new Map<string, ReadPosition>()).set(name, position));
      position.fetched(offset, !this.#hasCommit(group, partition));
    }
    const owner = owners.get(name);
    if (owner !== undefined) this.positionOf(owner, partition)?.fetched(offset, false);
  }

  /** Undefined if the member has not received an assignment. */
  unfetched(memberId: string): string[] | undefined {
    const assignment = this.#assignments.get(memberId);
    return assignment && [...assignment.unfetched];
  }

  /** A member that joins again has to fetch again. */
  rejoined(memberId: string): void {
    this.#assignments.delete(memberId);
  }

  /** Undefined if the group has never fetched the partition. */
  positionOf(group: string, partition: TopicPartition): ReadPosition | undefined {
    return this.#positions.get(group)?.get(nameOf(partition));
  }
}
