/**
 * ListConfigResources (74). Lists what DescribeConfigs can describe: topics, registered brokers, and the groups that
 * have configs. There are no broker loggers or client metrics subscriptions.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { listConfigResourcesApi } from '../../kafka-protocol/messages/list-config-resources.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { CLUSTER } from '../security/rights.ts';
import { BROKER_LOGGER, CLIENT_METRICS, CONFIG_RESOURCE } from './config-resource.ts';
import type { HandlerServices } from './handler-services.ts';

const NAMES = new Map<number, (cluster: Cluster) => readonly string[]>([
  [CONFIG_RESOURCE.topic, (cluster) => cluster.listedTopics().map(({ name }) => name)],
  [CONFIG_RESOURCE.broker, ({ image }) => Array.from(image.brokers.keys(), String)],
  [BROKER_LOGGER, () => []],
  [CLIENT_METRICS, () => []],
  [CONFIG_RESOURCE.group, ({ image }) => [...image.groupConfigs.keys()]],
]);

export function listConfigResourcesHandler({ cluster }: HandlerServices): AnyHandler {
  return defineHandler({
    api: listConfigResourcesApi,
    access: [CLUSTER.describeConfigs],
    handle({ resourceTypes }, context) {
      if (!context.isAllowed(CLUSTER.describeConfigs)) {
        return { errorCode: CLUSTER.describeConfigs.errorCode, configResources: [] };
      }
      const all = context.apiVersion === 0 ? [CLIENT_METRICS] : NAMES.keys();
      const types = [...new Set(resourceTypes.length === 0 ? all : resourceTypes)];
      if (!types.every((type) => NAMES.has(type)))
        return { errorCode: ErrorCode.UNSUPPORTED_VERSION, configResources: [] };
      const configResources = types.flatMap((resourceType) =>
        NAMES.get(resourceType)!(cluster).map((resourceName) => ({ resourceName, resourceType })),
      );
      return { errorCode: ErrorCode.NONE, configResources };
    },
  });
}
