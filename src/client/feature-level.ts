/** Raises the cluster's feature level to the highest that the contacted broker supports. */
import type { DecodedResponseOf } from '../kafka-protocol/api.ts';
import { ErrorCode, errorName } from '../kafka-protocol/error-codes.ts';
import { apiVersionsApi } from '../kafka-protocol/messages/api-versions.ts';
import { updateFeaturesApi } from '../kafka-protocol/messages/update-features.ts';
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL, LEVEL, needsLevel } from '../std/feature-level.ts';
import type { KafkaClient } from './kafka-client.ts';

const FEATURE = 'flotilla.level';
/** The brokers that serve Flotilla's own requests as this version sends them. */
export const OWN_BROKERS = brokersAt(FLOOR_LEVEL);
export const SOFTWARE = { clientSoftwareName: 'flotilla', clientSoftwareVersion: '1' };
const JOB_FIELDS = {
  id: ['An id', FLOOR_LEVEL],
  priority: ['A priority', LEVEL.jobKinds],
  replace: ['Replacing a job', LEVEL.cancelledJobs],
} as const;

export interface FeatureLevels {
  readonly before: number;
  readonly now: number;
  /** Why the level could not be raised. */
  readonly refusal?: string;
}

export async function raiseFeatureLevel(client: KafkaClient): Promise<FeatureLevels> {
  const { before, highest } = await readFeatureLevel(client);
  if (before >= highest) return { before, now: before };
  const featureUpdates = [{ feature: FEATURE, maxVersionLevel: highest }];
  const { results, errorCode, errorMessage } = await client.ask({
    api: updateFeaturesApi,
    body: { featureUpdates },
  });
  const outcome = results[0] ?? { errorCode, errorMessage };
  if (outcome.errorCode === ErrorCode.NONE) return { before, now: highest };
  return { before, now: before, refusal: outcome.errorMessage ?? errorName(outcome.errorCode) };
}

/** Does not name the earlier level, because the brokers may just have raised that one to the floor. */
export function describeRaise({ before, now, refusal }: FeatureLevels): string {
  if (refusal !== undefined) return `The feature level stays at ${now}: ${refusal}`;
  if (now > before) return `The feature level was raised to ${now}: older versions can no longer open this data`;
  if (now >= HIGHEST_FEATURE_LEVEL) return `The feature level is ${now}, the highest that the brokers support`;
  return `The feature level stays at ${now}, because a broker runs an older version. For level ${HIGHEST_FEATURE_LEVEL}, upgrade all brokers first`;
}

function brokersAt(level: number): string {
  return `Flotilla at feature level ${level} or higher`;
}

/** Why a cluster at this level lacks a capability, if it does. */
export function whyLacking(capability: string, needed: number, level: number): string | undefined {
  if (level >= needed) return undefined;
  return level < FLOOR_LEVEL ? `${capability} needs ${brokersAt(needed)}` : needsLevel(capability, needed, level);
}

/** Why a cluster at this level would not obey a field of a job, if it would not. */
export function whyIgnored(field: keyof typeof JOB_FIELDS, level: number): string | undefined {
  const [capability, needed] = JOB_FIELDS[field];
  if (level < FLOOR_LEVEL)
    return `This cluster would ignore the ${field === 'replace' ? 'id' : field}, which needs ${brokersAt(needed)}`;
  return whyLacking(capability, needed, level);
}

/** Both are 1 for a broker that is not Flotilla. */
export async function readFeatureLevel(client: KafkaClient): Promise<{ before: number; highest: number }> {
  return featureLevelsIn(await client.ask({ api: apiVersionsApi, body: SOFTWARE }));
}

/** Other brokers than {@link OWN_BROKERS} close the connection on our own requests, or skip parts of them. */
export function isFlotilla(versions: DecodedResponseOf<typeof apiVersionsApi>): boolean {
  return featureLevelsIn(versions).highest >= FLOOR_LEVEL;
}

export async function speaksToFlotilla(client: KafkaClient): Promise<boolean> {
  return isFlotilla(await client.ask({ api: apiVersionsApi, body: SOFTWARE }));
}

export function featureLevelsIn({ supportedFeatures, finalizedFeatures }: DecodedResponseOf<typeof apiVersionsApi>) {
  return {
    before: finalizedFeatures.find(({ name }) => name === FEATURE)?.maxVersionLevel ?? 1,
    highest: supportedFeatures.find(({ name }) => name === FEATURE)?.maxVersion ?? 1,
  };
}
