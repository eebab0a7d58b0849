import { expect, test } from 'vitest';
import { advise, type Finding } from '../../admin-api/finding.ts';
import { brokerProblems } from './broker-problems.ts';

const OLDER: Finding = {
  code: 'too-few-replicas',
  severity: 'critical',
  problem: 'Two partitions reject writes: a-0, a-1',
  cause: 'A replica is offline',
  consequence: 'Producers wait',
  remedy: 'Start it: flotilla cluster status',
};
const shown = (finding: Finding) =>
  brokerProblems({ brokers: [], findings: [finding] } as never, { brokers: [] } as never);

test('takes the broker, the partitions and the command from the fields of a finding', () => {
  const finding = { ...OLDER, broker: 7, partitions: ['a-0', 'a-1'], ...advise('Or', 'flotilla recover --lost 2,3') };
  expect(shown(finding)).toMatchObject([
    {
      key: 'too-few-replicas 7',
      title: 'Two partitions reject writes',
      cause: 'A replica is offline (a-0, a-1)',
      remedy: 'Or: `flotilla recover --lost 2,3`',
      buttons: [{ href: '/brokers' }],
    },
  ]);
});

test('shows the whole text of a finding from an older broker, which lacks these fields', () => {
  expect(shown(OLDER)).toMatchObject([{ title: OLDER.problem, remedy: OLDER.remedy, stopsWrites: true }]);
});

test('shows the findings of several leaders once for each share group', () => {
  const hung = (group: string, partition: string, severity: Finding['severity']): Finding => {
    return {
      ...OLDER,
      code: 'hung',
      severity,
      group,
      problem: `${group} hangs: ${partition}`,
      partitions: [partition],
    };
  };
  const findings = [hung('g', 'a-1', 'notice'), hung('g', 'a-0', 'warning'), hung('h', 'a-0', 'notice')];
  expect(brokerProblems({ brokers: [], findings } as never, { brokers: [] } as never)).toMatchObject([
    { key: 'hung g', group: 'g', level: 'act', title: 'g hangs', cause: `${OLDER.cause}. This affects a-0, a-1` },
    { key: 'hung h', level: 'fine' },
  ]);
});
