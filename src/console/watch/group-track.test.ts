import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../format.ts';
import { slowestReaders } from '../views/topics-view.ts';
import { groupProblems } from './group-problems.ts';
import { GroupTrack } from './group-track.ts';
import type { Poll } from './poll.ts';
import type { Head } from './position-track.ts';

const START_MS = 1000 * DAY_MS;
const SHARE = {
  topic: 't',
  partition: 0,
  isOffline: false,
  start: 9,
  lag: 0,
  scheduled: 0,
  waitingMs: null,
  counts: null,
  openDead: null,
  isDying: false,
};
const anHourOld = (offset: number): Head => ({ kind: 'record', offset, timeMs: START_MS - HOUR_MS });

/** Polls a group every 5 s. */
function watch(
  seconds: number,
  at: (second: number, partition: number) => { committed: number; end: number; isRunning?: boolean },
  headAt = anHourOld,
  partitionCount = 1,
) {
  const group = { name: 'g', coordinator: 1, isRunning: true, members: 1, offsets: [] };
  const track = new GroupTrack(group);
  const kinds = new Set<string>();
  for (let second = 0; second <= seconds; second += 5) {
    const states = Array.from({ length: partitionCount }, (_, partition) => ({
      topic: 't',
      partition,
      ...at(second, partition),
    }));
    const { isRunning = true } = states[0]!;
    const partitions = states.map((each) => ({ ...each, leader: 1, epoch: 0, replicas: [1], inSync: [1] }));
    const topics: Poll['topics'] = new Map([['t', { name: 't', isInternal: false, partitions }]]);
    track.see(
      { ...group, isRunning, offsets: states.map((each) => ({ ...each, offset: each.committed })) },
      { atMs: START_MS + 1000 * second, topics },
    );
    for (const wanted of track.wantedHeads().flat()) wanted.track.learn(headAt(wanted.track.next));
    track.judge({ retentions: new Map([['t', DAY_MS]]), starts: new Map() }, MINUTE_MS);
    kinds.add(track.outlook().kind);
  }
  return { track, kinds: [...kinds], outlook: track.outlook(), position: track.positions[0]! };
}

it('detects within seconds a group that was stuck before polling began', () => {
  const { kinds, position } = watch(10, () => ({ committed: 7, end: 50 }));
  expect(kinds).toEqual(['checking', 'stuck']);
  expect(position).toMatchObject({ next: 7, behindMs: HOUR_MS + 10_000 });
});

it("measures lag from a record's observed arrival, not its timestamp, even after a long time", () => {
  const { position } = watch(5000, (second) => ({ committed: Math.min(second, 100), end: second }));
  expect(position).toMatchObject({ behindMs: 4_900_000, isStuck: true });
});

it('does not report a group as stuck if it commits rarely, or if a quiet topic gets a record', () => {
  expect(watch(600, (second) => ({ committed: second - (second % 30), end: second })).kinds).not.toContain('stuck');
  expect(watch(605, (second) => ({ committed: 0, end: second < 600 ? 0 : 1 })).kinds).toEqual(['keeps-up']);
});

it('does not mistake a transaction marker or an open transaction for a stuck record', () => {
  const standing = () => ({ committed: 7, end: 8 });
  expect(watch(300, standing, () => ({ kind: 'none', offset: 8 })).kinds).toEqual(['keeps-up']);
  expect(watch(300, standing, (offset) => ({ kind: 'none', offset })).kinds).not.toContain('stuck');
});

it('reports the record after an offset gap, even while the consumer is in a crash loop', () => {
  const { outlook } = watch(
    55,
    (second) => ({ committed: 7, end: 50, isRunning: second % 20 === 0 }),
    () => anHourOld(30),
  );
  expect(outlook).toMatchObject({ kind: 'stuck', at: { committed: 7, next: 30 } });
});

it('predicts when a group will catch up or lose records', () => {
  expect(watch(60, (second) => ({ committed: 3 * second, end: 1000 + second })).outlook).toEqual({
    kind: 'catches-up',
    inMs: 440_000,
  });
  expect(watch(0, () => ({ committed: 0, end: 9, isRunning: false })).outlook).toEqual({
    kind: 'no-members',
    losesInMs: 23 * HOUR_MS,
  });
});

