import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import {
  decodeGroupCommand,
  decodeGroupSnapshot,
  encodeGroupCommand,
  encodeGroupSnapshot,
  type GroupCommand,
} from '../group-command.ts';
import { GroupState } from '../group-state.ts';
import { NO_CHANGE } from './share-group-state.ts';

const topicId = 'AAAAAAAAAAAAAAAAAAAAAg';
const TOPIC = { topicId, name: 't', partitionCount: 1, firstPartitionCount: 1, starts: [] };
const JOIN: GroupCommand = { kind: 'changeShareGroup', groupId: 'g', ...NO_CHANGE, topics: [TOPIC] };
const [small, large] = [fc.nat(), fc.maxSafeNat()];
const ledgers = fc.record({
  atMs: large,
  starts: fc.array(fc.record({ ageMs: large, count: large })),
  rows: fc.array(
    fc.record({
      ...{ topicId: fc.constant(topicId), partition: small, leaderEpoch: small, session: large, sequence: large },
      ...{ running: small, held: small, started: large },
    }),
  ),
});

function apply(state: GroupState, command: GroupCommand): ErrorCode {
  return state.apply(decodeGroupCommand(encodeGroupCommand(command)), { index: 1, producerId: undefined }).errorCode;
}

test('a ledger survives a checkpoint, which has its earlier bytes again once the ledger is deleted', async () => {
  const property = fc.property(ledgers, (ledger) => {
    const state = new GroupState();
    apply(state, JOIN);
    const before = encodeGroupSnapshot(state.snapshot());
    apply(state, { kind: 'storeLedger', groupId: 'g', ledger });
    const restored = new GroupState();
    restored.restore(decodeGroupSnapshot(encodeGroupSnapshot(state.snapshot())));
    expect(restored.ledgers.get('g')).toEqual(ledger);
    apply(restored, { kind: 'storeLedger', groupId: 'g', ledger: null });
    expect([before[0], encodeGroupSnapshot(restored.snapshot())]).toEqual([3, before]);
  });
  await fc.assert(property);
});

test('a ledger is deleted with its group, and does not create one', () => {
  const state = new GroupState();
  const store: GroupCommand = { kind: 'storeLedger', groupId: 'g', ledger: { atMs: 1, starts: [], rows: [] } };
  for (const command of [JOIN, store, { kind: 'deleteGroup', groupId: 'g' } as const])
    expect(apply(state, command)).toBe(ErrorCode.NONE);
  expect(apply(state, store)).toBe(ErrorCode.GROUP_ID_NOT_FOUND);
  expect([state.ledgers.size, state.snapshot()]).toEqual([0, []]);
});
