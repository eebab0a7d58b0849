/**
 * Places new replicas, never two on one host: by rack spread first, then in one lane, then evenly within the topic,
 * then by total load. Preferred leaders are also balanced within the topic first, or a new, empty broker would get all
 * the work of every new topic. Deterministic for a given random sequence.
 */

import { assert } from '../../../std/assert.ts';
import type { BrokerId } from '../../../std/brands.ts';
import type { Random } from '../../../std/environment.ts';
import type { MetadataImage, TopicImage } from '../metadata/metadata-image.ts';
import type { Hosts } from './hosts.ts';

export interface PlacementBroker {
  readonly brokerId: BrokerId;
  /** A broker without a rack counts as its own rack. */
  readonly rack: string | null;
  /** Gets a replica only when every live host has one, and is never the preferred leader. */
  readonly isOffline?: boolean;
}

export interface PlacementLoad {
  readonly replicas: Map<BrokerId, number>;
  /** Preferred leaderships. */
  readonly leaders: Map<BrokerId, number>;
}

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

export function loadOfTopic(topic: TopicImage): PlacementLoad {
  const load: PlacementLoad = { replicas: new Map(), leaders: new Map() };
  addTopic(load, topic);
  return load;
}

/**
 * Returns each new partition's brokers, preferred leader first. Updates `load`, so that several topics can be placed in
 * a row. `ofTopic` is the load of the topic's existing partitions.
 */
export function placePartitions(
  brokers: readonly PlacementBroker[],
  partitionCount: number,
  replicationFactor: number,
  load: PlacementLoad,
  random: Random,
  hosts: Hosts,
  ofTopic: PlacementLoad = { replicas: new Map(), leaders: new Map() },
): BrokerId[][] {
  assert(replicationFactor >= 1, 'A replication factor must be at least 1');
  assert(
    replicationFactor <= hosts.count(brokers.map(({ brokerId }) => brokerId)),
    'There are fewer hosts than replicas',
  );
  const loads: Loads = { all: load, topic: ofTopic };
  const placed: BrokerId[][] = [];
  for (let i = 0; i < partitionCount; i++) {
    const chosen = chooseReplicas(brokers, hosts, replicationFactor, loads, random);
    for (const { replicas } of [load, ofTopic]) for (const id of chosen) add(replicas, id, 1);
    for (const { leaders } of [load, ofTopic]) add(leaders, chosen[0] as BrokerId, 1);
    placed.push(chosen);
  }
  const live = brokers.filter(({ isOffline }) => isOffline !== true);
  balanceLeaders(placed, loads, new Set(live.map(({ brokerId }) => brokerId)));
  return placed;
}

/** `all` includes `topic`. */
interface Loads {
  readonly topic: PlacementLoad;
  readonly all: PlacementLoad;
}

interface Candidate {
  readonly id: BrokerId;
  readonly rack: string;
  readonly lane: number;
  readonly isOffline: boolean;
  readonly topicReplicas: number;
  readonly replicas: number;
  /** Replicas per broker of its rack, its host and its lane. */
  readonly rackLoad: number;
  readonly hostLoad: number;
  readonly laneLoad: number;
  readonly laneTopicLoad: number;
  readonly tieBreak: number;
}

/** Picks the least loaded brokers from the least used racks. The one with the fewest leaderships comes first. */
function chooseReplicas(
  brokers: readonly PlacementBroker[],
  hosts: Hosts,
  count: number,
  loads: Loads,
  random: Random,
): BrokerId[] {
  const { all, topic } = loads;
  const usesOfRack = new Map<string, number>();
  let candidates = candidatesOf(brokers, hosts, loads, random);
  const chosen: Candidate[] = [];
  while (chosen.length < count) {
    let best: Candidate | undefined;
    for (const candidate of candidates) {
      if (best === undefined || compare(candidate, best, usesOfRack, chosen[0]?.lane) < 0) best = candidate;
    }
    assert(best !== undefined, 'No broker is left to choose');
    chosen.push(best);
    usesOfRack.set(best.rack, (usesOfRack.get(best.rack) ?? 0) + 1);
    const taken = hosts.lanesOf(best.id);
    candidates = candidates.filter(({ id }) => !taken.includes(id));
  }
  const leads = ({ id }: Candidate): number => topic.leaders.get(id) ?? 0;
  const cost = ({ id, replicas }: Candidate): number => costOfOneMore(all.leaders.get(id) ?? 0, replicas + 1);
  const siblingsLead = ({ leaders }: PlacementLoad, { id }: Candidate): number =>
    hosts.lanesOf(id).reduce((sum, other) => sum + (other === id ? 0 : (leaders.get(other) ?? 0)), 0);
  chosen.sort(
    (a, b) =>
      liveFirst(a, b) ||
      leads(a) - leads(b) ||
      cost(a) - cost(b) ||
      siblingsLead(topic, a) - siblingsLead(topic, b) ||
      siblingsLead(all, a) - siblingsLead(all, b) ||
      a.tieBreak - b.tieBreak,
  );
  return chosen.map(({ id }) => id);
}

