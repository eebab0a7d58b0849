import { markdownTable } from './markdown-table.ts';
import { number, renderRatio, renderSpread } from './number-format.ts';
import { spreadOf } from './results.ts';

export type Figures = Readonly<Record<string, number>>;

/** Runs two variants in the order A B, B A, …, and prints each figure with the ratio of the second to the first. */
export async function inTurns(
  rounds: number,
  variants: Readonly<Record<string, () => Promise<Figures>>>,
): Promise<void> {
  const sides = Object.entries(variants).map(([name, run]) => ({ name, run, results: [] as Figures[] }));
  for (let round = 0; round < rounds; round++) {
    for (const { name, run, results } of round % 2 === 0 ? sides : sides.toReversed()) {
      const figures = await run();
      results.push(figures);
      const text = Object.entries(figures).map(([figure, value]) => `${figure} ${number(value)}`);
      console.error(`[round ${round + 1}/${rounds}, ${name}] ${text.join('; ')}`);
    }
  }
  const rows = Object.keys(sides[0]!.results[0]!).map((figure) => {
    const [first, second] = sides.map(({ results }) => results.map((figures) => figures[figure]!));
    const ratio = spreadOf(second!.map((value, round) => value / first![round]!));
    const cells = [first!, second!].map((values) => renderSpread(spreadOf(values)!));
    return [figure, ...cells, renderRatio(ratio)];
  });
  console.log(markdownTable(['', ...sides.map(({ name }) => name), 'ratio'], rows));
}
