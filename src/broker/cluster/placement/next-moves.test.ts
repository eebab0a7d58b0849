import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type BrokerId, brokerId, groupId, replicaId } from '../../../std/brands.ts';
import type { PartitionPlacement, TopicImage } from '../metadata/metadata-image.ts';
import { type BrokerStanding, type MovesOptions, type NextMoves, nextMoves } from './next-moves.ts';
import { loadOf } from './placement.ts';

type Topics = ReadonlyMap<string, TopicImage>;

function placed(partition: number, brokers: readonly number[]): PartitionPlacement {
  const replicas = brokers.map((id) => ({ replicaId: replicaId(id), brokerId: brokerId(id), storeId: `${id}` }));
  return { partition, groupId: groupId(1), replicas, version: 0, removing: [] };
}

function topicsOf(topics: Readonly<Record<string, readonly (readonly number[])[]>>): Topics {
  return new Map(
    Object.entries(topics).map(([name, partitions]) => [
      name,
      {
        name,
        topicId: name,
        isInternal: false,
        configs: new Map(),
        partitions: partitions.map((brokers, partition) => placed(partition, brokers)),
      },
    ]),
  );
}

const standing = (id: number, state: BrokerStanding['state'] = 'active', rack: string | null = null) => ({
  brokerId: brokerId(id),
  rack,
  state,
  isLive: true,
});

function plan(topics: Topics, brokers: readonly BrokerStanding[], options: Partial<MovesOptions> = {}) {
  return nextMoves({ topics, brokers, hasLeader: () => true, isSpreading: false, movingMax: 1_000, ...options });
}

/** The topics once all moves are done. */
function moved(topics: Topics, { moves }: NextMoves): Topics {
  const next = new Map(topics);
  for (const { topicId, partition, brokerIds } of moves) {
    const topic = next.get(topicId)!;
    next.set(topicId, { ...topic, partitions: topic.partitions.with(partition, placed(partition, brokerIds)) });
  }
  return next;
}

function settled(topics: Topics, brokers: readonly BrokerStanding[], isSpreading: boolean): Topics {
  let next = topics;
  for (let round = 0; round < 1_000; round++) {
    const planned = plan(next, brokers, { isSpreading, movingMax: 3 });
    expect(planned.moves.length).toBeLessThanOrEqual(3);
    if (planned.moves.length === 0) return next;
    next = moved(next, planned);
  }
  throw new Error('Moves never end');
}

const brokersOf = (topics: Topics): BrokerId[][] =>
  [...topics.values()].flatMap(({ partitions }) =>
    partitions.map(({ replicas }) => replicas.map((replica) => replica.brokerId)),
  );

