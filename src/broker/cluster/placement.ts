/**
 * Where new partitions go: replicas on different racks first, then spread over the brokers topic by topic, then on those
 * that hold least. Preferred leaders are spread within a topic first, too: a broker that was just added holds and leads
 * next to nothing, and would otherwise get all the work of every new topic. Pure: the same input and random sequence give
 * the same placement.
 */
import { assert } from '../../std/assert.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { Random } from '../../std/environment.ts';
import type { MetadataImage, TopicImage } from './metadata-image.ts';

export interface PlacementBroker {
  readonly brokerId: BrokerId;
  /** Null: the broker stands for a rack of its own. */
  readonly rack: string | null;
  /** Gets a replica only when every live broker has one, and is never the preferred leader. */
  readonly isOffline?: boolean;
}

/** How much each broker holds already. */
export interface PlacementLoad {
  readonly replicas: Map<BrokerId, number>;
  /** Partitions it is the preferred leader of. */
  readonly leaders: Map<BrokerId, number>;
}

/** Counts what `image` places, over all topics. */
export function loadOf({ topics }: Pick<MetadataImage, 'topics'>): PlacementLoad {
  const load: PlacementLoad = { replicas: new Map(), leaders: new Map() };
  for (const topic of topics.values()) addTopic(load, topic);
  return load;
}

function addTopic(load: PlacementLoad, topic: TopicImage): void {
  for (const partition of topic.partitions) {
    for (const [position, replica] of partition.replicas.entries()) {
      add(load.replicas, replica.brokerId, 1);
      if (position === 0) add(load.leaders, replica.brokerId, 1);
    }
  }
}

/** What one topic has, as `image` places it. */
export function loadOfTopic(topic: TopicImage): PlacementLoad {
  const load: PlacementLoad = { replicas: new Map(), leaders: new Map() };
  addTopic(load, topic);
  return load;
}

/**
 * Brokers for `partitionCount` partitions, preferred leader first. `brokers` must be at least as many as the replication
 * factor. `load` is brought up to date, so that several topics can be placed one after the other; `ofTopic` is what the
 * topic has already.
 */
export function placePartitions(
  brokers: readonly PlacementBroker[],
  partitionCount: number,
  replicationFactor: number,
  load: PlacementLoad,
  random: Random,
  ofTopic: PlacementLoad = { replicas: new Map(), leaders: new Map() },
): BrokerId[][] {
  assert(replicationFactor >= 1, 'A replication factor must be at least 1');
  assert(replicationFactor <= brokers.length, 'There are fewer brokers than replicas');
  const loads: Loads = { all: load, topic: ofTopic };
  const placed: BrokerId[][] = [];
  for (let i = 0; i < partitionCount; i++) {
    const chosen = chooseReplicas(brokers, replicationFactor, loads, random);
    for (const { replicas } of [load, ofTopic]) for (const id of chosen) add(replicas, id, 1);
    for (const { leaders } of [load, ofTopic]) add(leaders, chosen[0] as BrokerId, 1);
    placed.push(chosen);
  }
  const live = brokers.filter(({ isOffline }) => isOffline !== true);
  balanceLeaders(placed, loads, new Set(live.map(({ brokerId }) => brokerId)));
  return placed;
}

/** Of the topic that is being placed, and of everything, that topic included. */
interface Loads {
  readonly topic: PlacementLoad;
  readonly all: PlacementLoad;
}

interface Candidate {
  readonly id: BrokerId;
  readonly rack: string;
  readonly isOffline: boolean;
  /** Of the topic. */
  readonly topicReplicas: number;
  readonly replicas: number;
  /** Replicas per broker of its rack. */
  rackLoad: number;
  readonly tieBreak: number;
}

/**
 * Brokers of one partition: never twice from one rack while another rack has fewer of it, the least loaded among those
 * allowed; the one that leads least comes first.
 */
function chooseReplicas(
  brokers: readonly PlacementBroker[],
  count: number,
  { all, topic }: Loads,
  random: Random,
): BrokerId[] {
  const usesOfRack = new Map<string, number>();
  const racks = new Map<string, { brokers: number; replicas: number }>();
  const candidates: Candidate[] = brokers.map((broker) => {
    // A broker without a rack can not share one: '\0' never starts a configured name.
    const rack = broker.rack ?? `\0${broker.brokerId}`;
    const id = broker.brokerId;
    const replicas = all.replicas.get(id) ?? 0;
    const sum = racks.get(rack) ?? { brokers: 0, replicas: 0 };
    racks.set(rack, { brokers: sum.brokers + 1, replicas: sum.replicas + replicas });
    const topicReplicas = topic.replicas.get(id) ?? 0;
    const isOffline = broker.isOffline === true;
    return { id, rack, isOffline, topicReplicas, replicas, rackLoad: 0, tieBreak: random.next() };
  });
  for (const candidate of candidates) {
    const sum = racks.get(candidate.rack);
    candidate.rackLoad = sum === undefined ? 0 : sum.replicas / sum.brokers;
  }
  const chosen: Candidate[] = [];
  while (chosen.length < count) {
    let best: Candidate | undefined;
    for (const candidate of candidates) {
      if (chosen.includes(candidate)) continue;
      if (best === undefined || compare(candidate, best, usesOfRack) < 0) best = candidate;
    }
    assert(best !== undefined, 'A broker is left to choose');
    chosen.push(best);
    usesOfRack.set(best.rack, (usesOfRack.get(best.rack) ?? 0) + 1);
  }
  const leads = ({ id }: Candidate): number => topic.leaders.get(id) ?? 0;
  const cost = ({ id, replicas }: Candidate): number => costOfOneMore(all.leaders.get(id) ?? 0, replicas + 1);
  chosen.sort((a, b) => liveFirst(a, b) || leads(a) - leads(b) || cost(a) - cost(b) || a.tieBreak - b.tieBreak);
  return chosen.map(({ id }) => id);
}

