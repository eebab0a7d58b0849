/** The values of the group config `share.auto.offset.reset`. */

/** Java's Duration, without negative parts. */
const DURATION =
  /^\+?P(?!$)(?:\+?(\d{1,19})D)?(?:T(?!$)(?:\+?(\d{1,19})H)?(?:\+?(\d{1,19})M)?(?:\+?(\d{1,19}(?:[.,]\d{0,9})?)S)?)?$/i;
const UNITS_MS = [86_400_000, 3_600_000, 60_000, 1000];

/** A duration becomes milliseconds. Undefined if the value is not recognized. */
export function offsetResetIn(given: string): 'earliest' | 'latest' | number | undefined {
  const value = given.trim();
  if (value === 'earliest' || value === 'latest') return value;
  const parts = value.startsWith('by_duration:') ? DURATION.exec(value.slice('by_duration:'.length)) : null;
  if (parts === null) return undefined;
  return UNITS_MS.reduce((sum, unitMs, at) => sum + unitMs * Number(parts[at + 1]?.replace(',', '.') ?? 0), 0);
}
