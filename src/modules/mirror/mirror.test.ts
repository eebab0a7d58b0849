import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { MIRROR_SILENT_MS, mirrorProblem, type TopicReport } from '../../admin-api/mirror.ts';
import { MIRROR_CONFIG, MIRROR_GROUP_CONFIG } from '../../std/mirror-configs.ts';
import { mirrorFindings } from './mirror-findings.ts';
import { MIRROR_METRICS } from './mirror-metrics.ts';
import { MirrorReports } from './mirror-reports.ts';

const FOLLOWING = { [MIRROR_CONFIG.topicId]: 'id', [MIRROR_CONFIG.servers]: 'kafka:9092' };
const PROMOTED = { ...FOLLOWING, [MIRROR_CONFIG.promotedOffsets]: '3' };
const FINAL = mirrorProblem('It was created again', 'Start over', true);
const PASSING = mirrorProblem('It has no leader', 'Wait', false);

function controller(topicConfigs: Record<string, object>, groupStates: Record<string, string> = {}) {
  const clock = { nowMs: 1_000_000, monotonicMs: (): number => clock.nowMs, wallMs: () => 0 };
  const topics = new Map(
    Object.entries(topicConfigs).map(([name, configs]) => [name, { configs: new Map(Object.entries(configs)) }]),
  );
  const groupConfigs = new Map(
    Object.entries(groupStates).map(([name, state]) => [name, new Map([[MIRROR_GROUP_CONFIG, state]])]),
  );
  const reports = new MirrorReports(clock, () => ({ topics, groupConfigs }) as never);
  const registry = new Registry();
  MIRROR_METRICS.register(registry, () => reports.status().topics);
  return {
    clock,
    topics,
    reports,
    findings: () => [...mirrorFindings(reports.status())],
    metrics: async () => (await registry.metrics()).match(/(?<=^flotilla_mirror_).*/gm) ?? [],
  };
}

function report(topic: string, changes: Partial<TopicReport> = {}): TopicReport {
  return { topic, lag: 0, lagMs: 0, total: 100, problem: null, ...changes };
}

test('a report ages, and then counts for nothing', async () => {
  const { clock, reports, findings, metrics } = controller({ orders: FOLLOWING, own: {} }, { billing: 'following' });
  const sent = report('orders', { lag: 7, lagMs: 2000, problem: PASSING });
  reports.note([sent], [{ group: 'billing', problem: PASSING }]);
  clock.nowMs += MIRROR_SILENT_MS;
  expect(reports.status()).toEqual({
    topics: [{ ...sent, state: 'following', source: 'kafka:9092', silentMs: MIRROR_SILENT_MS }],
    groups: [{ group: 'billing', state: 'following', problem: PASSING }],
  });
  expect(await metrics()).toEqual([
    'lag_records{topic="orders"} 7',
    'lag_seconds{topic="orders"} 32',
    'stopped{topic="orders"} 1',
  ]);

  clock.nowMs += 1000;
  expect(reports.status()).toMatchObject({
    topics: [{ state: 'following', lag: null, lagMs: null, problem: null }],
    groups: [{ state: 'following', problem: null }],
  });
  expect(findings()).toMatchObject([{ code: 'mirror-silent', cause: 'None has reported for 31 seconds' }]);
  expect(await metrics()).toEqual(['lag_seconds{topic="orders"} 31']);

  reports.note([report('orders')], []);
  expect(findings()).toEqual([]);
});

test('a new controller counts the silence from its start, and expects nothing of a promoted topic', () => {
  const { clock, reports, findings } = controller({ orders: FOLLOWING, refunds: PROMOTED });
  reports.note([report('orders')], []);
  reports.clear();
  clock.nowMs += 10 * MIRROR_SILENT_MS;
  expect(reports.status().topics).toMatchObject([
    { state: 'following', lag: null, silentMs: 0 },
    { state: 'promoted', lag: null },
  ]);
  expect(findings()).toEqual([]);
  clock.nowMs += MIRROR_SILENT_MS + 1;
  expect(findings()).toMatchObject([{ code: 'mirror-silent', problem: 'No mirror copies 1 topic: orders' }]);
});

