/**
 * Features as Kafka's tools see them. Their versions derive from the feature level, so raising one raises the level and
 * everything else that it enables.
 */
import { HIGHEST_FEATURE_LEVEL, LEVEL } from '../../../std/feature-level.ts';

export interface Feature {
  readonly name: string;
  /** The version at each feature level, starting with level 1. 0 means unsupported. */
  readonly versions: readonly number[];
}

const LEVELS = Array.from({ length: HIGHEST_FEATURE_LEVEL }, (_, index) => index + 1);

/** Kafka's number for 4.3-IV0, the release whose client protocol is served. */
const KAFKA_RELEASE = 30;
const UNSUPPORTED = ['eligible.leader.replicas.version', 'kraft.version', 'streams.version'];

export const METADATA_VERSION: Feature = { name: 'metadata.version', versions: LEVELS.map(() => KAFKA_RELEASE) };

export const FEATURES: readonly Feature[] = [
  // Exposes the level itself, for changes without a Kafka equivalent.
  { name: 'flotilla.level', versions: LEVELS },
  { name: 'group.version', versions: LEVELS.map((level) => (level < LEVEL.consumerGroups ? 0 : 1)) },
  { name: 'share.version', versions: LEVELS.map((level) => (level < LEVEL.shareGroups ? 0 : 1)) },
  { name: 'transaction.version', versions: LEVELS.map((level) => (level < LEVEL.transactions ? 0 : 2)) },
  METADATA_VERSION,
  ...UNSUPPORTED.map((name) => ({ name, versions: LEVELS.map(() => 0) })),
];

export function versionAt({ versions }: Feature, featureLevel: number): number {
  return versions[Math.min(featureLevel, versions.length) - 1]!;
}

/** The lowest feature level at which a feature has this version or a higher one; undefined if no level has. */
export function levelOf({ versions }: Feature, version: number): number | undefined {
  const position = versions.findIndex((each) => each >= version);
  return position === -1 ? undefined : position + 1;
}
