/**
 * Features, as Kafka's tools name them: versions that clients may rely on because all brokers of the cluster know them. They follow from the feature level, so raising one raises the level, with
 * everything else that comes with it.
 */
import { HIGHEST_FEATURE_LEVEL, LEVEL } from '../../std/feature-level.ts';

export interface Feature {
  readonly name: string;
  /** Its version at each feature level, beginning with level 1. 0: there is none yet. */
  readonly versions: readonly number[];
}

const LEVELS = Array.from({ length: HIGHEST_FEATURE_LEVEL }, (_, index) => index + 1);

export const FEATURES: readonly Feature[] = [
  // The level by itself, for what Kafka has no feature for.
  { name: 'flotilla.level', versions: LEVELS },
  { name: 'transaction.version', versions: LEVELS.map((level) => (level < LEVEL.transactions ? 0 : 2)) },
];

/** Version of a feature at a feature level. */
export function versionAt({ versions }: Feature, featureLevel: number): number {
  return versions[Math.min(featureLevel, versions.length) - 1]!;
}

/** The lowest feature level at which a feature has this version or a higher one; undefined if no level has. */
export function levelOf({ versions }: Feature, version: number): number | undefined {
  const position = versions.findIndex((each) => each >= version);
  return position === -1 ? undefined : position + 1;
}
