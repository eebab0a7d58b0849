import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { PartitionShares, SHARE_GROUPS_PER_PARTITION_MAX } from './partition-shares.ts';
import { NO_DETAILS } from './settlement.ts';
import { decodeShareChange, encodeShareCommand, type ShareChange } from './share-command.ts';

const LOG = { startOffset: 0, endOffset: 30 };
const groupId = 'g';
const NEW = `released 0 ${JSON.stringify(NO_DETAILS)}`;
const apply = (shares: PartitionShares, change: ShareChange, index = 1) =>
  shares.apply(decodeShareChange(encodeShareCommand(change))!, index, LOG);

it('agrees with a list of all records, through checkpoints, and merges equal neighbours', async () => {
  const outcome = fc.constantFrom(
    'accepted',
    'skipped',
    'archived',
    'released',
    'released',
    'rejected',
    'exhausted',
    'leased',
    'returned',
    'trim',
  );
  const step = fc.record({
    from: fc.nat(24),
    count: fc.integer({ min: 1, max: 6 }),
    outcome,
    deliveries: fc.nat(2),
    details: fc.constantFrom(NO_DETAILS, { memberId: 'm', reason: 'größer', delayMs: 7, isSuspect: true }),
    restarts: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
      const model: string[] = Array(LOG.endOffset).fill(NEW);
      let shares = new PartitionShares();
      apply(shares, { kind: 'start', groupId, offset: 0 });
      for (const { from, count, outcome, deliveries, details, restarts } of steps) {
        if (outcome === 'trim') {
          shares.moveLogStart(count, 0);
          for (let at = 0; at < count; at++) if (/^(released|returned)/.test(model[at]!)) model[at] = 'deleted';
        } else {
          apply(shares, {
            kind: 'settle',
            groupId,
            epoch: 1,
            atMs: 0,
            metadataIndex: 0,
            settlements: [{ from, to: from + count, outcome, deliveries, details }],
          });
          const next = ['accepted', 'skipped', 'archived'].includes(outcome)
            ? outcome
            : `${outcome} ${deliveries} ${JSON.stringify(details)}`;
          for (let at = from; at < from + count; at++) if (model[at]!.includes(' ')) model[at] = next;
        }
        if (restarts) shares = PartitionShares.decode(shares.encode());
      }
      const { unfinished, nextOffset, totals } = shares.groups.get(groupId)!;
      const actual = model.map((_, at): string => (at < nextOffset ? '' : NEW));
      for (const { from, to, value } of unfinished.all)
        actual.fill(`${value.outcome} ${value.deliveries} ${JSON.stringify(value.details)}`, from, to);
      expect(actual).toEqual(model.map((each) => (each.includes(' ') ? each : '')));
      const below = actual.slice(0, nextOffset);
      expect(unfinished.size).toBe(below.filter(Boolean).length);
      expect(unfinished.all).toHaveLength(below.filter((each, at) => each && each !== below[at - 1]).length);
      const count = (name: string) => model.filter((each) => each === name).length;
      expect(totals).toMatchObject({ accepted: count('accepted'), dead: count('archived'), deleted: count('deleted') });
    }),
  );
});

it('keeps the first start, and rejects a settlement from before a reset', () => {
  const shares = new PartitionShares();
  apply(shares, { kind: 'start', groupId, offset: 5 }, 1);
  apply(shares, { kind: 'start', groupId, offset: 9 }, 2);
  expect(shares.groups.get(groupId)).toMatchObject({ epoch: 1, startOffset: 5 });
  apply(shares, { kind: 'reset', groupId, offset: 0 }, 3);
  const settlements = [{ from: 0, to: 9, outcome: 'accepted', deliveries: 1, details: NO_DETAILS }] as const;
  expect(apply(shares, { kind: 'settle', groupId, epoch: 1, atMs: 0, metadataIndex: 0, settlements })).toBe(
    ErrorCode.INVALID_RECORD_STATE,
  );
  expect(shares.groups.get(groupId)!.startOffset).toBe(0);
  apply(shares, { kind: 'reset', groupId, offset: 1000 }, 4);
  expect(shares.groups.get(groupId)!.startOffset).toBe(LOG.endOffset);
});

it('limits the number of groups', () => {
  const shares = new PartitionShares();
  for (let id = 0; id < SHARE_GROUPS_PER_PARTITION_MAX; id++)
    apply(shares, { kind: 'start', groupId: `${id}`, offset: 0 });
  expect(apply(shares, { kind: 'start', groupId, offset: 0 })).toBe(ErrorCode.POLICY_VIOLATION);
  apply(shares, { kind: 'delete', groupId: '0' });
  expect(apply(shares, { kind: 'start', groupId, offset: 0 })).toBe(ErrorCode.NONE);
});

it('keeps traits through checkpoints and resets, and the skipped records until a reset', () => {
  const shares = new PartitionShares();
  const stored = () => PartitionShares.decode(shares.encode()).groups.get(groupId);
  apply(shares, { kind: 'startLater', groupId, offset: 7 });
  expect(stored()).toMatchObject({ nextOffset: 7, skippedTo: 7, totals: { accepted: 0 } });
  for (const hasWorkers of [true, false])
    apply(shares, { kind: 'addTraits', groupId, traits: { hasWorkers, hasDelays: !hasWorkers } });
  apply(shares, { kind: 'reset', groupId, offset: 3 }, 2);
  expect(stored()).toMatchObject({ nextOffset: 3, skippedTo: 0, traits: { hasWorkers: true, hasDelays: true } });
});
