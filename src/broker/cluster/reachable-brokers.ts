import type { BrokerId } from '../../std/brands.ts';
import type { Cluster } from './cluster.ts';

/** The live brokers, and those behind a cut link. */
export function reachableBrokers({ image, routes }: Cluster): BrokerId[] {
  return [...image.brokers.keys()].filter((broker) => routes.isReachable(broker)).sort((a, b) => a - b);
}
