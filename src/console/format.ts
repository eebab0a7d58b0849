import { scaled } from '../std/size-text.ts';

/** Formats numbers and durations, on the server and in the browser. */
export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;

/** In full: `8,120,409`. */
export function whole(value: number): string {
  return `${Math.round(value)}`.replace(/\B(?=(\d{3})+$)/g, ',');
}

/** Three significant digits for a million or more: `13.7 M`. */
export function short(value: number): string {
  if (value >= 1e6) return scaled(value / 1e6, ['M', 'G', 'T']);
  return value < 10 ? `${Number(value.toFixed(1))}` : whole(value);
}

export function counted(count: number, noun: string, plural = `${noun}s`): string {
  return `${short(count)} ${count === 1 ? noun : plural}`;
}

/** `12 records`, or `up to 12 records` for a count of offsets. */
export function recordsText({ records, isExact }: { readonly records: number; readonly isExact: boolean }): string {
  return `${isExact || records === 0 ? '' : 'up to '}${counted(records, 'record')}`;
}

export function rate(recordsPerSecond: number): string {
  return `${short(recordsPerSecond)} records/s`;
}

const UNITS = [
  [DAY_MS, 'days'],
  [HOUR_MS, 'h'],
  [MINUTE_MS, 'min'],
  [1000, 's'],
] as const;

/** Two units while the second one matters: `2 min 10 s`, `26 min`. */
export function duration(ms: number, units: 1 | 2 = 2): string {
  const index = UNITS.findIndex(([size]) => ms >= size);
  if (index < 0) return '< 1 s';
  const [size, name] = UNITS[index]!;
  const count = units === 1 ? Math.round(ms / size) : Math.floor(ms / size);
  const first = size === DAY_MS ? counted(count, 'day') : `${count} ${name}`;
  const next = UNITS[index + 1];
  if (units === 1 || count >= 10 || next === undefined || ms % size < next[0]) return first;
  return `${first} ${Math.floor((ms % size) / next[0])} ${next[1]}`;
}

/** `a, b, c and 4 more` */
export function listed(names: readonly (string | number)[], most = 3): string {
  const shown = names.slice(0, most).join(', ');
  return names.length <= most ? shown : `${shown} and ${whole(names.length - most)} more`;
}

/** `a, b`, `none`, or `unknown` if there may be groups that the console has not heard of. */
export function readersText({ groups, isComplete }: { groups: readonly string[]; isComplete: boolean }): string {
  if (groups.length === 0) return isComplete ? 'none' : 'unknown';
  return `${listed(groups)}${isComplete ? '' : ', and perhaps others'}`;
}

/** For the start of a sentence: `Two`, `14`. */
export function spelled(count: number): string {
  return ['No', 'One', 'Two', 'Three', 'Four', 'Five', 'Six', 'Seven', 'Eight', 'Nine'][count] ?? whole(count);
}
