import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type BrokerId, brokerId } from '../../../std/brands.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { Hosts } from './hosts.ts';
import { type PlacementBroker, type PlacementLoad, placePartitions } from './placement.ts';

const NO_HOSTS = new Hosts([]);
const emptyLoad = (): PlacementLoad => ({ replicas: new Map(), leaders: new Map() });

/** Racks of equal size. If `brokersPerRack` is 0, returns `racks` brokers without a rack. */
function makeBrokers(racks: number, brokersPerRack: number): PlacementBroker[] {
  const brokers: PlacementBroker[] = [];
  for (let rack = 0; rack < racks; rack++) {
    for (let i = 0; i < Math.max(1, brokersPerRack); i++) {
      brokers.push({ brokerId: brokerId(brokers.length + 1), rack: brokersPerRack === 0 ? null : `rack-${rack}` });
    }
  }
  return brokers;
}

const clusters = fc
  .record({ racks: fc.integer({ min: 1, max: 5 }), perRack: fc.integer({ min: 0, max: 4 }) })
  .map(({ racks, perRack }) => makeBrokers(racks, perRack))
  .chain((brokers) =>
    fc.record({ brokers: fc.constant(brokers), factor: fc.integer({ min: 1, max: brokers.length }) }),
  );

function spread(counts: ReadonlyMap<BrokerId, number>, brokers: readonly PlacementBroker[]): number {
  const values = brokers.map((broker) => counts.get(broker.brokerId) ?? 0);
  return Math.max(...values) - Math.min(...values);
}

describe('placePartitions()', () => {
  test('never places a partition twice on one broker and spreads it over as many racks as there are', async () => {
    await fc.assert(
      fc.property(clusters, fc.integer({ min: 1, max: 40 }), fc.integer(), ({ brokers, factor }, partitions, seed) => {
        const placed = placePartitions(brokers, partitions, factor, emptyLoad(), new SeededRandom(seed), NO_HOSTS);
        const rackOf = new Map(brokers.map((broker) => [broker.brokerId, broker.rack ?? `own-${broker.brokerId}`]));
        const racks = new Set(rackOf.values()).size;
        expect(placed).toHaveLength(partitions);
        for (const replicas of placed) {
          expect(new Set(replicas).size).toBe(factor);
          const uses = new Map<string, number>();
          for (const id of replicas) uses.set(rackOf.get(id)!, (uses.get(rackOf.get(id)!) ?? 0) + 1);
          // Equal racks: each takes its share, rounded up or down.
          for (const count of uses.values()) expect(count).toBeLessThanOrEqual(Math.ceil(factor / racks));
        }
      }),
    );
  });

  test('balances replicas and preferred leaders of a topic within one', async () => {
    await fc.assert(
      fc.property(clusters, fc.integer({ min: 1, max: 60 }), fc.integer(), ({ brokers, factor }, partitions, seed) => {
        const load = emptyLoad();
        placePartitions(brokers, partitions, factor, load, new SeededRandom(seed), NO_HOSTS);
        expect(spread(load.replicas, brokers)).toBeLessThanOrEqual(1);
        expect(spread(load.leaders, brokers)).toBeLessThanOrEqual(1);
      }),
    );
  });

  test('keeps many topics balanced: replicas within one, and leaders within three', async () => {
    const topics = fc.array(fc.integer({ min: 1, max: 20 }), { minLength: 1, maxLength: 8 });
    await fc.assert(
      fc.property(clusters, topics, fc.integer(), ({ brokers, factor }, partitionCounts, seed) => {
        const load = emptyLoad();
        const random = new SeededRandom(seed);
        for (const partitions of partitionCounts) placePartitions(brokers, partitions, factor, load, random, NO_HOSTS);
        expect(spread(load.replicas, brokers)).toBeLessThanOrEqual(1);
        // It exceeds two in about one of 10,000 histories.
        expect(spread(load.leaders, brokers)).toBeLessThanOrEqual(3);
      }),
    );
  });

  test('keeps the load it was given up to date', () => {
    const brokers = makeBrokers(3, 0);
    const load = emptyLoad();
    const placed = placePartitions(brokers, 7, 2, load, new SeededRandom(1), NO_HOSTS);
    for (const { brokerId: id } of brokers) {
      expect(load.replicas.get(id)).toBe(placed.filter((replicas) => replicas.includes(id)).length);
      expect(load.leaders.get(id) ?? 0).toBe(placed.filter((replicas) => replicas[0] === id).length);
    }
  });

  test('gives the same placement for the same seed', () => {
    const place = () => placePartitions(makeBrokers(4, 0), 12, 3, emptyLoad(), new SeededRandom(7), NO_HOSTS);
    expect(place()).toEqual(place());
  });

  describe('with a broker that was just added', () => {
    /** Three brokers have 40 partitions with three replicas each; the fourth has nothing. */
    const grown = (): PlacementLoad => {
      const load = emptyLoad();
      placePartitions(makeBrokers(3, 0), 40, 3, load, new SeededRandom(1), NO_HOSTS);
      return load;
    };
    const newest = brokerId(4);
    const ledBy = (placed: readonly BrokerId[][], id: BrokerId) => placed.filter(([leader]) => leader === id).length;

    test.each([1, 2, 3, 4])('spreads the leaders and replicas of a topic with %i replicas over all', (factor) => {
      const brokers = makeBrokers(4, 0);
      const placed = placePartitions(brokers, 12, factor, grown(), new SeededRandom(7), NO_HOSTS);
      for (const { brokerId: id } of brokers) {
        expect(ledBy(placed, id)).toBe(3);
        expect(placed.filter((replicas) => replicas.includes(id))).toHaveLength(3 * factor);
      }
    });

    test('lets it lead its share of small topics that come one by one', () => {
      const load = grown();
      const random = new SeededRandom(7);
      const placed = Array.from({ length: 12 }, () =>
        placePartitions(makeBrokers(4, 0), 1, 3, load, random, NO_HOSTS),
      ).flat();
      expect(placed.every((replicas) => replicas.includes(newest))).toBe(true);
      expect(ledBy(placed, newest)).toBeGreaterThanOrEqual(2);
      expect(ledBy(placed, newest)).toBeLessThanOrEqual(5);
    });

    test('counts what the topic has when it gets more partitions', () => {
      const topic = emptyLoad();
      const load = grown();
      placePartitions(makeBrokers(3, 0), 6, 3, load, new SeededRandom(1), NO_HOSTS, topic);
      const more = placePartitions(makeBrokers(4, 0), 2, 3, load, new SeededRandom(2), NO_HOSTS, topic);
      expect(ledBy(more, newest)).toBe(2);
      expect(spread(topic.leaders, makeBrokers(4, 0))).toBe(0);
    });

    test('fills it first with topics that are small', () => {
      const load = grown();
      const random = new SeededRandom(7);
      expect(placePartitions(makeBrokers(4, 0), 1, 1, load, random, NO_HOSTS)).toEqual([[newest]]);
      expect(placePartitions(makeBrokers(4, 0), 1, 1, load, random, NO_HOSTS)).toEqual([[newest]]);
    });
  });
});
