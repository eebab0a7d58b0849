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

/** Rounds on both sides of 1 show no clear difference. The ends count as they are printed. */
export function isAboutEqual({ min, max, runs }: Spread): boolean {
  return runs > 1 && Number(min.toFixed(2)) <= 1 && Number(max.toFixed(2)) >= 1;
}

export function renderVerdict(ratio: Spread): string {
  return isAboutEqual(ratio) ? 'about equal' : `${ratio.median.toFixed(2)}x`;
}

/** Median of the ratios of the rounds, and their spread. */
export function renderRatio(ratio: Spread | undefined): string {
  if (ratio === undefined) return '';
  const { min, max, runs } = ratio;
  return runs === 1 ? renderVerdict(ratio) : `${renderVerdict(ratio)} (${min.toFixed(2)}–${max.toFixed(2)})`;
}
