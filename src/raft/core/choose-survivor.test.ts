import { describe, expect, it } from 'vitest';
import { brokerId, logIndex, replicaId, term } from '../../std/brands.ts';
import { canElect, chooseSurvivor, type Survivor } from './choose-survivor.ts';
import type { Member, Membership } from './types.ts';

const member = (id: number): Member => ({ replicaId: replicaId(id), brokerId: brokerId(id), storeId: `${id}` });
const group = (voters: number[], outgoing: number[] = []): Membership => ({
  voters: voters.map(member),
  votersOutgoing: outgoing.map(member),
  learners: [],
});

/** `log` has the term of each entry, from index 1 on. */
function survivor(id: number, log: number[], memberships: Membership[], more: Partial<Survivor> = {}): Survivor {
  const commitIndex = more.commitIndex ?? logIndex(0);
  const terms = [0, ...log]
    .map((each, index) => ({ firstIndex: logIndex(index), term: term(each) }))
    .slice(commitIndex);
  const facts = { term: term(log.at(-1) ?? 0), commitIndex, lastIndex: logIndex(log.length), terms, memberships };
  return { ...member(id), isIntact: true, ...facts, ...more };
}

describe('The survivor of a group', () => {
  const five = [group([1, 2, 3, 4, 5])];

  it('is the one with the newest log, and the other voters stay voters', () => {
    const left = [survivor(1, [1, 1, 1], five), survivor(2, [1, 2], five), survivor(6, [], five)];
    expect(canElect(left)).toBe(false);
    for (const order of [left, left.toReversed()]) {
      const { survivor: chosen, voters, isComplete } = chooseSurvivor(order);
      expect([chosen.replicaId, voters.map((voter) => voter.replicaId).sort(), isComplete]).toEqual([2, [1, 2], false]);
    }
  });

  it('has every entry that another survivor applied, even if its last term is lower', () => {
    const applied = survivor(1, [1, 2], five, { commitIndex: logIndex(2) });
    expect(chooseSurvivor([survivor(2, [1, 3], five), applied]).survivor).toBe(applied);
  });

  it.each([
    ['one of two', [group([1, 2])], true],
    ['one of three', [group([1, 2, 3])], false],
    ['one of two that were about to become three', [group([1, 2]), group([1, 2, 3], [1, 2])], false],
    ['one of two that was about to leave', [group([1, 2]), group([2], [1, 2])], false],
    ['one of three that were about to become two', [group([1, 2, 3]), group([1, 2], [1, 2, 3])], false],
  ])('knows whether the survivor has all committed entries, as %s', (_, memberships, isComplete) => {
    expect(chooseSurvivor([survivor(1, [1], memberships)]).isComplete).toBe(isComplete);
  });

  it('proves nothing if it is damaged or empty', () => {
    const two = [group([1, 2])];
    expect(chooseSurvivor([survivor(1, [1], two, { isIntact: false })]).isComplete).toBe(false);
    expect(chooseSurvivor([survivor(1, [], two)]).isComplete).toBe(false);
  });

  it('is not needed while an intact majority is left', () => {
    const three = [group([1, 2, 3])];
    expect(canElect([survivor(1, [1], three), survivor(2, [1, 1], three)])).toBe(true);
    expect(canElect([survivor(1, [1], three), survivor(2, [1, 1], three, { isIntact: false })])).toBe(false);
  });
});
