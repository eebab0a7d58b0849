import { expect, test } from 'vitest';
import { divideSlots } from './divide-slots.ts';
import type { Fetch, LeaderSession } from './leader-session.ts';

const [HIGH, NORMAL, LOW] = [0, 1, 2];

/** A worker with one slot, whose jobs take a second each. Returns the leader of each job. */
function work(count: number, ranks: number[], change = (_second: number) => {}): number[] {
  const leaders: number[] = [];
  let nowMs = 0;
  const sessions = ranks.map((rank, leader) => ({
    targets: [{}],
    isResponsive: true,
    isReady: true,
    givesLeases: true,
    hasRecords: true,
    rank,
    passes: 0,
    fetchedMs: -Infinity,
    askedMs: -Infinity,
    expected: { slots: 0 },
    hurry() {},
    send(fetch: Fetch | undefined) {
      if (fetch === undefined) return;
      Object.assign(this, { expected: fetch, askedMs: nowMs, rank: ranks[leader] });
      if (fetch.slots === 0) return;
      this.fetchedMs = nowMs;
      leaders.push(leader);
    },
  }));
  for (let second = 0; second < count; second++, nowMs += 1000) {
    change(second);
    divideSlots(sessions as unknown as LeaderSession[], { vacant: 1, holdsSuspect: () => false, nowMs });
    for (const session of sessions) session.expected = { slots: 0 };
  }
  return leaders;
}

test('a leader with lower jobs gets one fetch in 16', () => {
  expect(work(64, [NORMAL, LOW]).filter((leader) => leader === 1)).toHaveLength(4);
});

test('an urgent job at a leader that is passed over waits for one other job', () => {
  const ranks = [NORMAL, LOW];
  const leaders = work(5, ranks, (second) => {
    if (second === 3) ranks[1] = HIGH;
  });
  expect(leaders).toEqual([0, 0, 0, 0, 1]);
});