function candidatesOf(
  brokers: readonly PlacementBroker[],
  hosts: Hosts,
  { all, topic }: Loads,
  random: Random,
): Candidate[] {
  const places = brokers.map(({ brokerId: id, rack, isOffline = false }) => ({
    id,
    // A broker without a rack counts as its own rack. No configured name starts with '\0'.
    rack: rack ?? `\0${id}`,
    host: hosts.lanesOf(id)[0]!,
    lane: hosts.laneOf(id),
    isOffline,
  }));
  const meansBy = (group: 'rack' | 'host' | 'lane', { replicas }: PlacementLoad): number[] => {
    const sums = new Map<string | number, { brokers: number; replicas: number }>();
    for (const place of places) {
      const sum = sums.get(place[group]) ?? { brokers: 0, replicas: 0 };
      sums.set(place[group], { brokers: sum.brokers + 1, replicas: sum.replicas + (replicas.get(place.id) ?? 0) });
    }
    return places.map((place) => sums.get(place[group])!).map((sum) => sum.replicas / sum.brokers);
  };
  const ofRack = meansBy('rack', all);
  const ofHost = meansBy('host', all);
  const ofLane = meansBy('lane', all);
  const topicOfLane = meansBy('lane', topic);
  return places.map(({ id, rack, lane, isOffline }, at) => ({
    id,
    rack,
    lane,
    isOffline,
    topicReplicas: topic.replicas.get(id) ?? 0,
    replicas: all.replicas.get(id) ?? 0,
    rackLoad: ofRack[at]!,
    hostLoad: ofHost[at]!,
    laneLoad: ofLane[at]!,
    laneTopicLoad: topicOfLane[at]!,
    tieBreak: random.next(),
  }));
}

/** The increase of leaders² / replicas. Minimizing that sum makes leaderships proportional to replicas. */
function costOfOneMore(leaders: number, replicas: number): number {
  return (2 * leaders + 1) / replicas;
}

function liveFirst(a: Candidate, b: Candidate): number {
  return Number(a.isOffline) - Number(b.isOffline);
}

/** The first replica chooses the `lane` for the others. */
function compare(
  a: Candidate,
  b: Candidate,
  usesOfRack: ReadonlyMap<string, number>,
  lane: number | undefined,
): number {
  const byRack = (usesOfRack.get(a.rack) ?? 0) - (usesOfRack.get(b.rack) ?? 0);
  // Ties go to the emptier rack. Rack spread limits its replicas per partition, so it could not catch up later.
  return (
    liveFirst(a, b) ||
    byRack ||
    Number(b.lane === lane) - Number(a.lane === lane) ||
    a.topicReplicas - b.topicReplicas ||
    a.laneTopicLoad - b.laneTopicLoad ||
    a.replicas - b.replicas ||
    a.laneLoad - b.laneLoad ||
    a.rackLoad - b.rackLoad ||
    a.hostLoad - b.hostLoad ||
    a.tieBreak - b.tieBreak
  );
}

/**
 * Evens out the preferred leaders of the new partitions, since the greedy choice can miss an even result. Moves
 * leaderships along chains (A to B, B to C) while that improves the topic, or the cluster without harming the topic.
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

/** Searches breadth-first for a chain that moves one leadership off `source`. Returns false if none helps. */
function moveOneLeader(ledBy: LedBy, loads: Loads, source: BrokerId, live: ReadonlySet<BrokerId>): boolean {
  /** Broker → the partition that it would take over from its leader. */
  const cameBy = new Map<BrokerId, BrokerId[] | undefined>([[source, undefined]]);
  const queue = [source];
  for (let from = queue.shift(); from !== undefined; from = queue.shift()) {
    for (const brokers of ledBy.get(from) ?? []) {
      // Usually a few partitions out of thousands reach all brokers.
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
