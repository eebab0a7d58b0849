/** One job with its record, as text and as JSON. */
import { recordToJson } from '../../../client/consumer/record-to-json.ts';
import { type Place, placeName } from '../../../client/operations/jobs/job.ts';
import type { JobRecord } from '../../../client/operations/jobs/read-job-record.ts';
import { priorityIn } from '../../../kafka-protocol/job-kinds.ts';
import type { LogRecord } from '../../../kafka-protocol/records.ts';
import { print, printable, style } from '../../terminal.ts';
import { readable } from '../record-line.ts';

/** A fact without a text is left out. */
export type Facts = Readonly<Record<string, string | null | undefined>>;
type Line = readonly [label: string, text: Facts[string]];

export function printJob(place: Place, state: string, facts: Facts, record: LogRecord | undefined): void {
  print(`${style('bold', placeName(place))}  ${state}\n`);
  printFacts([...Object.entries(facts), ...(record ? contentOf(record) : [])]);
}

export function printFacts(lines: readonly Line[]): void {
  const known = lines.filter(([, text]) => typeof text === 'string');
  const width = Math.max(0, ...known.map(([label]) => label.length));
  for (const [label, text] of known) print(`${style('dim', label.padEnd(width))}  ${text}`);
}

/** Adds the members `priority` and `record` to the JSON of a job. */
export function withRecord(json: string, stored: JobRecord | undefined): string {
  const priority = JSON.stringify({ priority: stored ? priorityIn(stored.record.headers) : null }).slice(1, -1);
  return `${json.slice(0, -1)},${priority},"record":${stored ? recordToJson(stored.place, stored.record) : null}}`;
}

function contentOf({ key, value, headers }: LogRecord): Line[] {
  return [
    ['Priority', priorityIn(headers)],
    ['Key', readable(key)],
    ...headers.map((each): Line => ['Header', `${printable(each.key)}=${readable(each.value)}`]),
    ['Value', readable(value)],
  ];
}
