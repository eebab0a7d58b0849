/**
 * DescribeConfigs has no field for a value that is stored but has no effect. A broker says so in the first line of the
 * config's documentation, where Kafka's tools show it too.
 */
const MARKER = 'No effect: ';

export function withNoEffectNote(documentation: string, why: string | undefined): string {
  return why === undefined ? documentation : `${MARKER}${why}\n${documentation}`;
}

/** Why the value has no effect; undefined if it has one. */
export function noEffectNoteIn(documentation: string | null): string | undefined {
  return documentation?.startsWith(MARKER) ? documentation.slice(MARKER.length).split('\n', 1)[0] : undefined;
}
