import type { Figure, Outcome } from '../workload.ts';

const ROUNDS_MAX = 15;
/** A smaller improvement is taken for noise. */
const IMPROVEMENT = 1.05;

/** Repeats a load until three rounds in a row show no trend. Resolves with false if it gives up first. */
export async function warmUp(load: () => Promise<Outcome>): Promise<boolean> {
  const rounds: (readonly Figure[])[] = [];
  while (rounds.length < ROUNDS_MAX) {
    rounds.push((await load()).figures);
    const later = rounds.slice(-2);
    const isSteady = rounds.at(-3)?.every((first, at) => !later.some((round) => isBetter(round[at]!, first)));
    if (isSteady === true) return true;
  }
  return false;
}

function isBetter({ better, value }: Figure, earlier: Figure): boolean {
  return better === 'lower' ? value * IMPROVEMENT < earlier.value : value > earlier.value * IMPROVEMENT;
}
