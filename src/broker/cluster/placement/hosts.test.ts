import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Member } from '../../../raft/core/types.ts';
import { type BrokerId, brokerId, groupId, replicaId } from '../../../std/brands.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { brokersForNew } from '../changes/brokers-for-new.ts';
import { brokersRefusal } from '../changes/placement-refusals.ts';
import { hostObstacle } from '../membership/broker-registrar.ts';
import { withActiveVoters } from '../membership/metadata-membership.ts';
import { applyMetadataCommand } from '../metadata/apply-metadata-command.ts';
import { decodeMetadataCommand, encodeMetadataCommand, type MetadataCommand } from '../metadata/metadata-command.ts';
import { brokersOf, type TopicImage } from '../metadata/metadata-image.ts';
import { MetadataState } from '../metadata/metadata-state.ts';
import { decodeMetadataState, encodeMetadataState } from '../metadata/metadata-state-codec.ts';
import { hostsOf } from './hosts.ts';
import { type BrokerStanding, nextMoves } from './next-moves.ts';
import { loadOf, placePartitions } from './placement.ts';

type Placed = readonly (readonly number[])[];

const hostOf = (id: number): number => id % 1000;
const laneOf = (id: number): number => Math.floor(id / 1000);
const distinct = (ids: readonly number[], key: (id: number) => number): number => new Set(ids.map(key)).size;

function registration(id: number, brokerHost: string | null | undefined, rack: string | null = null): MetadataCommand {
  const address = { host: 'localhost', port: 1, raftHost: 'localhost', raftPort: 2, rack };
  const broker = { brokerId: brokerId(id), storeId: `${id}`, ...address, brokerHost };
  return { kind: 'registerBroker', broker, metadataReplicaId: 0 };
}

function applied(commands: readonly MetadataCommand[]): MetadataState {
  const empty = MetadataState.initial('c').with({ featureLevel: 12 });
  return commands.reduce((state, each) => applyMetadataCommand(state, each).state, empty);
}

/** Host 1 has brokers 1, 1001, 2001 and so on. */
function cluster(sizes: readonly number[]): MetadataState {
  return applied(
    sizes.flatMap((size, at) => Array.from({ length: size }, (_, k) => registration(at + 1 + 1000 * k, `h${at + 1}`))),
  );
}

/** One topic for each count. */
function place(state: MetadataState, counts: readonly number[], seed: number, offline: readonly number[] = []): Placed {
  const liveBrokers = [...state.brokers.values()].filter((each) => !offline.includes(each.brokerId));
  const brokers = brokersForNew({ state, liveBrokers }, 3);
  if ('errorCode' in brokers) throw new Error(`${brokers.errorMessage}`);
  const [load, random] = [loadOf(state), new SeededRandom(seed)];
  return counts.flatMap((count) => placePartitions(brokers, count, 3, load, random, hostsOf(state)));
}

function standings(state: MetadataState, leaving: readonly number[] = []): BrokerStanding[] {
  return [...state.brokers.values()].map((each) => ({
    ...each,
    isLive: true,
    state: leaving.includes(each.brokerId) ? 'leaving' : 'active',
  }));
}

const member = (id: number) => ({ replicaId: replicaId(id), brokerId: brokerId(id), storeId: `${id}` });

/** Runs the mover until it rests. No move may add a replica to a host that has one. */
function settle(placed: Placed, brokers: readonly BrokerStanding[], isSpreading = true): Placed {
  const next = [...placed];
  for (let round = 0; round < 200; round++) {
    const partitions = next.map((ids, partition) => ({
      partition,
      groupId: groupId(1),
      replicas: ids.map(member),
      version: 0,
      removing: [],
    }));
    const topic: TopicImage = { name: 't', topicId: 't', isInternal: false, configs: new Map(), partitions };
    const { moves } = nextMoves({
      topics: new Map([['t', topic]]),
      brokers,
      hasLeader: () => true,
      isSpreading,
      movingMax: 8,
    });
    if (moves.length === 0) return next;
    for (const { partition, brokerIds } of moves) {
      const added = brokerIds.filter((id) => !brokersOf(partitions[partition]!).includes(id));
      for (const id of added) expect(brokerIds.filter((other) => hostOf(other) === hostOf(id))).toEqual([id]);
      expect(brokerIds).toHaveLength(next[partition]!.length);
      next[partition] = brokerIds;
    }
  }
  throw new Error('Moves never end');
}

/** The difference between the most and the least frequent key, among those of `all`. */
function spread(ids: readonly number[], all: Iterable<number>, key = (id: number): number => id): number {
  const counts = [...all].map((each) => ids.filter((id) => key(id) === key(each)).length);
  return Math.max(...counts) - Math.min(...counts);
}

