/** Parses RFC 3339 dates and times, such as `2026-01-31` and `2026-01-31T12:00:00.123456+01:00`. */
export const DAY_MS = 86_400_000;
const DATE = /^(\d{4})-(\d\d)-(\d\d)$/;
const TIME = /^(\d{4}-\d\d-\d\d)[Tt ](\d\d):(\d\d):(\d\d)(?:\.(\d{1,9}))?([Zz]|([+-])(\d\d):(\d\d))?$/;

/** Days since 1970, or undefined if invalid. */
export function parseDate(text: string): number | undefined {
  const match = DATE.exec(text);
  if (match === null) return undefined;
  const [year, month, day] = match.slice(1).map(Number);
  const date = new Date(0);
  // `Date.UTC` would read the year 1 as 1901.
  date.setUTCFullYear(year!, month! - 1, day!);
  return date.getUTCMonth() === month! - 1 && date.getUTCDate() === day ? date.getTime() / DAY_MS : undefined;
}

/** Microseconds since 1970. Undefined if invalid. A `timestamptz` needs a zone; a `timestamp` has none, or UTC. */
export function parseTime(text: string, type: string): number | bigint | undefined {
  const match = TIME.exec(text);
  if (match === null) return undefined;
  const [, date, hour, minute, second, fraction = '', zone, sign, zoneHour = 0, zoneMinute = 0] = match;
  const day = parseDate(date!);
  if (day === undefined || Number(hour) > 23 || Number(minute) > 59 || Number(second) > 59) return undefined;
  const zoneMinutes = (Number(zoneHour) * 60 + Number(zoneMinute)) * (sign === '-' ? -1 : 1);
  if (type === 'timestamptz' ? zone === undefined : zoneMinutes !== 0) return undefined;
  const seconds = day * 86_400 + Number(hour) * 3600 + (Number(minute) - zoneMinutes) * 60 + Number(second);
  const micros = seconds * 1e6 + Number(fraction.slice(0, 6).padEnd(6, '0'));
  return Number.isSafeInteger(micros)
    ? micros
    : BigInt(seconds) * 1_000_000n + BigInt(fraction.slice(0, 6).padEnd(6, '0'));
}