describe('nextMoves()', () => {
  test('gives an internal topic three replicas once three brokers can take them', () => {
    const topics = topicsOf({ internal: [[1], [1, 2]], orders: [[1]] });
    const replicasWanted = ({ name }: TopicImage) => (name === 'internal' ? 3 : undefined);
    const grown = (third: BrokerStanding['state']) =>
      brokersOf(moved(topics, plan(topics, [standing(1), standing(2), standing(3, third)], { replicasWanted })));
    expect(grown('busy')).toEqual(brokersOf(topics));
    expect(grown('active').map((brokers) => brokers.toSorted())).toEqual([[1, 2, 3], [1, 2, 3], [1]]);
  });

  test('spreads replicas over all racks again when a rack is back', () => {
    const brokers = [1, 2, 3, 4, 5, 6].map((id) => standing(id, 'active', `rack-${Math.ceil(id / 2)}`));
    const topics = topicsOf({
      // The load is even already.
      orders: [
        [1, 2, 3],
        [4, 5, 6],
      ],
    });
    expect(plan(topics, brokers).moves).toEqual([]);
    const racks = brokersOf(settled(topics, brokers, true)).map((ids) => ids.map((id) => Math.ceil(id / 2)).sort());
    expect(racks).toEqual([
      [1, 2, 3],
      [1, 2, 3],
    ]);
  });

  test('empties a leaving broker, prefers other racks, and keeps the remaining leaders', () => {
    const topics = topicsOf({
      orders: [
        [1, 2],
        [2, 1],
        [3, 1],
      ],
    });
    const brokers = [
      standing(1, 'leaving', 'a'),
      standing(2, 'active', 'b'),
      standing(3, 'active', 'b'),
      standing(4, 'active', 'c'),
    ];
    expect(plan(topics, brokers).moves.map((move) => move.brokerIds)).toEqual([
      [4, 2],
      [2, 4],
      [3, 4],
    ]);
  });

  test('reports the partitions that no broker can take', () => {
    const topics = topicsOf({
      orders: [
        [1, 2, 3],
        [1, 2],
      ],
    });
    const { moves, stuck } = plan(topics, [standing(1, 'leaving'), standing(2), standing(3, 'busy')]);
    expect({ moves, stuck: stuck.length }).toEqual({ moves: [], stuck: 2 });
  });

  test('skips partitions that are already moving or have no leader', () => {
    const topics = topicsOf({ orders: [[1], [1], [1]] });
    const [first] = topics.get('orders')!.partitions;
    const moving = { ...placed(0, [2]), removing: first!.replicas, movedFrom: [brokerId(1)] };
    const orders = { ...topics.get('orders')!, partitions: topics.get('orders')!.partitions.with(0, moving) };
    const planned = nextMoves({
      topics: new Map([['orders', orders]]),
      brokers: [standing(1, 'leaving'), standing(2)],
      hasLeader: ({ partition }) => partition !== 1,
      isSpreading: false,
      movingMax: 8,
    });
    expect(planned.moves.map(({ partition }) => partition)).toEqual([2]);
    expect(planned.moving).toBe(1);
  });

  test('reverts a move to a lost or unregistered broker', () => {
    const moving = { ...placed(0, [1, 4]), removing: placed(0, [3]).replicas, movedFrom: [1, 3].map(brokerId) };
    const topics = new Map([['orders', { ...topicsOf({ orders: [] }).get('orders')!, partitions: [moving] }]]);
    const others = [standing(1), standing(2), standing(3)];
    for (const brokers of [others, [...others, standing(4, 'leaving')]]) {
      expect(plan(topics, brokers, { movingMax: 1 }).moves.map((move) => move.brokerIds)).toEqual([[1, 3]]);
    }
  });

  test('converges to an even placement without leaving brokers, with the same replication factors', async () => {
    const partitions = fc.array(fc.uniqueArray(fc.integer({ min: 1, max: 6 }), { minLength: 1, maxLength: 3 }), {
      maxLength: 12,
    });
    const states = fc.array(fc.constantFrom('active' as const, 'active' as const, 'leaving' as const), {
      minLength: 3,
      maxLength: 3,
    });
    await fc.assert(
      fc.property(partitions, partitions, states, (orders, users, some) => {
        const before = topicsOf({ orders, users });
        const brokers = [...some, 'active' as const, 'active' as const, 'active' as const].map((state, i) =>
          standing(i + 1, state),
        );
        const after = settled(before, brokers, true);
        expect(brokersOf(after).map((ids) => ids.length)).toEqual(brokersOf(before).map((ids) => ids.length));
        for (const ids of brokersOf(after)) expect(new Set(ids).size).toBe(ids.length);
        const { replicas } = loadOf({ topics: after });
        const held = (wanted: BrokerStanding['state']) =>
          brokers.filter(({ state }) => state === wanted).map(({ brokerId: id }) => replicas.get(id) ?? 0);
        expect(held('leaving').every((count) => count === 0)).toBe(true);
        expect(Math.max(...held('active')) - Math.min(...held('active'))).toBeLessThanOrEqual(2);
      }),
      { numRuns: 200 },
    );
  });
});
