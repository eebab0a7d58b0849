/** The comparison's table and chart. Above 1, a ratio favours Flotilla, whichever way its figure is better. */
import { escapeText } from '../chart.ts';
import { markdownTable } from '../markdown-table.ts';
import { includesOne, number, renderRatio, renderVerdict } from '../number-format.ts';
import { type CellResult, ratioOf, type Spread, summarize } from '../results.ts';

const OURS = 'Flotilla';
const THEIRS = 'Kafka';
const FSYNCING = 'Kafka-fsync';
const CHART = { width: 880, left: 370, right: 770, top: 64, rowHeight: 26 };

export interface ComparedRow {
  readonly label: string;
  readonly unit: string;
  readonly ours: number;
  readonly theirs: number;
  readonly ratio: Spread;
  readonly theirsWithFsync: number | undefined;
}

/** Leaves out a figure that one of the systems lacks. */
export function comparedRows(cells: readonly CellResult[]): ComparedRow[] {
  return cells.map(withAllRuns).flatMap((cell) =>
    (cell.runs[0]?.figures ?? []).flatMap(({ name, unit, better }) => {
      const [ours, theirs, theirsWithFsync] = [OURS, THEIRS, FSYNCING].map(
        (system) => summarize(cell, system, name)?.median,
      );
      const ratio = better === 'lower' ? ratioOf(cell, THEIRS, OURS, name) : ratioOf(cell, OURS, THEIRS, name);
      if (ours === undefined || theirs === undefined || ratio === undefined) return [];
      return {
        label: name === 'throughput' ? cell.label : `${cell.label}: ${name}`,
        unit,
        ours,
        theirs,
        ratio,
        theirsWithFsync,
      };
    }),
  );
}

/** Noisy runs count too. A system's own writes make the hypervisor busy, so leaving them out would favour it. */
function withAllRuns(cell: CellResult): CellResult {
  return { ...cell, runs: cell.runs.map(({ othersShare, stealShare, restingShare, ...run }) => run) };
}

export function renderComparison(rows: readonly ComparedRow[]): string {
  const rounded = (value: number): string => number(Number(value.toPrecision(3)));
  const hasFsync = rows.some(({ theirsWithFsync }) => theirsWithFsync !== undefined);
  const lines = rows.map(({ label, unit, ours, theirs, ratio, theirsWithFsync = Number.NaN }) => [
    label,
    unit,
    rounded(ours),
    rounded(theirs),
    renderRatio(ratio),
    ...(hasFsync ? [rounded(theirsWithFsync)] : []),
  ]);
  const header = ['Work', 'Unit', OURS, THEIRS, `${OURS}'s advantage`, ...(hasFsync ? [`${THEIRS} with fsync`] : [])];
  return `${markdownTable(header, lines)}\n`;
}

function colourOf(ratio: Spread): string {
  if (includesOne(ratio)) return '#ced4da';
  return ratio.median >= 1 ? '#74b3f2' : '#ffa270';
}

export function drawComparison(rows: readonly ComparedRow[]): string {
  const { width, left, right, top, rowHeight } = CHART;
  const powers = rows.flatMap(({ ratio }) => [ratio.min, ratio.max].map(Math.log2)).filter(Number.isFinite);
  const [low, high] = [Math.floor(Math.min(-1, ...powers)), Math.ceil(Math.max(1, ...powers))];
  const x = (ratio: number): number =>
    Math.round(left + (Math.max(0, Math.log2(ratio) - low) / (high - low)) * (right - left));
  const bottom = top + rows.length * rowHeight;
  const grid = Array.from({ length: high - low + 1 }, (_, at) => 2 ** (low + at)).flatMap((tick) => [
    `<path d="M${x(tick)} ${top}V${bottom}" stroke="${tick === 1 ? '#495057' : '#e9ecef'}"/>`,
    `<text x="${x(tick)}" y="${bottom + 18}" text-anchor="middle">${tick}x</text>`,
  ]);
  const bars = rows.flatMap(({ label, ratio }, at) => {
    const { median, min, max } = ratio;
    const y = top + (at + 0.5) * rowHeight;
    return [
      `<text x="${left - 14}" y="${y + 4}" text-anchor="end">${escapeText(label)}</text>`,
      `<path d="M${x(1)} ${y}H${x(median)}" stroke="${colourOf(ratio)}" stroke-width="16"/>`,
      `<path d="M${x(min)} ${y - 3}v6m0 -3H${x(max)}m0 -3v6" stroke="#212529"/>`,
      `<text x="${width - 16}" y="${y + 4}" text-anchor="end" font-weight="600">${renderVerdict(ratio)}</text>`,
    ];
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${bottom + 32}" width="${width}" font-family="system-ui, Helvetica, Arial, sans-serif" font-size="12" fill="#212529">`,
    `<title>${OURS} compared with ${THEIRS}</title>`,
    '<rect width="100%" height="100%" fill="#ffffff"/>',
    `<text x="16" y="28" font-size="16" font-weight="600">${OURS} compared with ${THEIRS}</text>`,
    `<text x="${width - 16}" y="28" text-anchor="end" fill="#6c757d">Bars are medians, and lines span all rounds</text>`,
    `<text x="${x(1) - 8}" y="${top - 8}" text-anchor="end" fill="#d9480f">${THEIRS} is better</text>`,
    `<text x="${x(1) + 8}" y="${top - 8}" fill="#0b6bcb">${OURS} is better</text>`,
    ...grid,
    ...bars,
    '</svg>\n',
  ].join('\n');
}
