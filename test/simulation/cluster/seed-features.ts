/** The features that only some seeds have, for `--require`. */
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { drawPlan, hasRegistry, hasTwoVolumes } from './cluster-plan.ts';

export const FEATURES = ['lake', 'backup', 'kafkajs', 'schemas', 'wal.dir'] as const;
export type Feature = (typeof FEATURES)[number];

export function hasFeature(seed: number, feature: Feature): boolean {
  if (feature === 'schemas') return hasRegistry(seed);
  if (feature === 'wal.dir') return hasTwoVolumes(seed);
  return drawPlan(new SeededRandom(seed).fork(), hasTwoVolumes(seed))[feature] !== undefined;
}
