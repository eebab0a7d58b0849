import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { RaftGroup } from '../../../raft/raft-group.ts';
import { brokerId } from '../../../std/brands.ts';
import { ClusterTime } from './cluster-time.ts';
import { DeletionTime } from './deletion-time.ts';

const DAY_MS = 86_400_000;
const NOW_MS = 1_000 * DAY_MS;

/** The clocks of brokers 1, 2, 3 …, as broker 1 sees them. */
function stage(...clocks: (number | undefined)[]) {
  const voters = clocks.map((_, at) => ({ brokerId: brokerId(at + 1) }));
  const state = { clocks, monotonicMs: 0, committedMs: undefined as number | undefined };
  const clock = { monotonicMs: () => state.monotonicMs, wallMs: () => state.clocks[0]! };
  const time = new ClusterTime({
    brokerId: brokerId(1),
    raft: {
      get: () => ({ membership: { voters } }) as unknown as RaftGroup,
      wallClockOf: (broker) => state.clocks[broker - 1],
    },
    clock,
    committedMs: () => state.committedMs,
    registeredBrokers: () => clocks.map((_, at) => ({ brokerId: brokerId(at + 1) })),
  });
  return { time, clock, state, voters };
}

describe('ClusterTime', () => {
  it('is agreed on by a majority of the voters, however many brokers there are', () => {
    expect(stage(NOW_MS).time.agreedMs()).toBe(NOW_MS);
    expect(stage(NOW_MS, NOW_MS + 5, NOW_MS + 9).time.agreedMs()).toBe(NOW_MS + 5);
    expect(stage(NOW_MS, NOW_MS + 5, undefined).time.agreedMs()).toBe(NOW_MS);
    expect(stage(NOW_MS, undefined, undefined).time.agreedMs()).toBeUndefined();
    expect(stage(NOW_MS, NOW_MS + DAY_MS, undefined).time.agreedMs()).toBeUndefined();
    expect(stage(NOW_MS, NOW_MS + DAY_MS, NOW_MS - DAY_MS).time.agreedMs()).toBeUndefined();
  });

  it('does not trust the only voter that a recovery left of three brokers', () => {
    const agreedByOneVoter = (...clocks: (number | undefined)[]) => {
      const { time, voters } = stage(...clocks);
      voters.length = 1;
      return time.agreedMs();
    };
    expect(agreedByOneVoter(NOW_MS + DAY_MS, NOW_MS, NOW_MS)).toBe(NOW_MS);
    expect(agreedByOneVoter(NOW_MS + DAY_MS, undefined, undefined)).toBeUndefined();
    expect(agreedByOneVoter(NOW_MS, undefined)).toBe(NOW_MS);
  });

  it('does not backdate records on a leader that hears only brokers without a vote', () => {
    const { time, voters } = stage(NOW_MS - 40 * DAY_MS, undefined, undefined, NOW_MS);
    voters.length = 3;
    expect(time.stampNowMs()).toBe(NOW_MS);
  });

  it('ignores a wrong minority of clocks for deletion and timestamps', async () => {
    const wrong = fc.option(fc.integer({ min: -2_000, max: 2_000 }), { nil: undefined });
    const right = fc.integer({ min: -10_000, max: 10_000 });
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 3 }).chain((majority) =>
          fc.record({
            good: fc.array(right, { minLength: majority, maxLength: majority }),
            bad: fc.array(wrong, { minLength: majority - 1, maxLength: majority - 1 }),
          }),
        ),
        fc.boolean(),
        ({ good, bad }, isOwnWrong) => {
          const clocks = [
            ...good.map((offMs) => NOW_MS + offMs),
            ...bad.map((days) => (days === undefined ? undefined : NOW_MS + days * DAY_MS)),
          ];
          if (isOwnWrong && clocks.at(-1) !== undefined) clocks.reverse();
          const { time, state } = stage(...clocks);
          time.stampMs();
          state.monotonicMs += 1_000;
          for (const foundMs of [time.agreedMs(), time.stampMs()])
            expect(Math.abs(foundMs! - NOW_MS)).toBeLessThan(20_001);
        },
      ),
    );
  });

  it("stamps with the broker's own clock unless it is far off", () => {
    const { time, state } = stage(NOW_MS, NOW_MS + 40_000, NOW_MS + 40_000);
    expect(time.stampMs()).toBe(NOW_MS);
    expect(time.ownOffsetMs()).toBe(-40_000);
    state.clocks[0] = NOW_MS - 40 * DAY_MS;
    expect(time.stampMs()).toBeUndefined();
    expect(time.stampNowMs()).toBe(NOW_MS + 40_000);
    state.monotonicMs += 1_000;
    expect(time.stampMs()).toBe(NOW_MS + 40_000);
    state.clocks[0] = NOW_MS + 1;
    expect(time.stampMs(), 'Not trusted again at the limit').toBe(NOW_MS + 40_000);
    state.clocks[0] = NOW_MS + 20_000;
    expect(time.stampMs()).toBe(NOW_MS + 20_000);
  });

  it('waits for heartbeats after its machine slept for days, then trusts its own clock', () => {
    const { time, state } = stage(NOW_MS, NOW_MS, NOW_MS);
    expect(time.stampMs()).toBe(NOW_MS);
    state.clocks = [NOW_MS + 3 * DAY_MS, NOW_MS, NOW_MS];
    expect(time.stampMs()).toBeUndefined();
    state.monotonicMs += 150;
    state.clocks = state.clocks.map(() => NOW_MS + 3 * DAY_MS);
    expect(time.stampMs()).toBe(NOW_MS + 3 * DAY_MS);
    expect(time.agreedMs()).toBe(NOW_MS + 3 * DAY_MS);
  });

  it('uses the latest clock without a majority, and never falls far behind the committed time', () => {
    const { time, state } = stage(NOW_MS, undefined, undefined);
    expect(time.stampMs()).toBeUndefined();
    state.monotonicMs += 1_000;
    expect(time.stampMs()).toBe(NOW_MS);
    expect(time.disagreementMs()).toBe(1_000);
    state.committedMs = NOW_MS + DAY_MS;
    expect(time.stampMs()).toBe(NOW_MS + DAY_MS);
    state.committedMs = NOW_MS + 10_000;
    expect(time.stampMs()).toBe(NOW_MS);
  });
});

describe('DeletionTime', () => {
  it('follows the agreed time, and a jump of it in the next round', () => {
    let agreedMs: number | undefined = 1_000;
    let monotonicMs = 0;
    const time = new DeletionTime(() => agreedMs, { monotonicMs: () => monotonicMs, wallMs: () => 0 });
    const next = (passedMs: number, agreed: number | undefined): number | undefined => {
      monotonicMs += passedMs;
      agreedMs = agreed;
      return time.next();
    };
    expect(next(0, 1_000)).toBeUndefined();
    expect(next(100, 1_100)).toBe(1_100);
    expect(next(100, 1_200 + DAY_MS)).toBe(1_200);
    expect(next(100, 1_300)).toBe(1_300);
    expect(next(100, 1_400 + DAY_MS)).toBe(1_400);
    expect(next(100, 1_500 + DAY_MS)).toBe(1_500 + DAY_MS);
    expect(next(100, undefined)).toBeUndefined();
    expect(next(100, 1_700)).toBeUndefined();
    expect(next(100, 1_800)).toBe(1_800);
  });
});
