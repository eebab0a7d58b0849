import type { ConfigChange } from '../cluster/controller/change-requests.ts';

/** The supported config resource types, with Kafka's codes. */
export const CONFIG_RESOURCE = { topic: 2, broker: 4, group: 32 } as const;
export const BROKER_LOGGER = 8;
export const CLIENT_METRICS = 16;

type ResourceKind = ConfigChange['resource'];

/** Undefined for a type that is not supported. */
export function resourceKindOf(resourceType: number): ResourceKind | undefined {
  return (Object.keys(CONFIG_RESOURCE) as ResourceKind[]).find((kind) => CONFIG_RESOURCE[kind] === resourceType);
}

export function whyUnsupported(resourceType: number): string {
  switch (resourceType) {
    case BROKER_LOGGER:
      return 'Broker loggers are not supported: a broker has one log level, the property log.level in its properties file';
    case CLIENT_METRICS:
      return 'Client metrics subscriptions (KIP-714) are not supported: brokers do not collect the metrics of clients';
    default:
      return `Resource type ${resourceType} is not supported: only topics, brokers and groups have configs`;
  }
}
