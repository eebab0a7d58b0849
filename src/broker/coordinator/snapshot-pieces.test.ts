import { expect, it } from 'vitest';
import { encodeGroupSnapshot, groupSnapshotPieces } from '../../modules/groups/group-command.ts';
import { encodeTransactionalIds, transactionalIdPieces } from '../../modules/transactions/transactional-id.ts';

const OFFSET = {
  topic: 'orders',
  partition: 1,
  value: { offset: 2, leaderEpoch: 3, metadata: 'four', topicId: 'A'.repeat(22), commitTimestampMs: 5 },
};
const GROUP = { protocolType: '', generation: 0, protocol: null, leader: null, stateTimestampMs: 0, members: [] };

it.each([0, 1, 130, 1_100])('snapshotPieces() gives the bytes of a whole snapshot of %i items', (length) => {
  const names = Array.from({ length }, (_, at) => `name-${at}`);
  for (const pendingIn of ['none', 'name-0']) {
    const groups = names.map((groupId) => ({
      group: { ...GROUP, groupId },
      offsets: [OFFSET],
      pending: groupId === pendingIn ? [{ ...OFFSET, producerId: 6, index: 7 }] : [],
    }));
    expect(Buffer.concat([...groupSnapshotPieces(groups)]).equals(encodeGroupSnapshot(groups))).toBe(true);
  }
  const ids = names.map((transactionalId, producerId) => ({
    transactionalId,
    current: { producerId, producerEpoch: 0 },
    status: 'empty' as const,
    number: 0,
    partitions: [],
    startedMs: 1,
    timeoutMs: 2,
    marker: undefined,
    ended: undefined,
    before: undefined,
    touchedMs: 3,
  }));
  expect(Buffer.concat([...transactionalIdPieces(ids)]).equals(encodeTransactionalIds(ids))).toBe(true);
});
