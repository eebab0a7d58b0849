import { expect, it } from 'vitest';
import { NO_DETAILS } from '../../broker/partition/shares/settlement.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { ShareHost } from './share-host.ts';
import { ShareProposer } from './share-proposer.ts';

it('proposes again only when an overloaded partition has room', async () => {
  const waiting: (() => void)[] = [];
  let [hasRoom, proposals] = [false, 0];
  const log = {
    group: { hasRoomFor: () => hasRoom, whenRoom: (wake: () => void) => waiting.push(wake) },
    proposeShare(_: unknown, done: (outcome: object) => void) {
      proposals++;
      done(hasRoom ? { kind: 'applied', result: ErrorCode.NONE } : { kind: 'refused', reason: 'overloaded' });
    },
  };
  const host = {
    log,
    groupId: 'g',
    state: { epoch: 1 },
    stampMs: () => 0,
    metadataIndex: () => 0,
    isCurrent: () => true,
  };
  const proposer = new ShareProposer(host as unknown as ShareHost, () => undefined);
  const settled = proposer.settle([{ from: 0, to: 1, outcome: 'accepted', deliveries: 1, details: NO_DETAILS }]);
  await Promise.resolve();
  for (let pass = 0; pass < 3; pass++) waiting.pop()!();
  expect([proposals, proposer.isRetrying]).toEqual([1, true]);
  hasRoom = true;
  waiting.pop()!();
  expect([await settled, proposals, proposer.isRetrying]).toEqual([ErrorCode.NONE, 2, false]);
});
