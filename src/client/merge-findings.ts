import type { Finding } from '../admin-api/finding.ts';

/** Each leader reports its own partitions, so one offline broker would otherwise be shown once for each leader. */
export function mergeAlike(findings: readonly Finding[]): readonly Finding[] {
  const alike = findings.filter(({ code }) => code === 'next-failure-stops-writes');
  if (alike.length < 2) return findings;
  const { partitions: _, ...first } = alike[0]!;
  const merged: Finding = {
    ...first,
    problem: `Partitions led by ${alike.length} brokers will reject writes if one more replica lags`,
    cause: [...new Set(alike.map(({ cause }) => cause))].join('. '),
  };
  return findings.filter((each) => !alike.includes(each)).toSpliced(findings.indexOf(alike[0]!), 0, merged);
}