const leadersOf = (placed: Placed): number[] => placed.map((ids) => ids[0]!);
const anySizes = fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 3, maxLength: 5 });

describe('new partitions', () => {
  test('have one replica on a host, whichever brokers of one host are offline', async () => {
    await fc.assert(
      fc.property(anySizes, fc.subarray([1, 1001, 2001, 3001]), fc.integer(), (sizes, offline, seed) => {
        for (const ids of place(cluster(sizes), [9], seed, offline)) {
          expect(distinct(ids, hostOf)).toBe(3);
          expect(offline).not.toContain(ids[0]);
        }
      }),
    );
  });

  test('stay in one lane, with even replicas and leaders, in one topic or in many', async () => {
    const [hosts, lanes] = [fc.integer({ min: 3, max: 5 }), fc.integer({ min: 1, max: 4 })];
    await fc.assert(
      fc.property(
        hosts,
        lanes,
        fc.integer({ min: 1, max: 50 }),
        fc.boolean(),
        fc.integer(),
        (count, size, partitions, isOneTopic, seed) => {
          const state = cluster(new Array(count).fill(size));
          const placed = place(state, isOneTopic ? [partitions] : new Array(partitions).fill(1), seed);
          for (const ids of placed) expect(distinct(ids, laneOf)).toBe(1);
          // A lane gains three replicas at a time, which four or five brokers cannot share evenly.
          expect(spread(placed.flat(), state.brokers.keys())).toBeLessThanOrEqual(count === 3 ? 1 : 2);
          const firstLane = [...state.brokers.keys()].filter((id) => laneOf(id) === 0);
          expect(spread(placed.flat(), firstLane)).toBeLessThanOrEqual(1);
          expect(spread(leadersOf(placed), state.brokers.keys(), laneOf)).toBeLessThanOrEqual(1);
          expect(spread(leadersOf(placed), state.brokers.keys())).toBeLessThanOrEqual(isOneTopic ? 1 : 2);
          // With more hosts than replicas, a partition cannot choose among all hosts.
          if (count === 3) expect(spread(leadersOf(placed), state.brokers.keys(), hostOf)).toBeLessThanOrEqual(2);
        },
      ),
    );
  });

  test('use all brokers of unequal hosts', async () => {
    await fc.assert(
      fc.property(anySizes, fc.integer(), (sizes, seed) => {
        const state = cluster(sizes);
        expect(new Set(place(state, [24], seed).flat()).size).toBe(state.brokers.size);
      }),
    );
  });

  test('are rejected with too few hosts, or if assigned to one host twice', () => {
    expect(() => place(cluster([4, 4]), [1], 1)).toThrow('the 8 brokers are on 2 hosts');
    expect(() => place(cluster([2, 1, 1]), [1], 1, [2, 3])).toThrow('a majority needs 2 live hosts');
    expect(brokersRefusal(cluster([2, 1]), [[1, 2, 1001]], 3)?.errorMessage).toContain('the same host, h1');
  });
});

describe('moves', () => {
  test('separate any replicas, empty leaving brokers, and end', async () => {
    const cases = anySizes.map(cluster).chain((state) => {
      const ids = [...state.brokers.keys()];
      const placed = fc.array(fc.shuffledSubarray(ids, { minLength: 1, maxLength: 3 }), { maxLength: 20 });
      return fc.tuple(fc.constant(state), placed, fc.subarray(ids, { maxLength: 3 }));
    });
    await fc.assert(
      fc.property(cases, fc.boolean(), ([state, placed, leaving], isSpreading) => {
        const hosts = distinct(
          [...state.brokers.keys()].filter((id) => !leaving.includes(id)),
          hostOf,
        );
        for (const ids of settle(placed, standings(state, leaving), isSpreading)) {
          if (ids.length > hosts) continue;
          expect(distinct(ids, hostOf)).toBe(ids.length);
          expect(ids.filter((id) => leaving.includes(id as BrokerId))).toEqual([]);
        }
      }),
    );
  });

  test('end in lanes and on all racks after a rebalance', async () => {
    const sizes = fc.tuple(fc.integer({ min: 3, max: 6 }), fc.integer({ min: 1, max: 3 }));
    await fc.assert(
      fc.property(sizes, fc.integer(), ([count, size], seed) => {
        const brokers = standings(cluster(new Array(count).fill(size)));
        const rackOf = (id: number): number => hostOf(id) % 3;
        const random = new SeededRandom(seed);
        const placed = Array.from({ length: 12 }, () =>
          random.shuffle(brokers.map((each) => each.brokerId)).slice(0, 3),
        );
        const onRacks = brokers.map((each) => ({ ...each, rack: `${rackOf(each.brokerId)}` }));
        for (const ids of settle(placed, onRacks))
          expect([distinct(ids, rackOf), distinct(ids, laneOf)]).toEqual([3, 1]);
      }),
      { numRuns: 30 },
    );
  });

  test('spread partitions over new lanes, as one host after another gets four brokers', () => {
    let placed = place(cluster([1, 1, 1]), [48], 1);
    for (const sizes of [
      [4, 1, 1],
      [4, 4, 1],
      [4, 4, 4],
    ]) {
      placed = settle(placed, standings(cluster(sizes)));
      expect(spread(placed.flat(), [1, 1001, 2001, 3001])).toBeLessThanOrEqual(1);
    }
    const all = [...cluster([4, 4, 4]).brokers.keys()];
    expect(placed.filter((ids) => distinct(ids, laneOf) > 1)).toEqual([]);
    expect(spread(placed.flat(), all)).toBeLessThanOrEqual(1);
    expect(spread(leadersOf(placed), all)).toBeLessThanOrEqual(2);
  });

  test('replace a lost host within the lanes', () => {
    const placed = settle(place(cluster([2, 2, 2]), [8], 1), standings(cluster([2, 2, 2, 2]), [3, 1003]), false);
    expect(placed.map((ids) => [distinct(ids, laneOf), ids.map(hostOf).sort()])).toEqual(
      new Array(8).fill([1, [1, 2, 4]]),
    );
  });
});

