import type { Client } from './clients.ts';
import type { Outage } from './outages.ts';
import { type Outcome, ROLES, total } from './outcome.ts';

/** What fails the check in one cell, given the outcome of each copy. If Kafka has none, nothing is excused. */
export function problemsOf(
  { promise }: Pick<Client, 'promise'>,
  { isGraceful }: Pick<Outage, 'isGraceful'>,
  flotilla: readonly Outcome[],
  kafka: readonly Outcome[],
): string[] {
  if (flotilla.length === 0) return ['It was not observed on Flotilla'];
  const where = kafka.length === 0 ? 'on Flotilla, and Kafka was not run' : 'only on Flotilla';
  const problems: string[] = [];
  for (const role of ROLES) {
    const isBroken = (outcome: Outcome): boolean => outcome[role] !== 'works';
    const broken = flotilla.find(isBroken);
    if (broken !== undefined && !kafka.some(isBroken)) problems.push(`The ${role} ${broken[role]} ${where}`);
  }
  if (isGraceful && total(flotilla, 'failedSends') > 0 && total(kafka, 'failedSends') === 0)
    problems.push(`Sends failed ${where}`);
  if (total(flotilla, 'lost') > 0) problems.push('Acknowledged records were lost');
  if (total(flotilla, 'skipped') > 0) problems.push('The consumer skipped acknowledged records');
  if (promise === 'exactly once' && total(flotilla, 'duplicates') > 0) problems.push('Records were stored twice');
  return problems;
}
