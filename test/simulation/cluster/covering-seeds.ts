import { drawPlan } from './cluster-plan.ts';
import { FEATURES, featuresOf } from './seed-features.ts';

/** A few seeds of the range that together have all its workloads. Each adds the most of what is still missing. */
export function coveringSeeds(first: number, last: number): number[] {
  const features = Array.from({ length: last - first + 1 }, (_, at) => featuresOf(drawPlan(first + at)));
  const seeds: number[] = [];
  let missing = [...Object.keys(FEATURES), 'kill', 'powerLoss'];
  for (;;) {
    const gains = features.map((own) => missing.filter((name) => own.has(name)).length);
    const best = gains.reduce((some, gain, at) => (gain > gains[some]! ? at : some), 0);
    if (gains[best] === 0) return seeds;
    seeds.push(first + best);
    missing = missing.filter((name) => !features[best]!.has(name));
  }
}