test('a lag that the source does not tell is not exported as zero', async () => {
  const { reports, metrics } = controller({ orders: FOLLOWING, refunds: PROMOTED });
  reports.note(
    ['orders', 'refunds'].map((topic) => report(topic, { lag: null, lagMs: null })),
    [],
  );
  expect(await metrics()).toEqual(['stopped{topic="orders"} 0']);
});

test('topics and groups that are not mirrored are kept only with a recent problem, and only 200', () => {
  const { clock, topics, reports } = controller({ orders: FOLLOWING }, { billing: 'promoted' });
  const names = Array.from({ length: 500 }, (_, at) => `other-${at}`);
  reports.note(
    [report('fine'), ...[...names, 'orders'].map((name) => report(name, { problem: FINAL }))],
    [{ group: 'fine', problem: null }, ...names.map((group) => ({ group, problem: FINAL }))],
  );
  const status = reports.status();
  expect(status.topics.map(({ state }) => state)).toEqual(['following', ...Array(200).fill('rejected')]);
  expect(status.groups.map(({ state }) => state)).toEqual(['promoted', ...Array(200).fill('rejected')]);
  expect(status.topics[0]!.problem).toEqual(FINAL);

  clock.nowMs += MIRROR_SILENT_MS + 1;
  expect(reports.status()).toMatchObject({ topics: [{ topic: 'orders' }], groups: [{ group: 'billing' }] });
  topics.delete('orders');
  expect(reports.status().topics).toEqual([]);
});

test.each([
  ['nothing at a minute of lag', FOLLOWING, { lag: 40, lagMs: 60_000 }, []],
  [
    'the progress beyond that',
    FOLLOWING,
    { lag: 40, lagMs: 61_000 },
    [{ code: 'mirror-behind', severity: 'notice', cause: 'It has 60 of 100 records' }],
  ],
  [
    'a stop instead of its lag',
    FOLLOWING,
    { lag: 40, lagMs: 61_000, problem: FINAL },
    [{ code: 'mirror-stopped', severity: 'critical', cause: FINAL.cause, remedy: FINAL.remedy }],
  ],
  ['a problem that may pass', FOLLOWING, { problem: PASSING }, [{ code: 'mirror-stopped', severity: 'warning' }]],
  ['a rejected topic', {}, { problem: FINAL }, [{ code: 'mirror-stopped', severity: 'critical' }]],
  ['nothing after a clean promotion', PROMOTED, { lagMs: null }, []],
  [
    'late records',
    PROMOTED,
    { lag: 2, lagMs: null },
    [{ code: 'mirror-late-records', severity: 'critical', command: 'flotilla mirror copy-late orders' }],
  ],
])('doctor finds %s', (_, configs, changes, expected) => {
  const { reports, findings } = controller({ orders: configs });
  reports.note([report('orders', changes)], []);
  expect(findings()).toMatchObject(expected);
  expect(JSON.stringify(findings())).not.toMatch(/undefined|NaN|null/);
});

test('late records are reported until they are copied, even if the mirror stops', () => {
  const { clock, topics, reports, findings } = controller({ orders: PROMOTED });
  reports.note([report('orders', { lag: 2, lagMs: null })], []);
  clock.nowMs += 10 * MIRROR_SILENT_MS;
  expect(findings()).toMatchObject([{ code: 'mirror-late-records' }]);
  topics.get('orders')!.configs.set(MIRROR_CONFIG.lateOffsets, '5');
  expect(findings()).toEqual([]);
});

test('doctor names five of many stopped topics and groups', () => {
  const { reports, findings } = controller({});
  const names = [...'abcdefg'];
  reports.note(
    names.map((name) => report(name, { problem: FINAL })),
    names.map((group) => ({ group, problem: FINAL })),
  );
  const named = names.slice(0, 5);
  expect(findings()).toMatchObject([
    ...named.map((name) => ({ problem: `The mirror has stopped for topic ${name}, one of 7` })),
    ...named.map((group) => ({ code: 'mirror-group-stopped', severity: 'warning', group, remedy: FINAL.remedy })),
  ]);
});
