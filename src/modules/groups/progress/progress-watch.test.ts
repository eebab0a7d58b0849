import { expect, test } from 'vitest';
import { groupId as logId } from '../../../std/brands.ts';
import { encodeAssignment } from '../consumer-subscription.ts';
import type { Lookup } from './next-records.ts';
import { CHECK_MS } from './partition-progress.ts';
import { progressFindings } from './progress-findings.ts';
import { ProgressWatch } from './progress-watch.ts';

interface Moment {
  /** Of partition 0. */
  readonly committed?: number;
  readonly end: number;
  readonly isOwned?: boolean;
  readonly generation?: number;
  readonly isOffline?: boolean;
  /** The offset of the first record that a consumer can get. */
  readonly firstRecord?: number;
  /** The group has committed in another topic. */
  readonly commitsElsewhere?: boolean;
  /** The commit in partition 1, which has the same member and the same end. Without it, that one is not assigned. */
  readonly other?: number;
}

const TOPIC = { topicId: 'id', partitions: [{ groupId: logId(5) }, { groupId: logId(6) }] };

/** Returns the seconds at which a group was stuck, and the last findings. */
async function watch(seconds: number, at: (second: number) => Moment, groupCount = 1) {
  let now = at(0);
  const asked: Lookup[][] = [];
  const state = {
    *groups() {
      const assignment = encodeAssignment([
        { topicName: 'parcels', partitions: now.other === undefined ? [0] : [0, 1] },
      ]);
      const members = now.isOwned === false ? [] : [{ assignment }];
      for (let number = 0; number < groupCount; number++)
        yield { groupId: `shipping-${number}`, protocolType: 'consumer', generation: now.generation ?? 1, members };
    },
    consumerState: () => undefined,
    offsets() {
      const topic = now.committed === undefined ? now.commitsElsewhere && 'other' : 'parcels';
      const commits = [now.committed, now.other].map((offset) => ({ offset, topicId: 'id' }));
      return new Map(topic ? [[topic, new Map(commits.entries())]] : []);
    },
  };
  const progress = new ProgressWatch({
    states: () => [state as never],
    image: () => ({ topics: new Map([['parcels', TOPIC]]) }) as never,
    async ask(lookups) {
      asked.push([...lookups]);
      const { end, firstRecord = 0, isOffline } = now;
      const found = asked.at(-1)!.map((lookup) => {
        const offset = lookup.reads ? Math.max(lookup.offset, Math.min(firstRecord, end)) : lookup.offset;
        return [lookup, { offset, end, isRecord: lookup.reads && offset < end }] as const;
      });
      return new Map(isOffline ? [] : found);
    },
    timers: { soon: queueMicrotask },
  });
  const stuckAt: number[] = [];
  for (let second = 0; second <= seconds; second += CHECK_MS / 1000) {
    now = at(second);
    await progress.check();
    if (progress.stuck.length > 0) stuckAt.push(second);
  }
  return { stuckAt, asked, findings: [...progressFindings(progress)] };
}

test('a group that stands before a record is named after 65 s, with the commands to view and skip it', async () => {
  const { stuckAt, findings, asked } = await watch(70, () => ({ committed: 2, end: 9, firstRecord: 4 }));
  expect(stuckAt).toEqual([65, 70]);
  expect(findings).toMatchObject([
    {
      code: 'group-stuck',
      group: 'shipping-0',
      remedy: expect.stringContaining('flotilla consume parcels --partition 0 --from 4 --limit 1'),
      command: 'flotilla groups reset shipping-0 --topic parcels --partition 0 --to-offset 5',
    },
  ]);
  expect(asked.flat().filter(({ reads }) => reads)).toHaveLength(1);
});

test.each([
  ['restarts at once', 20],
  ['waits long for each restart', 200],
])('a consumer that crashes and %s is named', async (_, periodS) => {
  const { stuckAt } = await watch(300, (second) => ({ committed: 2, end: 4, isOwned: second % periodS < 10 }));
  expect(stuckAt[0]).toBeLessThanOrEqual(periodS === 20 ? 65 : 240);
});

test.each<[string, (second: number) => Moment]>([
  ['has read everything', () => ({ committed: 4, end: 4 })],
  ['has only a marker left', () => ({ committed: 4, end: 5, firstRecord: 5 })],
  ['is slow, but moves', (second) => ({ committed: Math.floor(second / 50), end: 1000 })],
  ['commits once a minute', (second) => ({ committed: second - (second % 60), end: second })],
  ['works off a backlog in another partition', (second) => ({ committed: 0, other: second, end: 1000 })],
  ['has stopped', (second) => ({ committed: 2, end: 9, isOwned: second < 20 })],
  ['cannot reach a leader', (second) => ({ committed: 2, end: 9, isOffline: second > 20 && second < 280 })],
  ['gets a record after a quiet time', (second) => ({ committed: 4, end: second < 280 ? 4 : 5 })],
  ['never commits', (second) => ({ end: second })],
  ['may have started at the end of a quiet partition', () => ({ end: 9, commitsElsewhere: true })],
])('a group that %s is not stuck', async (_, at) => {
  expect((await watch(300, at)).stuckAt).toEqual([]);
});

test('one partition that stands still is named while the others keep up', async () => {
  expect((await watch(70, (second) => ({ committed: 0, other: second, end: second + 2 }))).stuckAt).toEqual([65, 70]);
});

test('a group that commits rarely is reported only once, unless restarts end its waits', async () => {
  const rarely = (second: number): Moment => ({ committed: second - (second % 100), end: second + 1 });
  expect((await watch(400, rarely)).stuckAt.at(-1)).toBe(95);
  const restarting = (second: number): Moment => ({ ...rarely(second), generation: Math.floor(second / 100) });
  expect((await watch(400, restarting)).stuckAt.at(-1)).toBe(395);
});

test('a partition without a commit is a notice, and a warning once a new record has waited', async () => {
  const at = (second: number): Moment => ({ end: second < 100 ? 30 : 31, commitsElsewhere: true });
  expect((await watch(70, at)).findings).toMatchObject([{ code: 'group-without-offsets', severity: 'notice' }]);
  expect((await watch(170, at)).findings).toMatchObject([
    { code: 'group-stuck', command: 'flotilla groups describe shipping-0' },
  ]);
});

test('thousands of groups share their lookups, and their findings stay few', async () => {
  const { asked, findings } = await watch(65, () => ({ committed: 2, end: 4 }), 3000);
  expect(asked.at(-1)).toHaveLength(1);
  expect(findings).toHaveLength(11);
  expect(findings.at(-1)!.problem).toContain('more consumer groups');
});
