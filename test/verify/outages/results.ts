import { markdownTable } from '../../../scripts/bench/markdown-table.ts';
import { type Outcome, ROLES, total, works } from './outcome.ts';

const ERROR_LENGTH_MAX = 160;
const COUNTS = [
  ['failedSends', 'failed'],
  ['lost', 'lost'],
  ['skipped', 'skipped'],
  ['duplicates', 'duplicated'],
] as const;

/** The labels of a row, a column and a system. */
interface Place {
  readonly client: string;
  readonly outage: string;
  readonly system: string;
}

/** The outcomes of all trials, and their rendering as Markdown. */
export class Results {
  readonly #results: (Place & { readonly outcomes: readonly Outcome[] })[] = [];

  add(place: Place, outcomes: readonly Outcome[]): void {
    this.#results.push({ ...place, outcomes });
  }

  at({ client, outage, system }: Place): readonly Outcome[] {
    return (
      this.#results.find((each) => each.client === client && each.outage === outage && each.system === system)
        ?.outcomes ?? []
    );
  }

  get table(): string {
    const all = (key: keyof Place): string[] => [...new Set(this.#results.map((result) => result[key]))];
    const cell = (client: string, outage: string): string =>
      all('system')
        .map((system) => summaryOf(this.at({ client, outage, system })))
        .join(' / ');
    const rows = all('client').map((client) => [client, ...all('outage').map((outage) => cell(client, outage))]);
    const legend = `${all('system').join(' / ')}: the longest pause from a send to the consumer, and counts of records.`;
    return `${legend}\n\n${markdownTable(['Client', ...all('outage')], rows)}`;
  }

  /** The first and the last error of each client in each trial. */
  get errors(): string {
    const lines = this.#results.flatMap(({ client, outage, system, outcomes }) => {
      const errors = outcomes.flatMap((outcome) => outcome.errors).map((error) => error.slice(0, ERROR_LENGTH_MAX));
      return [...new Set([...errors.slice(0, 1), ...errors.slice(-1)])].map(
        (error) => `- ${system}, ${outage}, ${client}: ${error}`,
      );
    });
    return lines.join('\n');
  }
}

function summaryOf(outcomes: readonly Outcome[]): string {
  if (outcomes.length === 0) return 'not run';
  const parts: string[] = [];
  const pauses = outcomes.filter(works).map(({ pauseMs }) => pauseMs / 1000);
  if (pauses.length > 0) parts.push(`${Math.max(...pauses).toFixed(Math.max(...pauses) < 9.95 ? 1 : 0)} s`);
  for (const role of ROLES) {
    for (const state of ['ended', 'keeps failing']) {
      const count = outcomes.filter((outcome) => outcome[role] === state).length;
      if (count > 0) parts.push(`**${role} ${state}**${outcomes.length > 1 ? ` in ${count}` : ''}`);
    }
  }
  for (const [count, word] of COUNTS) if (total(outcomes, count) > 0) parts.push(`${total(outcomes, count)} ${word}`);
  return parts.join(', ');
}