/**
 * Over all topics, a broker leads its share of what it holds. The sum of leaders² / replicas is least then, and this is by
 * how much one more leadership makes it grow.
 */
function costOfOneMore(leaders: number, replicas: number): number {
  return (2 * leaders + 1) / replicas;
}

function liveFirst(a: Candidate, b: Candidate): number {
  return Number(a.isOffline) - Number(b.isOffline);
}

function compare(a: Candidate, b: Candidate, usesOfRack: ReadonlyMap<string, number>): number {
  const byRack = (usesOfRack.get(a.rack) ?? 0) - (usesOfRack.get(b.rack) ?? 0);
  // Between equal brokers the emptier rack: it gets only so many replicas of a partition, so it must not fall behind.
  return (
    liveFirst(a, b) ||
    byRack ||
    a.topicReplicas - b.topicReplicas ||
    a.replicas - b.replicas ||
    a.rackLoad - b.rackLoad ||
    a.tieBreak - b.tieBreak
  );
}

/**
 * Evens out preferred leaders among the partitions just placed. Choosing one after the other can end uneven although an
 * even choice exists, so leaderships move along chains (broker A hands one to B, B one to C) until no such chain makes
 * the topic, or all topics without harm to this one, more even.
 */
function balanceLeaders(placed: BrokerId[][], loads: Loads, live: ReadonlySet<BrokerId>): void {
  const leads = (id: BrokerId): number => loads.topic.leaders.get(id) ?? 0;
  const ledBy: LedBy = new Map();
  for (const brokers of placed) {
    const leader = brokers[0] as BrokerId;
    const led = ledBy.get(leader);
    if (led === undefined) ledBy.set(leader, new Set([brokers]));
    else led.add(brokers);
  }
  for (;;) {
    const sources = [...ledBy.keys()].filter((id) => ledBy.get(id)?.size !== 0);
    sources.sort((a, b) => leads(b) - leads(a) || a - b);
    if (!sources.some((source) => moveOneLeader(ledBy, loads, source, live))) return;
  }
}

/** Partitions just placed, each a list of brokers, by their leader. */
type LedBy = Map<BrokerId, Set<BrokerId[]>>;

/** Moves one leadership from `source`, through a chain, to a broker that should rather have it. False: there is no such chain. */
function moveOneLeader(ledBy: LedBy, loads: Loads, source: BrokerId, live: ReadonlySet<BrokerId>): boolean {
  /** Broker → the partition that it would take over from its leader. */
  const cameBy = new Map<BrokerId, BrokerId[] | undefined>([[source, undefined]]);
  const queue = [source];
  for (let from = queue.shift(); from !== undefined; from = queue.shift()) {
    for (const brokers of ledBy.get(from) ?? []) {
      // Most often everybody was seen after a few partitions of thousands.
      if (cameBy.size === live.size) return false;
      for (const to of brokers) {
        if (cameBy.has(to) || !live.has(to)) continue;
        cameBy.set(to, brokers);
        queue.push(to);
        if (!isBetter(loads, source, to)) continue;
        walkBack(ledBy, cameBy, to);
        for (const { leaders } of [loads.topic, loads.all]) {
          add(leaders, to, 1);
          add(leaders, source, -1);
        }
        return true;
      }
    }
  }
  return false;
}

/** Whether leaders are more even when `from` leads one partition less and `to` one more. */
function isBetter({ topic, all }: Loads, from: BrokerId, to: BrokerId): boolean {
  const ahead = (topic.leaders.get(from) ?? 0) - (topic.leaders.get(to) ?? 0);
  if (ahead !== 1) return ahead > 1;
  const cost = (id: BrokerId, leaders: number): number => costOfOneMore(leaders, all.replicas.get(id) ?? 0);
  return cost(to, all.leaders.get(to) ?? 0) < cost(from, (all.leaders.get(from) ?? 0) - 1);
}

function walkBack(ledBy: LedBy, cameBy: ReadonlyMap<BrokerId, BrokerId[] | undefined>, target: BrokerId): void {
  let to = target;
  for (let brokers = cameBy.get(to); brokers !== undefined; brokers = cameBy.get(to)) {
    const from = brokers[0] as BrokerId;
    brokers.splice(brokers.indexOf(to), 1);
    brokers.unshift(to);
    ledBy.get(from)?.delete(brokers);
    if (!ledBy.has(to)) ledBy.set(to, new Set());
    ledBy.get(to)?.add(brokers);
    to = from;
  }
}

function add(counts: Map<BrokerId, number>, id: BrokerId, amount: number): void {
  counts.set(id, (counts.get(id) ?? 0) + amount);
}
