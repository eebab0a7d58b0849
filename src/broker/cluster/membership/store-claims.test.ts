import { describe, expect, test } from 'vitest';
import { brokerId, replicaId } from '../../../std/brands.ts';
import { MetadataState } from '../metadata/metadata-state.ts';
import { StoreClaims } from './store-claims.ts';

const ID = brokerId(3);
const REGISTRATION = { brokerId: ID, host: 'h', port: 1, raftHost: 'three', raftPort: 9192, rack: null };

/** Broker 3 is registered with directory "old". Probes of its address get `answers`, and the last one repeats. */
function fixture(...answers: (string | undefined)[]) {
  const registration = { ...REGISTRATION, storeId: 'old', metadataReplicaId: replicaId(3) };
  const world = {
    image: MetadataState.initial('cluster').with({
      registrations: new Map([[ID, registration]]),
      retiredStores: new Set(['lost']),
    }),
    isCurrent: true,
    asked: [] as string[],
  };
  const claims = new StoreClaims({
    initialVoters: [{ brokerId: ID, storeId: 'old', host: 'founder', port: 9192 }],
    image: () => world.image,
    isCurrent: () => world.isCurrent,
    ask: ({ brokerId: id, host, port }) => {
      world.asked.push(`${id}@${host}:${port}`);
      const storeId = answers.length > 1 ? answers.shift() : answers[0];
      return storeId === undefined ? Promise.reject(new Error('Nobody')) : Promise.resolve({ brokerId: id, storeId });
    },
  });
  /** Retries until there is a verdict, as a broker does. */
  const verdict = async (storeId: string, replaces?: string) => {
    for (;;) {
      const claim = claims.judge({ brokerId: ID, storeId, ...(replaces === undefined ? {} : { replaces }) });
      if (claim?.verdict !== 'examining' || !world.isCurrent) return claim?.verdict;
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  return { world, claims, verdict };
}

describe('StoreClaims', () => {
  test('accepts a new data directory that responds at the registered address', async () => {
    const { world, verdict } = fixture('new');
    expect(await verdict('new')).toBeUndefined();
    expect(await verdict('new')).toBeUndefined();
    expect(world.asked).toEqual(['3@three:9192']);
  });

  test('rejects a second broker with the same node.id while the owner responds', async () => {
    const { verdict } = fixture('old');
    expect(await verdict('copy')).toBe('taken');
    expect(await verdict('old')).toBeUndefined();
  });

  test('reserves the id of an initial voter that has not registered yet', async () => {
    const { world, verdict } = fixture('old');
    world.image = world.image.with({ registrations: new Map() });
    expect(await verdict('copy')).toBe('taken');
    expect(await verdict('old')).toBeUndefined();
    expect(world.asked).toEqual(['3@founder:9192']);
  });

  test('reserves the id of an unresponsive owner, and probes again', async () => {
    const { verdict } = fixture(undefined, undefined, undefined, 'old');
    expect(await verdict('copy')).toBe('absent');
    expect(await verdict('copy')).toBe('taken');
  });

  test('accepts a declared replacement directory unless the old one responds', async () => {
    expect(await fixture(undefined).verdict('new', 'old')).toBeUndefined();
    expect(await fixture(undefined).verdict('new', 'another')).toBe('absent');
    expect(await fixture('old').verdict('new', 'old')).toBe('taken');
  });

  test('does not carry a permission over to the next owner', async () => {
    const { world, verdict } = fixture('new', 'next');
    expect(await verdict('new')).toBeUndefined();
    const registration = { ...REGISTRATION, storeId: 'next', metadataReplicaId: replicaId(4) };
    world.image = world.image.with({ registrations: new Map([[ID, registration]]) });
    expect(await verdict('new')).toBe('taken');
  });

  test('accepts introductions from its own cluster while it has no metadata', () => {
    const { world, claims } = fixture();
    world.image = MetadataState.initial('cluster');
    world.isCurrent = false;
    const nine = { brokerId: brokerId(9), storeId: 'nine' };
    expect(claims.judge({ ...nine, cluster: { clusterId: 'cluster', initialVoters: [] } })).toBeUndefined();
    expect(claims.judge(nine)?.verdict).toBe('examining');
  });

  test('defers its verdict until its metadata is current, except for retired and registered directories', async () => {
    const { world, claims, verdict } = fixture('new');
    world.isCurrent = false;
    expect(await verdict('new')).toBe('examining');
    expect(await verdict('old')).toBeUndefined();
    expect(await verdict('lost')).toBe('retired');
    expect(claims.judge({ brokerId: brokerId(9), storeId: 'nine' })?.verdict).toBe('examining');
    world.isCurrent = true;
    expect(claims.judge({ brokerId: brokerId(9), storeId: 'nine' })).toBeUndefined();
    const cluster = { clusterId: 'another', initialVoters: [] };
    expect(claims.judge({ brokerId: ID, storeId: 'copy', cluster })).toBeUndefined();
  });
});
