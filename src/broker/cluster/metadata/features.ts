/** Features as Kafka's tools see them. Only the feature level can be raised, and the others are at their maximum. */
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL } from '../../../std/feature-level.ts';

export interface Feature {
  readonly name: string;
  readonly minVersion: number;
  /** 0 means unsupported. */
  readonly maxVersion: number;
}

/** Kafka's number for 4.4-IV2, the release whose client protocol is served. */
const KAFKA_RELEASE = 33;
const UNSUPPORTED = ['eligible.leader.replicas.version', 'kraft.version', 'streams.version'];

const FEATURE_LEVEL: Feature = { name: 'flotilla.level', minVersion: FLOOR_LEVEL, maxVersion: HIGHEST_FEATURE_LEVEL };

export const METADATA_VERSION: Feature = {
  name: 'metadata.version',
  minVersion: KAFKA_RELEASE,
  maxVersion: KAFKA_RELEASE,
};

export const FEATURES: readonly Feature[] = [
  FEATURE_LEVEL,
  { name: 'group.version', minVersion: 0, maxVersion: 1 },
  { name: 'share.version', minVersion: 0, maxVersion: 2 },
  { name: 'transaction.version', minVersion: 0, maxVersion: 2 },
  METADATA_VERSION,
  ...UNSUPPORTED.map((name) => ({ name, minVersion: 0, maxVersion: 0 })),
];

export function versionAt(feature: Feature, featureLevel: number): number {
  return feature === FEATURE_LEVEL ? featureLevel : feature.maxVersion;
}
