/**
 * Chooses the next reassignments. In order of priority, they empty leaving brokers and separate replicas that share a
 * host, add replicas to internal topics, improve rack spread, bring partitions into one lane, and balance replica
 * counts. No move undoes the work of an earlier kind, so the moves end. Pure, so every controller gets the same result.
 */

import type { BrokerId } from '../../../std/brands.ts';
import { brokersOf, isMoving, type PartitionPlacement, type TopicImage } from '../metadata/metadata-image.ts';
import { betterRacks } from './better-racks.ts';
import { type HostedBroker, Hosts } from './hosts.ts';
import { Lanes } from './lanes.ts';
import { loadOf, loadOfTopic, type PlacementLoad } from './placement.ts';

export interface BrokerStanding extends HostedBroker {
  readonly rack: string | null;
  /** active: may get more replicas. busy: keeps its replicas. leaving: must give them all up. */
  readonly state: 'active' | 'busy' | 'leaving';
  readonly isLive: boolean;
}

export interface Move {
  readonly topicId: string;
  readonly partition: number;
  readonly version: number;
  /** Preferred leader first. */
  readonly brokerIds: readonly BrokerId[];
}

export interface MovesOptions {
  readonly topics: ReadonlyMap<string, TopicImage>;
  readonly brokers: readonly BrokerStanding[];
  /** A partition without a leader cannot move. */
  hasLeader(partition: PartitionPlacement): boolean;
  /** Also rebalance across racks, lanes and active brokers. */
  readonly isSpreading: boolean;
  /** How many replicas a topic should grow to by itself; undefined for all but internal topics. */
  replicasWanted?(topic: TopicImage): number | undefined;
  /** The limit on concurrent reassignments. */
  readonly movingMax: number;
}

export interface NextMoves {
  readonly moves: readonly Move[];
  /** Running reassignments of partitions that have a leader. */
  readonly moving: number;
  /** Partitions on a leaving broker that no other broker can take. */
  readonly stuck: readonly PartitionPlacement[];
}

/** Brokers count as even when they differ by no more than this share of the mean, or of the fuller one. */
const UNEVEN_SHARE = 0.1;
const GROWN_REPLICAS_MIN = 3;

export function nextMoves(options: MovesOptions): NextMoves {
  return new Planner(options).plan();
}

class Planner {
  readonly #options: MovesOptions;
  readonly #load: PlacementLoad;
  readonly #topicLoads = new Map<TopicImage, PlacementLoad>();
  readonly #racks: ReadonlyMap<BrokerId, string>;
  readonly #hosts: Hosts;
  readonly #lanes: Lanes;
  readonly #active: readonly BrokerId[];
  readonly #staying: ReadonlySet<BrokerId>;
  readonly #moves: Move[] = [];
  readonly #stuck: PartitionPlacement[] = [];
  #moving = 0;

  constructor(options: MovesOptions) {
    this.#options = options;
    this.#load = loadOf(options);
    // A broker without a rack counts as its own rack. No configured name starts with '\0'.
    this.#racks = new Map(options.brokers.map(({ brokerId, rack }) => [brokerId, rack ?? `\0${brokerId}`]));
    const inState = (wanted: BrokerStanding['state']) =>
      options.brokers.filter(({ state }) => state === wanted).map(({ brokerId }) => brokerId);
    this.#active = inState('active');
    this.#staying = new Set([...this.#active, ...inState('busy')]);
    this.#hosts = new Hosts(options.brokers);
    this.#lanes = new Lanes(this.#hosts, this.#staying);
  }

