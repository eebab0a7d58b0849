import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { HANDLINGS, type Handling } from '../../../kafka-protocol/jobs-api.ts';
import { MARK_RANGES_MAX } from './letter-marks.ts';
import { PartitionShares } from './partition-shares.ts';
import { NO_DETAILS, type ShareOutcome } from './settlement.ts';
import { decodeShareChange, encodeShareCommand, type ShareChange } from './share-command.ts';

const groupId = 'g';

class Group {
  shares = new PartitionShares();
  readonly log = { startOffset: 0, endOffset: 2 * MARK_RANGES_MAX + 1 };

  /** All jobs are finished. */
  constructor() {
    this.apply({ kind: 'start', groupId, offset: this.log.endOffset });
  }

  get state() {
    return this.shares.groups.get(groupId)!;
  }

  apply(change: ShareChange): boolean {
    return this.shares.apply(decodeShareChange(encodeShareCommand(change))!, 1, this.log) === ErrorCode.NONE;
  }

  mark(how: Handling, offsets: readonly number[], round = 0, atMs = 0): boolean {
    const letters = offsets.map((offset) => ({ offset, round, runAtMs: undefined }));
    return this.apply({ kind: 'mark', groupId, epoch: 1, atMs, metadataIndex: 0, how, letters });
  }

  settle(offset: number, outcome: ShareOutcome): void {
    const settlements = [{ from: offset, to: offset + 1, outcome, deliveries: 1, details: NO_DETAILS }];
    this.apply({ kind: 'settle', groupId, epoch: 1, atMs: 0, metadataIndex: 0, settlements });
  }
}

it('marks each letter once, through checkpoints, and revives only the retried jobs', async () => {
  const step = fc.record({
    offset: fc.nat(4),
    round: fc.nat(2),
    action: fc.constantFrom(...HANDLINGS, 'rejected', 'archived'),
    restarts: fc.boolean(),
  });
  const property = fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
    const group = new Group();
    const model = Array.from({ length: 5 }, () => ({ rounds: 0, how: '', job: 'finished' }));
    for (const { offset, round, action, restarts } of steps) {
      const known = model[offset]!;
      if (action === 'rejected' || action === 'archived') {
        group.settle(offset, action);
        if (known.job !== 'finished') known.job = action === 'rejected' ? 'dying' : 'finished';
      } else {
        const isFree = action === 'retried' ? known.job === 'finished' : known.job !== 'dying';
        const isAllowed =
          action === 'copied' ? known.how === 'resent' && round === known.rounds - 1 : round >= known.rounds && isFree;
        expect(group.mark(action, [offset], round)).toBe(isAllowed);
        if (isAllowed) Object.assign(known, { rounds: round + 1, how: action }, action === 'retried' && { job: 'new' });
      }
      if (restarts) group.shares = PartitionShares.decode(group.shares.encode());
    }
    const { state } = group;
    expect(model.map((_, at) => [state.marks.roundOf(at), state.isFinished(at, undefined)])).toEqual(
      model.map(({ rounds, job }) => [rounds, job === 'finished']),
    );
  });
  await fc.assert(property);
});

it('marks all letters of a command or none, and keeps the marks through a reset', () => {
  const group = new Group();
  group.mark('discarded', [1]);
  expect([group.mark('retried', [0, 1]), group.state.unfinished.size]).toEqual([false, 0]);
  group.apply({ kind: 'reset', groupId, offset: 0 });
  expect([group.mark('discarded', [1]), group.mark('retried', [0]), group.mark('resent', [0])]).toEqual([
    false,
    false,
    true,
  ]);
});

it('forgets old marks unless their jobs are unfinished, and is then stored as before', () => {
  const group = new Group();
  const before = group.shares.encode();
  const forget = (beforeMs: number): number[] => {
    group.apply({ kind: 'forgetMarks', groupId, beforeMs });
    return group.state.marks.all.map(({ from }) => from);
  };
  group.mark('discarded', [0], 0, 20);
  group.mark('discarded', [1, 3], 0, 10);
  group.mark('retried', [5], 0, 10);
  expect(forget(15)).toEqual([0, 5]);
  group.settle(5, 'skipped');
  expect(forget(25)).toEqual([]);
  expect(group.shares.encode().length).toBe(before.length);
});

it('limits the ranges', () => {
  const group = new Group();
  const scattered = Array.from({ length: MARK_RANGES_MAX }, (_, at) => 2 * at + 1);
  expect([group.mark('discarded', scattered), group.mark('discarded', [0])]).toEqual([true, false]);
});
