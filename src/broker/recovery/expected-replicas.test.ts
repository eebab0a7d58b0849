import { expect, test } from 'vitest';
import { expectedReplicas } from './expected-replicas.ts';

const replica = (id: number) => ({ replicaId: id, brokerId: id, storeId: `store ${id}` });
const [OUTGOING, KEPT, LOST] = [replica(1), replica(2), replica(3)];

function waitsForOutgoing({ version = 1, retired = [] as string[], metadataIndex = 10 as number | null }) {
  const image = { appliedIndex: 10, retiredStores: new Set(retired) };
  const placement = { replicas: [KEPT, LOST], removing: [OUTGOING], movedFrom: [1], version };
  const metadataIndexes = new Map(metadataIndex === null ? [] : [[OUTGOING.storeId, metadataIndex]]);
  const expected = expectedReplicas(image as never, placement as never, { metadataIndexes } as never);
  expect(expected.slice(0, 2)).toEqual([KEPT, LOST]);
  return expected.length > 2;
}

test('a recovery waits for an outgoing first replica that its broker is going to create', () => {
  expect(waitsForOutgoing({})).toBe(true);
  expect(waitsForOutgoing({ version: 5 })).toBe(false);
  expect(waitsForOutgoing({ retired: [LOST.storeId] })).toBe(false);
});

test('it waits for any outgoing replica whose broker reports older metadata', () => {
  expect(waitsForOutgoing({ retired: [LOST.storeId], metadataIndex: 9 })).toBe(true);
  expect(waitsForOutgoing({ retired: [LOST.storeId], metadataIndex: null })).toBe(false);
});
