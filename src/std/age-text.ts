import { counted } from './counted.ts';

const UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
] as const;

/** Rounds down to the largest unit of which there are at least two, as in `90 minutes` and `3 days`. */
export function ageText(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, each]) => ms >= 2 * each) ?? ['second', 1000];
  return counted(Math.floor(ms / unitMs), unit);
}