  plan(): NextMoves {
    const resting: [TopicImage, PartitionPlacement][] = [];
    const moving: [TopicImage, PartitionPlacement][] = [];
    for (const topic of this.#options.topics.values()) {
      for (const partition of topic.partitions) {
        if (this.#options.hasLeader(partition)) (isMoving(partition) ? moving : resting).push([topic, partition]);
      }
    }
    this.#moving = moving.length;
    for (const [topic, partition] of [...resting, ...moving]) this.#evacuate(topic, partition);
    // One kind of move at a time, so that no partition gets two.
    const isFree = (): boolean => this.#moves.length === 0;
    if (isFree()) for (const [topic, partition] of resting) this.#grow(topic, partition);
    if (this.#options.isSpreading && this.#stuck.length === 0) {
      if (isFree()) for (const [topic, partition] of resting) this.#spreadOverRacks(topic, partition);
      if (isFree()) for (const [topic, partition] of resting) this.#alignInLane(topic, partition);
      if (isFree()) this.#spread(resting);
    }
    return { moves: this.#moves, moving: this.#moving, stuck: this.#stuck };
  }

  get #isFull(): boolean {
    return this.#moving + this.#moves.length >= this.#options.movingMax;
  }

  #evacuate(topic: TopicImage, partition: PartitionPlacement): void {
    const before = brokersOf(partition);
    const staying = before.filter((id) => this.#staying.has(id));
    if (staying.length === before.length && this.#hosts.sharedBy(before) === undefined) return;
    const ofTopic = this.#loadOf(topic);
    const apart = this.#hosts.onePerHost([...staying.filter((id) => this.#active.includes(id)), ...staying]);
    const after = staying.filter((id) => apart.includes(id));
    while (after.length < before.length) {
      const next = this.#best(after, ofTopic, partition);
      if (next === undefined) break;
      after.push(next);
    }
    // With too few hosts, a second replica on one host is still better than none.
    after.push(...staying.filter((id) => !apart.includes(id)).slice(0, before.length - after.length));
    if (before.every((id) => after.includes(id))) return;
    if (after.length < before.length) this.#stuck.push(partition);
    // A move to a lost broker already holds a slot and would never free it, so redirect it regardless.
    else if (!this.#isFull || isMoving(partition)) this.#move(topic, partition, this.#withLeader(after, before[0]!));
  }

  /** All at once or not at all: with two replicas, either broker's restart would stop the partition. */
  #grow(topic: TopicImage, partition: PartitionPlacement): void {
    const wanted = this.#options.replicasWanted?.(topic) ?? 0;
    if (wanted < GROWN_REPLICAS_MIN || partition.replicas.length >= wanted || this.#isFull) return;
    const after = brokersOf(partition);
    while (after.length < wanted) {
      const next = this.#best(after, this.#loadOf(topic), partition);
      if (next === undefined) return;
      after.push(next);
    }
    this.#move(topic, partition, after);
  }

  #spreadOverRacks(topic: TopicImage, partition: PartitionPlacement): void {
    const better = this.#isFull ? undefined : betterRacks(partition, this.#active, this.#racks, this.#hosts);
    if (better === undefined) return;
    const before = brokersOf(partition);
    const from = least(better.from, (id) => [Number(id === before[0]), -this.#held(id), id]);
    const others = before.filter((id) => id !== from);
    const to = least(better.to, (id) => [this.#inOtherLanes(id, others), this.#held(id), id])!;
    this.#move(
      topic,
      partition,
      before.map((id) => (id === from ? to : id)),
    );
  }

  #alignInLane(topic: TopicImage, partition: PartitionPlacement): void {
    const before = brokersOf(partition);
    if (this.#isFull || this.#lanes.isInLane(before)) return;
    const choices = this.#lanes.choices(before).filter((after) => this.#isAllowed(before, after));
    const copies = (after: readonly BrokerId[]): number => after.filter((id) => !before.includes(id)).length;
    const best = least(choices, (after) => [copies(after), this.#unevenness(before, after)]);
    if (best !== undefined) this.#move(topic, partition, best);
  }

  /** Picks a broker on a new host. Prefers a new rack, then an outgoing replica, the same lane, and the lowest load. */
  #best(others: readonly BrokerId[], ofTopic: PlacementLoad, { removing }: PartitionPlacement): BrokerId | undefined {
    const candidates = this.#active.filter((id) => !this.#hosts.isTaken(id, others));
    const cost = (id: BrokerId): readonly number[] => [
      others.filter((other) => this.#racks.get(other) === this.#racks.get(id)).length,
      removing.some(({ brokerId }) => brokerId === id) ? 0 : 1,
      this.#inOtherLanes(id, others),
      ofTopic.replicas.get(id) ?? 0,
      this.#load.replicas.get(id) ?? 0,
      id,
    ];
    return least(candidates, cost);
  }

  /** Keeps the preferred leader if it stays. Otherwise picks the broker with the fewest leaderships. */
  #withLeader(brokerIds: readonly BrokerId[], leader: BrokerId): BrokerId[] {
    const first = brokerIds.includes(leader)
      ? leader
      : least(brokerIds, (id) => [this.#load.leaders.get(id) ?? 0, this.#load.replicas.get(id) ?? 0, id])!;
    return [first, ...brokerIds.filter((id) => id !== first)];
  }

  #spread(resting: readonly [TopicImage, PartitionPlacement][]): void {
    const mean = this.#active.reduce((sum, id) => sum + this.#held(id), 0) / this.#active.length;
    const unmoved = new Map(
      resting.map(([topic, partition]) => [partition, { topic, key: brokersOf(partition).join() }]),
    );
    // Thousands of partitions have few different lists of brokers, so each list is examined once.
    const lists = new Map(Array.from(unmoved, ([partition, { key }]) => [key, brokersOf(partition)]));
    const moveOne = (from: BrokerId, to: BrokerId): boolean => {
      const targets = new Map<string, readonly BrokerId[]>();
      for (const [key, before] of lists) {
        const after = this.#replaced(before, from, to);
        if (after !== undefined) targets.set(key, after);
      }
      if (targets.size === 0) return false;
      const candidates = [...unmoved].filter(([, { key }]) => targets.has(key));
      const chosen = least(candidates, ([{ partition }, { topic, key }]) => {
        const ofTopic = this.#loadOf(topic).replicas;
        const leading = this.#leaderCost(lists.get(key)!, targets.get(key)!, from, to);
        return [(ofTopic.get(to) ?? 0) - (ofTopic.get(from) ?? 0), leading, partition];
      });
      if (chosen === undefined) return false;
      const [partition, { topic, key }] = chosen;
      unmoved.delete(partition);
      this.#move(topic, partition, targets.get(key)!);
      return true;
    };
    const fill = (to: BrokerId): boolean =>
      this.#active
        .filter((id) => this.#held(id) - this.#held(to) > Math.max(1, UNEVEN_SHARE * Math.min(mean, this.#held(id))))
        .sort((some, other) => this.#held(other) - this.#held(some) || some - other)
        .some((from) => moveOne(from, to));
    while (!this.#isFull) {
      const takers = this.#active.toSorted((some, other) => this.#held(some) - this.#held(other) || some - other);
      // The emptiest broker may be on a host that has every partition already.
      if (!(this.#hosts.areShared ? takers : takers.slice(0, 1)).some(fill)) return;
    }
  }

  /** Puts `to` in the place of `from`, and the others into its lane if needed. Undefined if that is no better. */
  #replaced(before: readonly BrokerId[], from: BrokerId, to: BrokerId): readonly BrokerId[] | undefined {
    if (!before.includes(from) || before.includes(to)) return undefined;
    const swapped = before.map((id) => (id === from ? to : id));
    const after = this.#lanes.isInLane(swapped) ? swapped : this.#lanes.shifted(swapped, this.#hosts.laneOf(to));
    return this.#isAllowed(before, after) && this.#unevenness(before, after) < 0 ? after : undefined;
  }

  /** Lower for the partition whose move evens out the preferred leaders. */
  #leaderCost(before: readonly BrokerId[], after: readonly BrokerId[], from: BrokerId, to: BrokerId): number {
    const leads = (id: BrokerId): number => this.#load.leaders.get(id) ?? 0;
    const changesLane = after.some((id) => id !== to && !before.includes(id));
    if (changesLane) return leads(after[0]!) - leads(before[0]!);
    return (before[0] === from) === leads(to) < leads(from) ? 0 : 1;
  }

  /** An optional move uses only active brokers, keeps the hosts apart, and does not crowd the racks. */
  #isAllowed(before: readonly BrokerId[], after: readonly BrokerId[]): boolean {
    const pairs = (ids: readonly BrokerId[]): number =>
      ids.reduce((sum, id) => sum + ids.filter((other) => this.#racks.get(other) === this.#racks.get(id)).length, 0);
    return (
      this.#hosts.count(after) === after.length &&
      after.every((id) => before.includes(id) || this.#active.includes(id)) &&
      pairs(after) <= pairs(before)
    );
  }

  /** How a move changes the sum of the squares of all replica counts. */
  #unevenness(before: readonly BrokerId[], after: readonly BrokerId[]): number {
    const gained = after.filter((id) => !before.includes(id)).reduce((sum, id) => sum + 2 * this.#held(id) + 1, 0);
    return before.filter((id) => !after.includes(id)).reduce((sum, id) => sum - 2 * this.#held(id) + 1, gained);
  }

  #inOtherLanes(broker: BrokerId, others: readonly BrokerId[]): number {
    return others.filter((id) => this.#hosts.laneOf(id) !== this.#hosts.laneOf(broker)).length;
  }

  #held(broker: BrokerId): number {
    return this.#load.replicas.get(broker) ?? 0;
  }

  #move(topic: TopicImage, { partition, version, replicas }: PartitionPlacement, after: readonly BrokerId[]): void {
    this.#moves.push({ topicId: topic.topicId, partition, version, brokerIds: after });
    for (const load of [this.#load, this.#loadOf(topic)]) {
      for (const { brokerId } of replicas) count(load.replicas, brokerId, -1);
      for (const id of after) count(load.replicas, id, 1);
      count(load.leaders, replicas[0]!.brokerId, -1);
      count(load.leaders, after[0]!, 1);
    }
  }

  #loadOf(topic: TopicImage): PlacementLoad {
    const load = this.#topicLoads.get(topic) ?? loadOfTopic(topic);
    this.#topicLoads.set(topic, load);
    return load;
  }
}

function count(counts: Map<BrokerId, number>, id: BrokerId, by: number): void {
  counts.set(id, (counts.get(id) ?? 0) + by);
}

/** The item with the lexicographically smallest cost. */
function least<T>(items: Iterable<T>, costOf: (item: T) => readonly number[]): T | undefined {
  let best: T | undefined;
  let bestCost: readonly number[] | undefined;
  for (const item of items) {
    const cost = costOf(item);
    const differs = bestCost === undefined ? -1 : cost.findIndex((value, i) => value !== bestCost![i]);
    if (bestCost !== undefined && (differs === -1 || cost[differs]! > bestCost[differs]!)) continue;
    best = item;
    bestCost = cost;
  }
  return best;
}
