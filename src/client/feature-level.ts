/** Raises a cluster to the highest feature level that the broker which is asked knows. */
import type { DecodedResponseOf } from '../kafka-protocol/api.ts';
import { ErrorCode, errorName } from '../kafka-protocol/error-codes.ts';
import { apiVersionsApi } from '../kafka-protocol/messages/api-versions.ts';
import { updateFeaturesApi } from '../kafka-protocol/messages/update-features.ts';
import type { KafkaClient } from './kafka-client.ts';

const FEATURE = 'flotilla.level';
export const SOFTWARE = { clientSoftwareName: 'flotilla', clientSoftwareVersion: '1' };

export interface FeatureLevels {
  readonly before: number;
  readonly now: number;
  /** Why it is not the highest. */
  readonly refusal?: string;
}

export async function raiseFeatureLevel(client: KafkaClient): Promise<FeatureLevels> {
  const { before, highest } = await readFeatureLevel(client);
  if (before >= highest) return { before, now: before };
  const featureUpdates = [{ feature: FEATURE, maxVersionLevel: highest }];
  // Any broker passes it on; the controller may be of a version that does not know the request.
  const { results, errorCode, errorMessage } = await client.ask({
    api: updateFeaturesApi,
    body: { featureUpdates },
  });
  const outcome = results[0] ?? { errorCode, errorMessage };
  if (outcome.errorCode === ErrorCode.NONE) return { before, now: highest };
  return { before, now: before, refusal: outcome.errorMessage ?? errorName(outcome.errorCode) };
}

/** Both are 1 where the broker is of the first release, or no Flotilla. */
export async function readFeatureLevel(client: KafkaClient): Promise<{ before: number; highest: number }> {
  return featureLevelsIn(await client.ask({ api: apiVersionsApi, body: SOFTWARE }));
}

export function featureLevelsIn({ supportedFeatures, finalizedFeatures }: DecodedResponseOf<typeof apiVersionsApi>) {
  return {
    before: finalizedFeatures.find(({ name }) => name === FEATURE)?.maxVersionLevel ?? 1,
    highest: supportedFeatures.find(({ name }) => name === FEATURE)?.maxVersion ?? 1,
  };
}
