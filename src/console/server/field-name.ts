/** The labels that the pages give to fields of the requests. */
const LABELS: ReadonlyMap<string, string> = new Map([
  ['at', 'From'],
  ['untilMs', 'Before'],
  ['field', 'JSON field'],
  ['target.timeMs', 'Time'],
  ['target.offset', 'Offset'],
  ['rateLimit.max', 'Jobs that may start'],
  ['rateLimit.perMs', 'Per'],
  ['concurrency', 'Jobs that may run at once'],
  ['filter.dueFromMs', 'Due from'],
  ['filter.dueUntilMs', 'Due before'],
]);

/** Names an invalid field for the user. A path without a label is put into words: `headers.0.name` is `headers 1 name`. */
export function fieldName(path: string): string {
  const words = path.split(/\.|(?=[A-Z])/).map((word) => (/^\d+$/.test(word) ? Number(word) + 1 : word.toLowerCase()));
  return LABELS.get(path) ?? words.filter((word) => word !== 'ms').join(' ');
}
