import { expect, test } from 'vitest';
import { brokerId, groupId, logIndex, replicaId } from '../../std/brands.ts';
import { expectedReplicas } from './expected-replicas.ts';

const replica = (id: number) => ({ replicaId: replicaId(id), brokerId: brokerId(id), storeId: `store ${id}` });
const [OUTGOING, KEPT, LOST] = [replica(1), replica(2), replica(3)];

function waitsForOutgoing({ version = 1, retired = [] as string[], metadataIndex = 10 }) {
  const image = { appliedIndex: logIndex(10), retiredStores: new Set(retired) };
  const move = { replicas: [KEPT, LOST], removing: [OUTGOING], movedFrom: [OUTGOING.brokerId] };
  const stores = new Map([[OUTGOING.storeId, { metadataIndex }]]);
  const expected = expectedReplicas(image, { ...move, partition: 0, groupId: groupId(1), version }, { stores });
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
});