test.each([
  ['stay one while there are two hosts', [4, 4], [1], [], [1]],
  ['grow to one on each of three hosts', [2, 2, 2], [1], [], [1, 2, 3]],
  ['pass a vote within a host', [2, 1, 1], [1, 2, 3], [1], [2, 3, 1001]],
  ['keep a lost host that nothing can replace', [2, 2, 2], [1, 2, 3], [3, 1003], [1, 2, 3]],
  ['keep the leaving voter whose host has no other', [2, 1, 1], [1, 2, 3], [1, 2], [2, 3, 1001]],
  ['leave a shared host', [2, 1, 1], [1, 1001, 2], [], [1, 2, 3]],
  ['shrink to the number of hosts', [2, 2, 2, 1, 1], [1, 2, 3, 4, 5], [4, 5], [1, 2, 3]],
])('metadata voters %s', (_, sizes, voters, leaving, expected) => {
  const state = cluster(sizes);
  const next = withActiveVoters(voters.map(member), state, standings(state, leaving), voters.length);
  expect(next.map((voter) => voter.brokerId)).toEqual(expected);
});

test('metadata voters end up on separate hosts and on as many racks as possible', async () => {
  const cases = fc.tuple(anySizes, fc.array(fc.constantFrom(...'xyz'), { minLength: 5, maxLength: 5 }));
  await fc.assert(
    fc.property(cases, fc.integer(), ([sizes, racks], seed) => {
      const ids = [...cluster(sizes).brokers.keys()];
      const rackOf = (id: number): string => racks[hostOf(id) - 1]!;
      const state = applied(ids.map((id) => registration(id, `h${hostOf(id)}`, rackOf(id))));
      const next = (voters: readonly Member[]): readonly Member[] =>
        withActiveVoters(voters, state, standings(state), 3);
      const settled = next(next(next(new SeededRandom(seed).shuffle(ids).slice(0, 3).map(member))));
      expect(next(settled)).toEqual(settled);
      const voters = brokersOf({ replicas: settled });
      expect([voters.length, distinct(voters, hostOf)]).toEqual([3, 3]);
      expect(new Set(voters.map(rackOf))).toEqual(new Set(ids.map(rackOf)));
    }),
  );
});

test('commands and checkpoints tell a host, no host and an unknown host apart', () => {
  const commands = [registration(1, 'ä'), registration(2, null), registration(3, undefined)];
  const decoded = commands.map((each) => decodeMetadataCommand(Buffer.concat(encodeMetadataCommand(each, 12))));
  const { brokers } = decodeMetadataState(encodeMetadataState(applied(decoded)));
  expect([...brokers.values()].map(({ brokerHost }) => brokerHost)).toEqual(['ä', null, undefined]);
});

test('a new broker waits until the cluster can tell which brokers share its host', () => {
  const broker = (id: number, brokerHost?: string | null) => ({ brokerId: brokerId(id), raftHost: 'a', brokerHost });
  const joining = broker(1001, 'a');
  expect(hostObstacle(joining, [broker(1, 'a'), broker(2)])).toContain('until broker 2');
  expect(hostObstacle(joining, [broker(1, null)])).toContain('until broker 1');
  expect(hostObstacle(joining, [broker(1, 'a'), broker(2, null)])).toBeUndefined();
});
