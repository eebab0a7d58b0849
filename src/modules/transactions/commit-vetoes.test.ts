import { expect, it } from 'vitest';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { TransactionState } from './transaction-state.ts';
import { decodeTransactionalIds, encodeTransactionalIds } from './transactional-id.ts';

const COMMON = { transactionalId: 't', identity: { producerId: 7, producerEpoch: 0 }, freshId: 7, timeMs: 0 };

it.each([
  ['the open transaction', 2, { kind: 'refused', errorCode: ErrorCode.INVALID_TXN_STATE }, 'aborting'],
  ['an earlier transaction', 1, { kind: 'done' }, 'committing'],
])('decides a commit after a checkpoint with a veto of %s', (_, number, outcome, status) => {
  const state = new TransactionState();
  state.apply({ ...COMMON, kind: 'init', identity: undefined, timeoutMs: 1_000 }, 1);
  state.apply({ ...COMMON, kind: 'join', partitions: [] }, 2);
  state.apply({ ...COMMON, kind: 'veto', number }, 3);
  state.restore(decodeTransactionalIds(encodeTransactionalIds(state.snapshot())));
  const commit = { ...COMMON, kind: 'end', isCommitted: true, isRenewing: false } as const;
  expect(state.apply(commit, 4)).toMatchObject(outcome);
  expect(state.apply(commit, 5).kind).toBe(outcome.kind);
  expect(state.get('t')?.status).toBe(status);
});