it('links to the record at which a consumer died', () => {
  const { track } = watch(0, () => ({ committed: 7, end: 9, isRunning: false }));
  expect(groupProblems(track)).toMatchObject([
    { level: 'watch', buttons: [{ href: '/messages?topic=t&partition=0&from=offset&at=7' }] },
  ]);
});

it('counts records consumed between polls, but not an offset reset', () => {
  const read = (committed: (second: number) => number) =>
    watch(15, (second) => ({ committed: committed(second), end: 99, isRunning: false })).track.read.spark();
  expect(read((second) => second)).toEqual([0, 1, 1]);
  expect(read((second) => (second < 10 ? 0 : 50))).toEqual([0, 0, 0]);
});

it.each([true, false])(
  'shows every next record and offers no skip when several partitions stop (members: %s)',
  (isRunning) => {
    // Only partition 0 has passed the threshold of a minute.
    const at = (second: number, partition: number) => ({
      committed: Math.min(second, 10 + 5 * partition),
      end: second,
      isRunning,
    });
    const [problem] = groupProblems(watch(70, at, anHourOld, 2).track);
    expect(problem!.buttons.map(({ href }) => href)).toEqual([
      '/group?name=g',
      '/messages?topic=t&partition=0&from=offset&at=10',
      '/messages?topic=t&partition=1&from=offset&at=15',
    ]);
    expect(problem!.command).toBeUndefined();
  },
);

it('does not say that a share group keeps up while its jobs die', () => {
  const { track } = watch(5, () => ({ committed: 9, end: 9 }));
  const shares = [{ ...SHARE, isDying: true }];
  const topics = new Map([['t', { partitions: [{ end: 9 }] }]]);
  track.see({ ...track.group, shares }, { atMs: START_MS + 10_000, topics } as never);
  expect([track.outlook(), groupProblems(track)]).toMatchObject([{ kind: 'dying' }, [{ level: 'act' }]]);
  const readers = slowestReaders({ groups: new Map([['g', track]]) } as never, ({ topic }) => topic);
  expect(readers.get('t')).toMatchObject({ isDying: true, keepsUp: false });
});

it.each([0, 2])('does not count the delay of old jobs as time behind, when %i have just become due', (lag) => {
  const { track } = watch(5, () => ({ committed: 9, end: 50, isRunning: false }));
  const shares = [{ ...SHARE, lag, scheduled: 30, waitingMs: 10 * lag }];
  const topics = new Map([['t', { partitions: [{ end: 50 }] }]]);
  track.see({ ...track.group, shares }, { atMs: START_MS + 10_000, topics } as never);
  track.judge({ retentions: new Map([['t', MINUTE_MS]]), starts: new Map() }, MINUTE_MS);
  expect([track.positions, groupProblems(track)]).toMatchObject([[{ lag, next: 9, behindMs: 10 * lag }], []]);
});

it.each([
  ['pause', { kind: 'paused' }],
  ['rate', { kind: 'limited', limit: 'rate', isGrowing: true }],
] as const)('says that a share group is held back by its %s, and does not ask for workers', (heldBy, outlook) => {
  const { track } = watch(60, (second) => ({ committed: second, end: 1000 + 3 * second }));
  track.group = { ...track.group, shares: [{ ...SHARE, heldBy }] };
  expect(track.outlook()).toEqual(outlook);
  expect(groupProblems(track).map(({ remedy }) => remedy)).toEqual([
    heldBy === 'pause'
      ? 'When the jobs may run again: `flotilla groups resume g`'
      : 'Raise the limit, if the jobs may run faster',
  ]);
});

it.each([
  [0, { level: 'fine', title: '`g` is paused' }],
  [300, { level: 'watch', title: '`g` is paused, and 300 jobs are waiting' }],
])('watches a paused share group only if jobs wait: %i', (waiting, problem) => {
  const { track } = watch(5, () => ({ committed: 9, end: 9 }));
  track.group = { ...track.group, shares: [{ ...SHARE, heldBy: 'pause', counts: { waiting } as never }] };
  expect(groupProblems(track)).toMatchObject([problem]);
});
