import { expect, it } from 'vitest';
import type { Export } from '../../admin-api/lake.ts';
import { DAY_MS, MINUTE_MS } from '../format.ts';
import { History } from './history.ts';
import type { Poll } from './poll.ts';

/** One poll of a partition and of a group that has read all of it. */
function see(history: History, second: number, end: number | undefined, changes: Partial<Poll> = {}): void {
  const partitions = [{ topic: 't', partition: 0, leader: 1, epoch: 0, replicas: [1], inSync: [1], end }];
  const offsets = [{ topic: 't', partition: 0, offset: end ?? 0 }];
  history.see({
    atMs: DAY_MS + 1000 * second,
    isFlotilla: true,
    controller: 1,
    brokers: [{ id: 1, state: 'up' }],
    topics: new Map([['t', { name: 't', isInternal: false, partitions }]]),
    partitions,
    groups: [{ name: 'g', coordinator: 1, isRunning: true, members: 1, offsets }],
    mayLackGroups: false,
    exports: [{ topic: 't', lagMs: 7 } as Export],
    mirror: 'unsupported',
    findings: [],
    ...changes,
  });
  for (const track of history.groups.values()) track.judge({ retentions: new Map(), starts: new Map() }, MINUTE_MS);
}

it('has an hour without gaps from polls that are half a minute apart', () => {
  const history = new History();
  for (let second = 0; second <= 9300; second += 31) see(history, second, 2 * second);
  const { behind, read } = history.groups.get('g')!;
  for (const [series, value] of [
    [history.written, 2],
    [read, 2],
    [behind, 0],
    [history.exportLags.get('t'), 7],
  ] as const)
    expect(series?.curve(DAY_MS + 9_300_000).values).toEqual(new Array(720).fill(value));
});

it('keeps a group that has lost its coordinator, but not one that was deleted', () => {
  const history = new History();
  see(history, 0, 0);
  see(history, 5, 0, { groups: [], mayLackGroups: true });
  expect(history.groups.get('g')?.outlook()).toEqual({ kind: 'no-coordinator' });
  see(history, 10, 0, { groups: [] });
  expect(history.groups.size).toBe(0);
});

it('does not say that a group keeps up while its partition has no leader', () => {
  const history = new History();
  const kinds = [undefined, 0, undefined, 0].map((end, i) => {
    see(history, 5 * i, end);
    return history.groups.get('g')!.outlook().kind;
  });
  expect(kinds).toEqual(['no-leader', 'keeps-up', 'no-leader', 'keeps-up']);
});

it('counts the records of a topic that was created and filled between two polls', () => {
  const history = new History();
  see(history, 0, 0, { topics: new Map() });
  see(history, 30, 60);
  expect(history.rateOf(history.written)).toBe(2);
});
