import { describe, expect, test } from 'vitest';
import { brokerId, replicaId } from '../../std/brands.ts';
import { MetadataState } from './metadata-state.ts';
import { StoreClaims } from './store-claims.ts';

const ID = brokerId(3);
const REGISTRATION = { brokerId: ID, host: 'h', port: 1, raftHost: 'three', raftPort: 9192, rack: null };

/** Broker 3 is registered with the store "old"; `answers` are what is found at its address, the last one for ever. */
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
  /** Asks as a broker does: again while the answer is not known. */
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
  test('lets a new store take the place of a lost one at whose address it answers', async () => {
    const { world, verdict } = fixture('new');
    expect(await verdict('new')).toBeUndefined();
    expect(await verdict('new')).toBeUndefined();
    expect(world.asked).toEqual(['3@three:9192']);
  });

  test('refuses a second broker with the same node.id while the owner answers', async () => {
    const { verdict } = fixture('old');
    expect(await verdict('copy')).toBe('taken');
    expect(await verdict('old')).toBeUndefined();
  });

  test('keeps the id of a founder that has not registered yet', async () => {
    const { world, verdict } = fixture('old');
    world.image = world.image.with({ registrations: new Map() });
    expect(await verdict('copy')).toBe('taken');
    expect(await verdict('old')).toBeUndefined();
    expect(world.asked).toEqual(['3@founder:9192']);
  });

  test('keeps the place of an owner that does not answer, and looks again', async () => {
    const { verdict } = fixture(undefined, undefined, undefined, 'old');
    expect(await verdict('copy')).toBe('absent');
    expect(await verdict('copy')).toBe('taken');
  });

  test('believes who says that a store is lost, unless that store answers', async () => {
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

  test('listens to members of its cluster while it has no metadata, as it knows no other way to them', () => {
    const { world, claims } = fixture();
    world.image = MetadataState.initial('cluster');
    world.isCurrent = false;
    const nine = { brokerId: brokerId(9), storeId: 'nine' };
    expect(claims.judge({ ...nine, cluster: { clusterId: 'cluster', initialVoters: [] } })).toBeUndefined();
    expect(claims.judge(nine)?.verdict).toBe('examining');
  });

  test('says nothing before it knows what the cluster decided, but for stores that are gone or have their id', async () => {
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
