/**
 * UpdateFeatures (57). Raises the cluster's single feature level (cluster/features.ts) to the highest that any update
 * needs. If that fails, so does each update that needed a raise. Downgrades are always rejected.
 *
 * v2 has one result for the whole request, so it changes nothing if any update is invalid.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { updateFeaturesApi } from '../../kafka-protocol/messages/update-features.ts';
import type { Outcome } from '../cluster/controller/change-outcomes.ts';
import { OK, refuse } from '../cluster/controller/change-outcomes.ts';
import { FEATURES, METADATA_VERSION, versionAt } from '../cluster/metadata/features.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';

const UPGRADE = 1;
const ONE_RESULT_FROM_VERSION = 2;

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
      const isOneResult = context.apiVersion >= ONE_RESULT_FROM_VERSION;
      const invalid = needed.find((each) => typeof each !== 'number');
      if (isOneResult && invalid !== undefined) return { throttleTimeMs: 0, ...invalid };
      const level = needed.filter((each) => typeof each === 'number').reduce((a, b) => Math.max(a, b), 0);
      const raised =
        level > featureLevel ? await cluster.raiseFeatureLevel(level, { validateOnly, timeoutMs, asker }) : OK;
      if (level > featureLevel && !validateOnly && raised.errorCode === ErrorCode.NONE) {
        audit.changed(context, 'features', { level });
      }
      if (isOneResult) return { throttleTimeMs: 0, ...raised };
      const results = needed.map((each, position) => {
        const { errorCode, errorMessage } = typeof each !== 'number' ? each : each > featureLevel ? raised : OK;
        return { feature: featureUpdates[position]!.feature, errorCode, errorMessage };
      });
      return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null, results };
    },
  });
}

/** The feature level that an update needs, or its error. */
function neededLevel(
  update: { readonly feature: string; readonly maxVersionLevel: number; readonly upgradeType: number },
  featureLevel: number,
): number | Outcome {
  const { feature: name, maxVersionLevel: version } = update;
  const no = (reason: string): Outcome =>
    refuse(ErrorCode.INVALID_UPDATE_VERSION, `Invalid update version ${version} for feature ${name}. ${reason}`);
  const feature = FEATURES.find((each) => each.name === name);
  if (feature === undefined) return no('The feature is unknown');
  const current = versionAt(feature, featureLevel);
  if (version === current) return featureLevel;
  if (feature === METADATA_VERSION) {
    return no(
      'It is read-only, and names the Kafka release that is served. To finish an upgrade, run flotilla cluster raise',
    );
  }
  if (feature.maxVersion === 0) return no('Flotilla does not have this feature');
  if (version < current) return no(`The current version is ${current}, and downgrades are not supported`);
  if (update.upgradeType !== UPGRADE) return no(`The current version is ${current}, so this is not a downgrade`);
  return version <= feature.maxVersion ? version : no(`This broker supports versions up to ${feature.maxVersion}`);
}
