import { expect, it } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import type { LeaderAnnouncement } from '../../../raft/raft-group.ts';
import { brokerId, groupId } from '../../../std/brands.ts';
import { ProducerBudget } from './producer-budget.ts';

/** Broker 1 has the limit, and broker 2 leads all partitions. */
function follower(counts: readonly number[]) {
  const time = new SimulatedTime();
  const told = new Map<number, [keep: number, isFull: boolean]>();
  const partitions = counts.map((producerCount, at) => ({
    group: { groupId: groupId(at + 1) },
    topic: `topic-${at}`,
    producerCount,
    heaviestClient: () => undefined,
    shrinkProducersTo: (keep: number, isFull: boolean) => void told.set(at, [keep, isFull]),
  }));
  const shared = {
    clock: time,
    timers: time,
    partitions: () => partitions,
  };
  let handle: (payload: Uint8Array) => Promise<Uint8Array>;
  const raft = {
    leaderOf: () => ({ leader: brokerId(2) }) as LeaderAnnouncement,
    request: (to: number, _: string, payload: Uint8Array) => (to === 2 ? handle(payload) : Promise.reject()),
  };
  new ProducerBudget({
    ...shared,
    limit: 1_000_000,
    raft: {
      ...raft,
      serve(_, handler) {
        handle = (payload) => handler(brokerId(1), payload);
      },
    },
  });
  const budget = new ProducerBudget({ ...shared, limit: 1_000, raft: { ...raft, serve: () => undefined } });
  budget.start();
  return { time, told, partitions, budget };
}

it('leaves partitions alone while there is room, however uneven they are', async () => {
  const { time, told, budget } = follower([690, 5, 5]);
  await time.runFor(20_000);
  expect([told.size, budget.count, budget.meter.finding(1)]).toEqual([0, 700, undefined]);
});

it('tells the leaders of crowded partitions their share, and reports the crowding', async () => {
  const { time, told, partitions, budget } = follower([400, 20, 300, 80]);
  expect(Object.fromEntries(told)).toEqual({ 0: [250, false], 2: [250, false] });
  partitions[2]!.producerCount = 400;
  await time.runFor(1_000);
  expect(Object.fromEntries(told)).toEqual({ 0: [250, true], 2: [250, true] });
  partitions[2]!.producerCount = 450;
  await time.runFor(1_000);
  expect(Object.fromEntries(told)).toEqual({ 0: [0, true], 2: [0, true] });
  const problem = expect.stringContaining('topic topic-2, with 450');
  expect(budget.meter.finding(1)).toMatchObject({ code: 'producer-limit', severity: 'critical', problem });
  partitions[2]!.producerCount = 0;
  expect(budget.meter.finding(1)).toBeUndefined();
});
