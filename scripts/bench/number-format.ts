import type { Spread } from './results.ts';

/** Three significant digits, with thousands separators. */
export function number(value: number): string {
  if (!Number.isFinite(value)) return '–';
  const magnitude = Math.abs(value);
  if (magnitude >= 1000) return Math.round(value).toLocaleString('en-US');
  if (Number.isInteger(value)) return `${value}`;
  return value.toFixed(magnitude >= 100 ? 0 : magnitude >= 10 ? 1 : 2);
}

/** Median, and the spread if there were several runs. */
export function renderSpread({ median, min, max, runs }: Spread): string {
  return runs === 1 ? number(median) : `${number(median)} (${number(min)}–${number(max)})`;
}

/** Two systems count as about equal only if no round has either one ahead by more than this factor. */
const EQUAL_RATIO_MAX = 1.25;

/** Rounds on both sides of 1 show no clear difference. The ends count as they are printed. */
export function includesOne({ min, max, runs }: Spread): boolean {
  return runs > 1 && asPrinted(min) <= 1 && asPrinted(max) >= 1;
}

function asPrinted(ratio: number): number {
  return Number(ratio.toFixed(2));
}

export function renderVerdict(ratio: Spread): string {
  if (!includesOne(ratio)) return `${ratio.median.toFixed(2)}x`;
  const isNarrow = asPrinted(ratio.min) >= 1 / EQUAL_RATIO_MAX && asPrinted(ratio.max) <= EQUAL_RATIO_MAX;
  return isNarrow ? 'about equal' : 'inconclusive';
}

/** Median of the ratios of the rounds, and their spread. */
export function renderRatio(ratio: Spread | undefined): string {
  if (ratio === undefined) return '';
  const { min, max, runs } = ratio;
  return runs === 1 ? renderVerdict(ratio) : `${renderVerdict(ratio)} (${min.toFixed(2)}–${max.toFixed(2)})`;
}
