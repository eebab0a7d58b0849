import type { Tally } from '../workload/kafkajs-load.ts';

/** One sentence for each producer that had errors of this kind, with their counts. */
export function describeErrors(tallies: ReadonlyMap<string, Tally>, kind: 'failedSends' | 'otherErrors'): string[] {
  const what = kind === 'failedSends' ? 'Sends' : 'Begins or commits';
  return [...tallies].flatMap(([name, { [kind]: errors }]) => {
    const counts = [...new Set(errors)].map((error) => `${errors.filter((each) => each === error).length} × ${error}`);
    return counts.length === 0 ? [] : `${what} of the kafkajs producer ${name} failed: ${counts.join('; ')}`;
  });
}
