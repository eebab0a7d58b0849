/**
 * DescribeConfigs (32), for topics, groups, this broker, and the dynamic cluster defaults (empty broker name). An empty
 * key list means all keys. Metadata is refreshed before a topic is reported as unknown.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import {
  type DescribeConfigsRequest,
  type DescribeConfigsResponse,
  describeConfigsApi,
} from '../../kafka-protocol/messages/describe-configs.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';
import { configRight } from '../security/config-rights.ts';
import { CLUSTER, GROUP, TOPIC } from '../security/rights.ts';
import {
  type ConfigEntry,
  describeBrokerConfigs,
  describeClusterDefaults,
  describeGroupConfigs,
  describeTopicConfigs,
} from './config-entries.ts';
import { CONFIG_RESOURCE, resourceKindOf, whyUnsupported } from './config-resource.ts';
import type { HandlerServices } from './handler-services.ts';

type Resource = DescribeConfigsRequest['resources'][number];

const REFRESH_TIMEOUT_MS = 2000;
/** Unlike a topic, any name is a group, and a few bytes of a request become kilobytes of its response. */
const DESCRIBED_GROUPS_MAX = 2000;

export function describeConfigsHandler(services: HandlerServices): AnyHandler {
  const { cluster } = services;
  return defineHandler({
    api: describeConfigsApi,
    access: [TOPIC.describeConfigs, GROUP.describeConfigs, CLUSTER.describeConfigs],
    async handle(request, context) {
      const resources = merged(request.resources);
      const forbidden = new Map(
        resources.flatMap((resource) => {
          const [right, name] = configRight(
            'describeConfigs',
            resourceKindOf(resource.resourceType),
            resource.resourceName,
          );
          return context.isAllowed(right, name) ? [] : [[resource, right.errorCode] as const];
        }),
      );
      const isUnknown = (resource: Resource): boolean =>
        resource.resourceType === CONFIG_RESOURCE.topic &&
        !forbidden.has(resource) &&
        !cluster.image.topics.has(resource.resourceName);
      const isCurrent = !resources.some(isUnknown) || (await cluster.refresh(REFRESH_TIMEOUT_MS));
      let groups = 0;
      return {
        throttleTimeMs: 0,
        results: resources.map((resource) => {
          const errorCode = forbidden.get(resource);
          const { resourceType, resourceName } = resource;
          if (errorCode === undefined && resourceType === CONFIG_RESOURCE.group && ++groups > DESCRIBED_GROUPS_MAX) {
            const errorMessage = `A request can describe at most ${DESCRIBED_GROUPS_MAX} groups; ask for the others in another one`;
            return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage, resourceType, resourceName, configs: [] };
          }
          if (!isCurrent && isUnknown(resource)) {
            const errorMessage = `This broker reaches no controller, and cannot tell whether topic ${resourceName} exists`;
            return { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage, resourceType, resourceName, configs: [] };
          }
          if (errorCode === undefined) return describe(services, resource, request, context.apiVersion);
          return { errorCode, errorMessage: null, resourceType, resourceName, configs: [] };
        }),
      };
    },
  });
}

function keyOf({ resourceType, resourceName }: Resource): string {
  return `${resourceType} ${resourceName}`;
}

/** Merges duplicate resources and their keys. */
function merged(resources: readonly Resource[]): Resource[] {
  return Array.from(Map.groupBy(resources, keyOf).values(), (same) => {
    const wantsAll = same.some(({ configurationKeys }) => !configurationKeys?.length);
    return { ...same[0]!, configurationKeys: wantsAll ? null : same.flatMap((each) => each.configurationKeys ?? []) };
  });
}

function describe(
  services: HandlerServices,
  resource: Resource,
  request: DescribeConfigsRequest,
  apiVersion: number,
): DescribeConfigsResponse['results'][number] {
  const { resourceType, resourceName, configurationKeys } = resource;
  const failed = (errorCode: ErrorCode, errorMessage: string) => ({
    errorCode,
    errorMessage,
    resourceType,
    resourceName,
    configs: [],
  });
  let entries: ConfigEntry[];
  if (resourceType === CONFIG_RESOURCE.topic) {
    const topic = services.cluster.image.topics.get(resourceName);
    if (topic === undefined) {
      return failed(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `Topic ${resourceName} does not exist`);
    }
    entries = describeTopicConfigs(services, topic.configs);
  } else if (resourceType === CONFIG_RESOURCE.broker) {
    if (resourceName === '') entries = describeClusterDefaults(services);
    else if (resourceName === String(services.cluster.brokerId)) entries = describeBrokerConfigs(services);
    else {
      return failed(
        ErrorCode.INVALID_REQUEST,
        `This is broker ${services.cluster.brokerId}; send the request to broker ${resourceName}`,
      );
    }
  } else if (resourceType === CONFIG_RESOURCE.group) {
    if (resourceName === '') return failed(ErrorCode.INVALID_REQUEST, 'The group id must not be empty');
    entries = describeGroupConfigs(services, resourceName);
  } else return failed(ErrorCode.INVALID_REQUEST, whyUnsupported(resourceType));
  const keys = configurationKeys === null ? undefined : new Set(configurationKeys);
  const configs = entries
    .filter((entry) => keys === undefined || keys.has(entry.name))
    .map(({ isDefault, ...entry }) => ({
      ...entry,
      ...(apiVersion === 0 ? { isDefault } : {}),
      synonyms: request.includeSynonyms ? (entry.synonyms ?? []) : [],
      documentation: request.includeDocumentation ? (entry.documentation ?? null) : null,
    }));
  return { errorCode: ErrorCode.NONE, errorMessage: null, resourceType, resourceName, configs };
}
