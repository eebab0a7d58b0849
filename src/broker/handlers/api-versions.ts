/**
 * ApiVersions (18). Lists the handler table, and may be sent at any time. The connection itself responds to versions
 * that are too new, with UNSUPPORTED_VERSION in v0 (KIP-511).
 *
 * v3+ also lists features (cluster/features.ts), with the cluster's feature level as their epoch. Older Java clients
 * fail on a minimum version of 0, so such features are listed only in v4+.
 *
 * v5+ names the broker that the client means. If that is another one, the client bootstraps again (KIP-1242).
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { apiVersionsApi } from '../../kafka-protocol/messages/api-versions.ts';
import { FEATURES, versionAt } from '../cluster/metadata/features.ts';
import { type AnyHandler, defineHandler, type HandlerTable } from '../network/dispatch.ts';
import type { HandlerServices } from './handler-services.ts';

const SOFTWARE_WORD = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/;

export function apiVersionsHandler(
  table: HandlerTable,
  { cluster, config }: Pick<HandlerServices, 'cluster' | 'config'>,
): AnyHandler {
  return defineHandler({
    api: apiVersionsApi,
    access: [],
    handle(request, context) {
      const isNamed =
        context.apiVersion < 3 ||
        (SOFTWARE_WORD.test(request.clientSoftwareName) && SOFTWARE_WORD.test(request.clientSoftwareVersion));
      const { clusterId, nodeId } = request;
      if (!isNamed || (clusterId === null) !== (nodeId === -1))
        return { errorCode: ErrorCode.INVALID_REQUEST, apiKeys: [] };
      if (clusterId !== null && (clusterId !== cluster.image.clusterId || nodeId !== config['node.id']))
        return { errorCode: ErrorCode.REBOOTSTRAP_REQUIRED, apiKeys: [] };
      return {
        errorCode: ErrorCode.NONE,
        apiKeys: table.served().map(({ key, advertised }) => ({
          apiKey: key,
          minVersion: advertised.min,
          maxVersion: advertised.max,
        })),
        ...featuresOf(cluster.image.featureLevel, context.apiVersion),
      };
    },
  });
}

function featuresOf(featureLevel: number, apiVersion: number) {
  const supportedFeatures = FEATURES.filter(
    ({ minVersion, maxVersion }) => maxVersion > 0 && (minVersion > 0 || apiVersion >= 4),
  );
  const finalizedFeatures = FEATURES.map((feature) => {
    const version = versionAt(feature, featureLevel);
    return { name: feature.name, maxVersionLevel: version, minVersionLevel: version };
  }).filter(({ maxVersionLevel }) => maxVersionLevel > 0);
  return { supportedFeatures, finalizedFeaturesEpoch: featureLevel, finalizedFeatures };
}
