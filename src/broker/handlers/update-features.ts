/**
 * UpdateFeatures (57): raises features, which raises the feature level of the cluster (cluster/features.ts).
 *
 * Behaviour:
 *  - A feature's version never goes down, whatever the request allows. What is there already succeeds.
 *  - One level for all: the highest that is asked for, or an error for each feature that needed it.
 *  - Error 95 names the broker that does not know the level.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { updateFeaturesApi } from '../../kafka-protocol/messages/update-features.ts';
import type { Outcome } from '../cluster/change-outcomes.ts';
import { OK, refuse } from '../cluster/change-outcomes.ts';
import { FEATURES, levelOf, versionAt } from '../cluster/features.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';

const UPGRADE = 1;

export function updateFeaturesHandler({ cluster, audit }: HandlerServices): AnyHandler {
  return defineHandler({
    api: updateFeaturesApi,
    access: [CLUSTER.alter],
    async handle({ featureUpdates, validateOnly, timeoutMs }, context) {
      if (!context.isAllowed(CLUSTER.alter)) {
        return { throttleTimeMs: 0, errorCode: CLUSTER.alter.errorCode, errorMessage: null, results: [] };
      }
      const { asker } = context;
      const { featureLevel } = cluster.image;
      const needed = featureUpdates.map((update) => neededLevel(update, featureLevel));
      const level = needed.filter((each) => typeof each === 'number').reduce((a, b) => Math.max(a, b), 0);
      const raised =
        level > featureLevel ? await cluster.raiseFeatureLevel(level, { validateOnly, timeoutMs, asker }) : OK;
      if (level > featureLevel && !validateOnly && raised.errorCode === ErrorCode.NONE) {
        audit.changed(context, 'features', { level });
      }
      const results = needed.map((each, position) => {
        const { errorCode, errorMessage } = typeof each !== 'number' ? each : each > featureLevel ? raised : OK;
        return { feature: featureUpdates[position]!.feature, errorCode, errorMessage };
      });
      return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null, results };
    },
  });
}

/** The feature level that an update takes, or why there is none. */
function neededLevel(
  update: { readonly feature: string; readonly maxVersionLevel: number; readonly upgradeType: number },
  featureLevel: number,
): number | Outcome {
  const { feature: name, maxVersionLevel: version } = update;
  const no = (reason: string): Outcome =>
    refuse(ErrorCode.INVALID_UPDATE_VERSION, `Invalid update version ${version} for feature ${name}. ${reason}`);
  const feature = FEATURES.find((each) => each.name === name);
  if (feature === undefined) return no('Brokers do not know this feature');
  const current = versionAt(feature, featureLevel);
  if (version === current) return featureLevel;
  if (version < current) return no(`It is at ${current}, and features never go down`);
  if (update.upgradeType !== UPGRADE) return no(`It is at ${current}, so this is no downgrade`);
  return levelOf(feature, version) ?? no(`This version supports it up to ${Math.max(...feature.versions)}`);
}
