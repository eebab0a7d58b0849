/**
 * Chooses the next reassignments. In order of priority, they empty leaving brokers, add replicas to internal topics,
 * improve rack spread, and balance replica counts. A balancing move changes one replica and never reduces rack spread.
 * Pure, so every controller gets the same result.
 */
import type { BrokerId } from '../../std/brands.ts';
import { betterRacks } from './better-racks.ts';
import { isMoving } from './is-moving.ts';
import type { PartitionPlacement, TopicImage } from './metadata-image.ts';
import { loadOf, loadOfTopic, type PlacementLoad } from './placement.ts';

export interface BrokerStanding {
  readonly brokerId: BrokerId;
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
  /** Also rebalance across racks and active brokers. */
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

/** Brokers count as even when they differ by no more than this share of the mean. */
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
      if (isFree()) this.#spread(resting);
    }
    return { moves: this.#moves, moving: this.#moving, stuck: this.#stuck };
  }

  get #isFull(): boolean {
    return this.#moving + this.#moves.length >= this.#options.movingMax;
  }

  #evacuate(topic: TopicImage, partition: PartitionPlacement): void {
    const before = partition.replicas.map(({ brokerId }) => brokerId);
    const staying = before.filter((id) => this.#staying.has(id));
    if (staying.length === before.length) return;
    const ofTopic = this.#loadOf(topic);
    const after = [...staying];
    while (after.length < before.length) {
      const next = this.#best(after, ofTopic, partition);
      if (next === undefined) break;
      after.push(next);
    }
    if (after.length < before.length) this.#stuck.push(partition);
    // A move to a lost broker already holds a slot and would never free it, so redirect it regardless.
    else if (!this.#isFull || isMoving(partition)) this.#move(topic, partition, this.#withLeader(after, before[0]!));
  }

  /** All at once or not at all: with two replicas, either broker's restart would stop the partition. */
  #grow(topic: TopicImage, partition: PartitionPlacement): void {
    const wanted = this.#options.replicasWanted?.(topic) ?? 0;
    if (wanted < GROWN_REPLICAS_MIN || partition.replicas.length >= wanted || this.#isFull) return;
    const after = partition.replicas.map(({ brokerId }) => brokerId);
    while (after.length < wanted) {
      const next = this.#best(after, this.#loadOf(topic), partition);
      if (next === undefined) return;
      after.push(next);
    }
    this.#move(topic, partition, after);
  }

  #spreadOverRacks(topic: TopicImage, partition: PartitionPlacement): void {
    const better = this.#isFull ? undefined : betterRacks(partition, this.#active, this.#racks);
    if (better === undefined) return;
    const held = (id: BrokerId): number => this.#load.replicas.get(id) ?? 0;
    const before = partition.replicas.map(({ brokerId }) => brokerId);
    const from = least(better.from, (id) => [Number(id === before[0]), -held(id), id]);
    const to = least(better.to, (id) => [held(id), id])!;
    this.#move(
      topic,
      partition,
      before.map((id) => (id === from ? to : id)),
    );
  }

  /** Picks a broker to join `others`. Prefers a new rack, then an outgoing replica, then the lowest load. */
  #best(others: readonly BrokerId[], ofTopic: PlacementLoad, { removing }: PartitionPlacement): BrokerId | undefined {
    const candidates = this.#active.filter((id) => !others.includes(id));
    const cost = (id: BrokerId): readonly number[] => [
      others.filter((other) => this.#racks.get(other) === this.#racks.get(id)).length,
      removing.some(({ brokerId }) => brokerId === id) ? 0 : 1,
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
    const held = (id: BrokerId): number => this.#load.replicas.get(id) ?? 0;
    const mean = this.#active.reduce((sum, id) => sum + held(id), 0) / this.#active.length;
    const moved = new Set<PartitionPlacement>();
    while (!this.#isFull) {
      const to = least(this.#active, (id) => [held(id), id]);
      if (to === undefined) return;
      const givers = this.#active.filter((id) => held(id) - held(to) > Math.max(1, UNEVEN_SHARE * mean));
      givers.sort((some, other) => held(other) - held(some) || some - other);
      const found = givers.some((from) => {
        const candidates = resting.filter(([, each]) => !moved.has(each) && this.#canReplace(each, from, to));
        const shouldLead = (this.#load.leaders.get(to) ?? 0) < (this.#load.leaders.get(from) ?? 0);
        const chosen = least(candidates, ([topic, { partition, replicas }]) => {
          const ofTopic = this.#loadOf(topic).replicas;
          const isLed = replicas[0]!.brokerId === from;
          return [(ofTopic.get(to) ?? 0) - (ofTopic.get(from) ?? 0), isLed === shouldLead ? 0 : 1, partition];
        });
        if (chosen === undefined) return false;
        const [topic, partition] = chosen;
        moved.add(partition);
        const after = partition.replicas.map(({ brokerId }) => (brokerId === from ? to : brokerId));
        this.#move(topic, partition, after);
        return true;
      });
      if (!found) return;
    }
  }

  /** False if the move would reduce the partition's rack spread. */
  #canReplace({ replicas }: PartitionPlacement, from: BrokerId, to: BrokerId): boolean {
    const brokerIds = replicas.map(({ brokerId }) => brokerId);
    if (!brokerIds.includes(from) || brokerIds.includes(to)) return false;
    const racks = brokerIds.filter((id) => id !== from).map((id) => this.#racks.get(id));
    return !racks.includes(this.#racks.get(to)) || racks.includes(this.#racks.get(from));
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
