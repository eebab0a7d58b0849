import { describe, expect, test } from 'vitest';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { brokerId } from '../../../std/brands.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { applyMetadataCommand } from '../metadata/apply-metadata-command.ts';
import type { MetadataCommand } from '../metadata/metadata-command.ts';
import { MetadataState } from '../metadata/metadata-state.ts';
import { Hosts } from '../placement/hosts.ts';
import { loadOf, placePartitions } from '../placement/placement.ts';
import { brokersForNew } from './brokers-for-new.ts';

interface Setup {
  /** One letter for each broker, from broker 1 on. */
  readonly racks: string;
  readonly offline: readonly number[];
  readonly drained?: readonly number[];
}

function choose({ racks, offline, drained = [] }: Setup, factor: number) {
  const address = { host: 'localhost', port: 1, raftHost: 'localhost', raftPort: 2 };
  const brokers = [...racks].map((rack, index) => ({ brokerId: brokerId(index + 1), rack }));
  const commands: MetadataCommand[] = [
    ...brokers.map(
      (broker): MetadataCommand => ({
        kind: 'registerBroker',
        broker: { ...broker, ...address, storeId: `store-${broker.brokerId}` },
        metadataReplicaId: 0,
      }),
    ),
    ...drained.map((id): MetadataCommand => ({ kind: 'drainBroker', brokerId: brokerId(id), isDrained: true })),
  ];
  const state = commands.reduce((next, each) => applyMetadataCommand(next, each).state, MetadataState.initial('c'));
  return brokersForNew({ state, liveBrokers: brokers.filter((each) => !offline.includes(each.brokerId)) }, factor);
}

function place(setup: Setup, factor: number): number[][] {
  const brokers = choose(setup, factor);
  if ('errorCode' in brokers) throw new Error(`${brokers.errorMessage}`);
  return placePartitions(brokers, 12, factor, loadOf(MetadataState.initial('c')), new SeededRandom(1), new Hosts([]));
}

/** How many partitions each broker has at this position of the replica list. */
function countsAt(placed: readonly number[][], position: number): Record<number, number> {
  const counts: Record<number, number> = {};
  for (const replicas of placed) counts[replicas[position]!] = (counts[replicas[position]!] ?? 0) + 1;
  return counts;
}

describe('new partitions while brokers are offline', () => {
  test('use only live brokers if these suffice, even a drained one', () => {
    const placed = place({ racks: 'abcd', offline: [4], drained: [3] }, 3);
    expect(new Set(placed.flat())).toEqual(new Set([1, 2, 3]));
  });

  test('put the offline broker last and spread the leaders over the live ones', () => {
    const placed = place({ racks: 'abc', offline: [1] }, 3);
    expect(countsAt(placed, 0)).toEqual({ 2: 6, 3: 6 });
    expect(countsAt(placed, 2)).toEqual({ 1: 12 });
  });

  test('keep a live majority where the racks would suggest otherwise', () => {
    const placed = place({ racks: 'aabc', offline: [3, 4] }, 3);
    expect(countsAt(placed, 1)).toEqual({ 1: 6, 2: 6 });
    expect(countsAt(placed, 2)).toEqual({ 3: 6, 4: 6 });
  });

  test('take the offline broker from a rack that has no replica yet', () => {
    expect(countsAt(place({ racks: 'ababc', offline: [3, 4, 5] }, 3), 2)).toEqual({ 5: 12 });
  });

  test('take a drained offline broker only as the last resort', () => {
    expect(countsAt(place({ racks: 'abcd', offline: [3, 4], drained: [3] }, 3), 2)).toEqual({ 4: 12 });
    expect(countsAt(place({ racks: 'abc', offline: [3], drained: [3] }, 3), 2)).toEqual({ 3: 12 });
  });

  test.each([
    ['abcde', [4, 5], 6, 'only 5 broker(s) are registered'],
    ['abcde', [3, 4, 5], 4, 'a majority needs 3 live brokers, and only 2 are live (offline: 3, 4, 5)'],
    ['ab', [2], 2, 'a majority needs 2 live brokers'],
  ])('are rejected with racks %s, brokers %j offline and %i replicas', (racks, offline, factor, reason) => {
    expect(choose({ racks, offline }, factor)).toEqual({
      errorCode: ErrorCode.INVALID_REPLICATION_FACTOR,
      errorMessage: expect.stringContaining(reason),
    });
  });
});
