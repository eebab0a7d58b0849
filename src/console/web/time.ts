/** Formats times in the browser's time zone, with a 24-hour clock. */
const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];
const LENGTHS = { minutes: 5, seconds: 8, milliseconds: 12 };
/** Producers choose timestamps freely; this is the year 9999. */
const TIME_MS_MAX = 253_370_764_800_000;

export const ZONE: string = Intl.DateTimeFormat().resolvedOptions().timeZone;

export type Precision = keyof typeof LENGTHS;

export const isTime = (ms: number): boolean => ms >= 0 && ms < TIME_MS_MAX;

/** `2030-01-31T14:32:07.418`, the format of a datetime-local input. */
export function localIso(ms: number): string {
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, -1);
}

export function clockTime(ms: number, precision: Precision = 'minutes'): string {
  return localIso(ms).slice(11, 11 + LENGTHS[precision]);
}

export function day(ms: number): string {
  const date = new Date(ms);
  const year = date.getFullYear() === new Date().getFullYear() ? '' : ` ${date.getFullYear()}`;
  return `${date.getDate()} ${MONTHS[date.getMonth()]}${year}`;
}

/** `14:32` today, else `13 May, 03:14`. */
export function moment(ms: number, precision?: Precision): string {
  if (!isTime(ms)) return 'no time';
  return day(ms) === day(Date.now()) ? clockTime(ms, precision) : `${day(ms)}, ${clockTime(ms)}`;
}
