/** A group that starts from a restored state. */
import { expect, it } from 'vitest';
import { groupId, logIndex, replicaId, term } from '../../src/std/brands.ts';
import { encodeCommand, encodeItems } from './list-state-machine.ts';
import { smallCluster } from './small-cluster.ts';

const GROUP = groupId(1);
const INITIAL_STATE = { index: logIndex(50), term: term(7) };
const ITEMS = [
  { index: 20, term: 3, id: -1 },
  { index: 50, term: 4, id: -2 },
];

it('elects a leader once a majority has the state, and sends it to replicas that cannot read it', async () => {
  let answers = 0;
  const { time, oracle, brokers } = await smallCluster(1, 0, {}, 'list', undefined, {
    async *readInitialState() {
      if (answers <= 0) throw new Error('The store does not answer');
      answers--;
      for (const item of ITEMS) yield encodeItems([item]);
    },
  });
  oracle.seeded(GROUP, ITEMS);
  const voters = brokers.map((broker, at) => ({
    replicaId: replicaId(at + 1),
    brokerId: broker.brokerId,
    storeId: broker.storeIdText,
  }));
  const replicas = brokers.map(({ driver }, at) =>
    driver!.create({
      groupId: GROUP,
      replicaId: voters[at]!.replicaId,
      membership: { voters, votersOutgoing: [], learners: [] },
      descriptor: new Uint8Array(0),
      initialState: INITIAL_STATE,
    }),
  );
  const leader = () => replicas.find(({ isReady }) => isReady);
  const waiting = () => brokers.map(({ driver }) => driver!.replicasAwaitingState().length);
  await time.runFor(10_000);
  expect([leader(), waiting()]).toEqual([undefined, [1, 1, 1]]);
  expect(brokers[0]!.driver!.replicasAwaitingState()[0]?.problem).toContain('The store does not answer');
  answers = 1;
  await time.runFor(60_000);
  expect([leader(), waiting().toSorted()]).toEqual([undefined, [0, 1, 1]]);

  answers = 1;
  await time.runUntilTrue(() => leader() !== undefined, 60_000);
  expect(leader()!.currentTerm).toBeGreaterThan(INITIAL_STATE.term);
  expect(leader()!.lastIndex).toBe(INITIAL_STATE.index + 1);
  let isApplied = false;
  leader()!.propose([encodeCommand(1, 100)], ({ kind }) => {
    isApplied = kind === 'applied';
  });
  await time.runUntilTrue(() => isApplied && waiting().every((count) => count === 0), 60_000);
  await time.runFor(1_000);
  for (const broker of brokers) expect(broker.listOf(GROUP)!.items.map(({ id }) => id)).toEqual([-1, -2, 1]);
  expect(answers).toBe(0);
});
