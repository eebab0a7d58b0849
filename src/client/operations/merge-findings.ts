import { bySeverity, type Finding } from '../../admin-api/finding.ts';

const NAMES_MAX = 5;

/** Each leader reports its own partitions, so one problem would otherwise be shown once for each leader. */
export function mergeAlike(findings: readonly Finding[]): readonly Finding[] {
  const bySubject = Map.groupBy(mergeNextFailures(findings), (each) =>
    each.group === undefined ? each : `${each.code} ${each.group}`,
  );
  return Array.from(bySubject.values(), mergeOfGroup);
}

/** The most severe finding gives the cause and the advice. */
function mergeOfGroup(alike: readonly Finding[]): Finding {
  const first = alike.toSorted(bySeverity)[0]!;
  if (alike.length === 1) return first;
  const partitions = [...new Set(alike.flatMap((each) => each.partitions ?? []))].sort();
  const names = `${partitions.slice(0, NAMES_MAX).join(', ')}${partitions.length > NAMES_MAX ? ' and more' : ''}`;
  return { ...first, partitions, problem: `${first.problem.slice(0, first.problem.lastIndexOf(': '))}: ${names}` };
}

function mergeNextFailures(findings: readonly Finding[]): readonly Finding[] {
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
